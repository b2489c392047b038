/**
 * Builds and validates the roster of a client's session: its parties, with their roles, signing
 * keys (`key`) and encryption keys (`sealingKey`). The handshake consists of the client's `hello`
 * and the server's `welcome`, which assigns the client's id.
 */
import type { AnyProtocol } from "../../runtime/session/parties/requirements.ts";
import { sameValue } from "../../runtime/value/canonical.ts";
import { SERVER, otherRoles } from "../wire/roles.ts";
import type { Frame, Welcome } from "../wire/web-frames.ts";

/**
 * Builds the roster of a session with one client, in which the server plays every role that the
 * client does not.
 */
export function pairRoster(
  protocol: AnyProtocol,
  hello: Frame<"hello">,
  welcome: Welcome,
  params: Uint8Array,
): Frame<"roster"> {
  const party = (
    id: string,
    roles: readonly string[],
    { key, sealingKey }: typeof hello | typeof welcome,
  ) => ({
    id,
    roles: [...roles],
    key,
    ...(sealingKey && { sealingKey }),
  });
  const server = party(SERVER, otherRoles(protocol, hello.roles), welcome);
  return { type: "roster", parties: [party(welcome.client, hello.roles, hello), server], params };
}

/**
 * Checks the roster that the server sends for a room, a session that several clients share:
 * - The client is listed with the keys and roles of its `hello`.
 * - The server has the key of its `welcome`, if it is listed. It is not if it plays no role.
 * - The params are those of the `hello`, if that gave any.
 * - The parties have distinct ids, and each plays at least one role, and only roles of the
 *   protocol.
 * - Each `one` role has exactly one party, and each family at least one.
 */
export function isValidRoster(
  { roles }: AnyProtocol,
  hello: Frame<"hello">,
  welcome: Welcome,
  { parties, params }: Frame<"roster">,
): boolean {
  const [self, server] = [welcome.client, SERVER].map((name) =>
    parties.find(({ id }) => id === name),
  );
  const played = parties.flatMap((party) => party.roles);
  return (
    self !== server &&
    new Set(parties.map(({ id }) => id)).size === parties.length &&
    sameValue(
      [self?.key, self?.sealingKey, self?.roles.toSorted(), server?.key ?? welcome.key, params],
      [hello.key, hello.sealingKey, hello.roles, welcome.key, hello.params ?? params],
    ) &&
    parties.every((party) => party.roles.length > 0) &&
    played.every((role) => Object.hasOwn(roles, role)) &&
    Object.entries(roles).every(([role, kind]) => {
      const { length } = played.filter((each) => each === role);
      return kind === "one" ? length === 1 : length > 0;
    })
  );
}
