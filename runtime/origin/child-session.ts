/** Builds the session of a call. Every player derives the same id from the calling step and the params. */
import { ProtocolError } from "../../dsl/errors.ts";
import { present } from "../../dsl/present.ts";
import { idOf } from "../event/session.ts";
import type { Session } from "../event/session.ts";
import { encode } from "../value/cbor.ts";
import { fromWire } from "../value/wire.ts";
import { paramsToWire, parsedParams } from "./params.ts";
import type { ScriptHead } from "./params.ts";

/** Where in its parent a nested choreography is called, and how. */
export interface Calling {
  /** The calling step, and its turn. */
  readonly label: string;
  readonly iteration: number;
  readonly script: ScriptHead;
  /** Role of the callee → role of the parent that plays it. */
  readonly roles: Readonly<Record<string, string>>;
  /** Those roles of the callee that are families; as its parent has them where not given. */
  readonly families?: readonly string[];
  readonly params: unknown;
}

/**
 * The session of a nested choreography, one for each turn of each place in its parent that calls it.
 *
 * @throws ProtocolError `InvalidState` where nobody plays a role, or a family one of a single device
 */
export function childSession(parent: Session, calling: Calling): Session {
  const { label, iteration, script, families } = calling;
  const wire = paramsToWire(script, calling.params);
  const params = parsedParams(script, fromWire(wire));
  const { protocol, digest } = script;
  const participants = Object.fromEntries(
    Object.entries(calling.roles).map(([role, from]) => [
      role,
      asKind(role, playersOf(parent, from), families, protocol),
    ]),
  );
  const { account, pace, epochMs, sealingKeys, groupKey } = parent;
  const turn = iteration === 0 ? {} : { iteration };
  // Named here too: whoever judges an event of this session need not know its parent.
  const key = present({ groupKey });
  const made = { parent: parent.id, label, protocol, digest, params: wire, ...turn, ...key };
  const binding = encode({ ...made, cast: participants });
  const origin = Object.freeze({ kind: "called", bytes: binding } as const);
  const id = idOf(origin);
  // The parent's id stands for them.
  const common = present({ pace, epochMs, sealingKeys, groupKey });
  return Object.freeze({ id, account, protocol, digest, params, participants, ...common, origin });
}

/** A single device can be a family; a family can be no single device. */
function asKind(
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
