/**
 * The two sets of rules under which a script runs. A role picks one when it starts, and its stages
 * ask that object instead of testing the script's format.
 */
import type { PayloadSchema } from "../../dsl/model/event.ts";
import type { Script } from "../../dsl/projection/script.ts";
import { EVENT_LIMITS } from "../event/envelope.ts";
import type { Session } from "../event/session.ts";
import { formatOf, outdatedAmong } from "../ledger/format-support.ts";
import type { Ledger } from "../ledger/ledger.ts";
import type { Task } from "../task.ts";
import { outgoing, outgoingTask } from "../value/outgoing.ts";
import type { Outgoing, Sending } from "../value/outgoing.ts";
import { fromWire } from "../value/wire.ts";

export interface ScriptRules {
  /** Returns the params with which to open a session, given the caller's validated ones. */
  readonly openingParams: (params: unknown, schema: PayloadSchema<unknown> | undefined) => unknown;
  /**
   * Returns the wire form of a session's params, or the reason why they cannot be sent.
   * @param sending the schema and size limits
   * @param protocol the protocol's name, for error messages
   */
  readonly encodeParams: (params: unknown, sending: Sending, protocol: string) => Outgoing;
  /** Whether actions get the output of the params schema, and not the decoded value. */
  readonly parsesParams: boolean;
  /** Encodes a message's payload for the ledger. */
  readonly encodePayload: (payload: unknown, sending: Sending) => Task<Outgoing>;
  /**
   * Whether a call whose params derive from a sealed value may already be open with those params on
   * the ledger, as in a session that version 0.1 stored.
   */
  readonly resumesPublishedCalls: boolean;
  /**
   * Whether devices compare hashes of their results, and of the values and branches that every role
   * computes for itself, to detect that they have diverged. A device then also waits for its other
   * roles before it completes.
   */
  readonly comparesResults: boolean;
  /**
   * Whether a device that plays a role of several devices (a family) can still join the session
   * once all single-device roles have completed.
   */
  readonly joinsCompleted: boolean;
  /**
   * Whether an action can read a key share from `keys`. Otherwise it needs one among its inputs, as
   * those of the built-in protocols do.
   */
  readonly lendsShares: boolean;
  /**
   * Whether any action may reach another system. It then starts only when all that it can read is
   * stored, and a session that fails names it.
   */
  readonly guardsActions: boolean;
  /** Whether an account encrypts the script's top-level sessions. */
  readonly isEncrypted: boolean;
}

const applicationRules: ScriptRules = {
  openingParams: (params) => params,
  encodeParams: outgoing,
  parsesParams: true,
  encodePayload: outgoingTask,
  resumesPublishedCalls: false,
  comparesResults: true,
  joinsCompleted: true,
  lendsShares: true,
  guardsActions: true,
  isEncrypted: true,
};

/**
 * The rules of the built-in protocols, which are scripts of format 1, and of the sessions that
 * version 0.1 stored. The ids of nested sessions in signed history depend on them.
 */
const builtInRules: ScriptRules = {
  // Actions get the params unparsed, so the opener fills in the defaults.
  openingParams(params, schema) {
    if (schema === undefined) return params;
    const filled = outgoing(params, { ...EVENT_LIMITS, schema, untagged: true });
    return "wire" in filled ? fromWire(filled.wire) : params;
  },

  // Params are sent as given, so that all devices derive the same id for a nested session.
  encodeParams(params, sending, protocol) {
    const untagged = outgoing(params, { untagged: true, ...sending, schema: undefined });
    if ("wire" in untagged) return untagged;
    const tagged = outgoing(params, { ...sending, schema: undefined });
    if ("issue" in tagged) return tagged;
    return { ...untagged, todo: `Run aura generate for ${protocol}, and update all its devices` };
  },
  parsesParams: false,

  *encodePayload(payload, sending) {
    const untagged = yield* outgoingTask(payload, { untagged: true, ...sending });
    return "wire" in untagged ? untagged : yield* outgoingTask(payload, sending);
  },

  resumesPublishedCalls: true,
  comparesResults: false,
  joinsCompleted: false,
  lendsShares: false,
  guardsActions: false,
  isEncrypted: false,
};

/**
 * Returns the other participants whose release is too old to run a session of this script. The built-in
 * protocols, which have no `format`, are the same in every release, so their callers choose. A device
 * that uses no `DeviceAgent` never advertises, so one without an advertisement counts only in a
 * session of version 0.1, the only kind that such a version can run.
 */
export function outdatedPlayers(
  ledger: Ledger,
  script: Script,
  { participants }: Pick<Session, "participants">,
  self: string,
): readonly string[] {
  if (script.format === undefined) return [];
  return outdatedAmong(ledger, Object.values(participants).flat()).filter(
    (id) => id !== self && (rulesFor(script) === builtInRules || formatOf(ledger, id) > 1),
  );
}

/** The choice depends only on the script, so all participants make the same one. */
export function rulesFor(script: Pick<Script, "digest" | "legacyDigest" | "format">): ScriptRules {
  const isFormat1 = script.format === undefined || script.digest === script.legacyDigest;
  return isFormat1 ? builtInRules : applicationRules;
}
