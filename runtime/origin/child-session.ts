/**
 * Builds the session in which a called (nested) choreography runs. Its id is the hash of its
 * origin, which encodes the parent session, the calling step, the params and the participants, so
 * every device derives the same id.
 */
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { present } from "../../dsl/support/defined-fields.ts";
import { encodeOrigin, secretOf } from "../event/origin-keys.ts";
import { inheritedKeys } from "../event/pinned-keys.ts";
import { idOf } from "../event/session.ts";
import type { Session } from "../event/session.ts";
import { fromWire } from "../value/wire.ts";
import { paramsToWire, parsedParams } from "./params.ts";
import type { ScriptHeader } from "./params.ts";
import type { Parser } from "../value/parse.ts";

/** A call of a nested choreography. */
export interface Calling {
  /** The calling step and its iteration. */
  readonly label: string;
  readonly iteration: number;
  readonly script: ScriptHeader;
  /** Role of the callee → role of the parent that plays it. */
  readonly roles: Readonly<Record<string, string>>;
  /**
   * The callee's roles that are families, which several devices play. By default, a role is a
   * family if the parent's role that plays it is.
   */
  readonly families?: readonly string[];
  readonly params: unknown;
  /**
   * Set if only one member of a parent's family takes part in the call: that family, and the
   * member's device id. @internal
   */
  readonly member?: { readonly family: string; readonly id: string };
}

/**
 * The session of a nested choreography: one for each iteration of each step that calls it.
 *
 * @throws ProtocolError `InvalidState` if a role has no device, or a family plays a single-device role
 */
export function childSession(parent: Session, calling: Calling): Session {
  return childSessionFromWire(parent, calling, paramsToWire(calling.script, calling.params, true));
}

/**
 * Like {@link childSession}, with the params in their wire form.
 * @param parser replaces the default way of applying the params schema
 */
export function childSessionFromWire(
  parent: Session,
  calling: Calling,
  wire: unknown,
  parser?: Parser,
): Session {
  const { label, iteration, script, families, member } = calling;
  const params = parsedParams(script, fromWire(wire), parser);
  const { protocol, digest } = script;
  const participants = Object.fromEntries(
    Object.entries(calling.roles).map(([role, from]) => [
      role,
      adaptPlayers(
        role,
        from === member?.family ? member.id : playersOf(parent, from),
        families,
        protocol,
      ),
    ]),
  );
  const { account, pace, epochMs, sealingKeys, groupKey } = parent;
  const iterationField = iteration === 0 ? {} : { iteration };
  // Repeat the group key in the child's origin, so that its events can be verified without the
  // parent session.
  const groupKeyField = present({ groupKey });
  const originFields = {
    parent: parent.id,
    label,
    protocol,
    digest,
    params: wire,
    ...iterationField,
    ...groupKeyField,
  };
  const secret = secretOf(parent.origin);
  const origin = encodeOrigin("called", { ...originFields, cast: participants }, secret);
  const id = idOf(origin);
  // These settings are inherited without being hashed again, because the parent's id covers them.
  const inherited = present({ pace, epochMs, sealingKeys, groupKey });
  return Object.freeze({
    id,
    account,
    protocol,
    digest,
    params,
    participants,
    ...inherited,
    ...inheritedKeys(parent, script.keys),
    origin,
  });
}

/**
 * Converts a role's players to the callee's kind of role. A single device can play a family, but
 * not the reverse.
 */
function adaptPlayers(
  role: string,
  players: string | readonly string[],
  families: readonly string[] | undefined,
  protocol: string,
): string | readonly string[] {
  if (families === undefined || families.includes(role) !== (typeof players === "string")) {
    return players;
  }
  if (typeof players === "string") return [players];
  throw new ProtocolError({
    code: "InvalidState",
    what: `a family is mapped to the single-device role '${role}'`,
    todo: "Map the role to one that a single device plays",
    where: { protocol, role },
  });
}

function playersOf(session: Session, role: string): string | readonly string[] {
  const players = Object.hasOwn(session.participants, role)
    ? session.participants[role]
    : undefined;
  if (players !== undefined) return players;
  throw new ProtocolError({
    code: "InvalidState",
    what: `nobody plays the role '${role}'`,
    todo: "Map each role of the nested protocol to a role of this one",
    where: { protocol: session.protocol },
  });
}
