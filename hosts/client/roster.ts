/**
 * Builds and validates the roster of a client's session: its parties, with their roles and keys.
 */
import type { AnyProtocol } from "../../runtime/session/parties/requirements.ts";
import { sameValue } from "../../runtime/value/canonical.ts";
import { SERVER, otherRoles } from "../wire/roles.ts";
import type { Frame } from "../wire/web-frames.ts";

/**
 * Builds the roster of a session without a room, in which the server plays every role that the
 * client does not.
 */
export function pairRoster(
  protocol: AnyProtocol,
  hello: Frame<"hello">,
  welcome: Frame<"welcome">,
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
 * Checks that a room's roster matches the handshake of this client and the server, and that it
 * fills every role correctly.
 */
export function isValidRoster(
  { roles }: AnyProtocol,
  hello: Frame<"hello">,
  welcome: Frame<"welcome">,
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
