/** Validates the arguments that a session is started with. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { quotedInput } from "../../../dsl/errors/quoted-input.ts";
import type { PayloadSchema } from "../../../dsl/model/event.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import type { Participants } from "../../../dsl/model/role.ts";
import { rulesFor } from "../../origin/script-rules.ts";
import { MAX_PACE } from "../../event/session.ts";
import { invalidParams, parseParams } from "../../origin/params.ts";

/**
 * Rejects a choreography passed in place of its generated protocol. They usually have the same
 * name, so they are easily confused.
 * @throws ProtocolError `InvalidInput` for a choreography
 */
export function requireProtocol(protocol: { readonly name: string }): void {
  if (!("session" in protocol)) return;
  const { name } = protocol;
  throw new ProtocolError({
    code: "InvalidInput",
    what: "expected a generated protocol, but got a choreography",
    todo: `Import it from generated/${name}.protocol, which aura generate writes`,
    where: { protocol: name },
  });
}

/**
 * Checks that the participants match the protocol's roles.
 * @throws ProtocolError `InvalidInput` for a missing or unknown role, a single device for a family,
 * or a list for a single-device role
 */
export function requireRoles(
  {
    name,
    roles,
  }: { readonly name: string; readonly roles: Readonly<Record<string, "one" | "many">> },
  participants: Participants,
): void {
  const refused = (what: string, role: string): ProtocolError => {
    const wanted = Object.entries(roles).map(([each, kind]) => `${each}: ${forms[kind]}`);
    const todo = `Give participants ${wanted.join(", ")}`;
    return new ProtocolError({ code: "InvalidInput", what, todo, where: { protocol: name, role } });
  };
  for (const [role, kind] of Object.entries(roles)) {
    const players = Object.hasOwn(participants, role) ? participants[role] : undefined;
    if (players === undefined || players.length === 0)
      throw refused(`nobody plays '${role}'`, role);
    if ((kind === "one") !== (typeof players === "string")) {
      throw refused(
        `'${role}' is for ${kind === "one" ? "one device" : "a list of devices"}`,
        role,
      );
    }
  }
  const unknown = Object.keys(participants).find((role) => !Object.hasOwn(roles, role));
  if (unknown === undefined) return;
  const role = quotedInput(unknown, { mark: "", max: 64 });
  throw refused(`the protocol has no role '${role}'`, role);
}

/**
 * Returns the reason why the protocol's schema rejects the params, or `undefined` if they are
 * valid.
 */
export function paramsFault({ params: schema }: WithParams, params: unknown): string | undefined {
  const valid = parseParams(schema, params);
  return "issue" in valid ? `invalid parameters: ${valid.issue}` : undefined;
}

/**
 * Validates the params against the protocol's schema.
 * @throws ProtocolError `InvalidInput` if the schema rejects them
 */
export function requireParams(protocol: WithParams & { readonly name: string }, params: unknown) {
  const valid = parseParams(protocol.params, params);
  if ("issue" in valid) throw invalidParams({ protocol: protocol.name }, valid);
}

/**
 * Validates the params, and returns the form with which a session is opened.
 * @throws ProtocolError as {@link requireParams} does
 */
export function openingParams(
  protocol: WithParams & {
    readonly name: string;
    readonly scripts: Readonly<Record<string, Script>>;
  },
  params: unknown,
): unknown {
  requireParams(protocol, params);
  const [script] = Object.values(protocol.scripts);
  return script === undefined ? params : rulesFor(script).openingParams(params, protocol.params);
}

/**
 * Validates the option `pace`.
 * @throws ProtocolError `InvalidInput` unless it is an integer in range
 */
export function requirePace(protocol: { readonly name: string }, pace = 1): void {
  if (Number.isSafeInteger(pace) && pace >= 1 && pace <= MAX_PACE) return;
  throw new ProtocolError({
    code: "InvalidInput",
    what: `pace is ${quotedInput(pace)}`,
    todo: `Give a whole number from 1 to ${MAX_PACE}: it multiplies every wait and deadline`,
    where: { protocol: protocol.name },
  });
}

interface WithParams {
  readonly params?: PayloadSchema<unknown>;
}

const forms = Object.freeze({ one: "a device id", many: "a list of device ids" });
