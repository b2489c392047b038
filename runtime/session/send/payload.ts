/** Validates a payload and converts it to its wire form. */
import { recogniseCopies } from "../../../dsl/support/across-copies.ts";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { ErrorPlace } from "../../../dsl/errors/errors.ts";
import type { AnyEvent } from "../../../dsl/model/event.ts";
import { EVENT_LIMITS } from "../../event/envelope.ts";
import { SEALED_LIMITS } from "../../event/sealed.ts";
import type { Task } from "../../task.ts";
import { outgoing, outgoingTask } from "../../value/outgoing.ts";
import type { Outgoing, Sending } from "../../value/outgoing.ts";
import { isCopyOf } from "../../value/plain.ts";
import { fromWire } from "../../value/wire.ts";
import { placeOf } from "../role/role-env.ts";
import type { RoleEnv } from "../role/role-env.ts";

/** A payload that is already in wire form, because it comes from the journal or the ledger. */
export class EncodedPayload {
  readonly wire: unknown;

  // Make `instanceof` work across copies of the package, because `ask` can come from another copy.
  static {
    recogniseCopies(this, "EncodedPayload");
  }

  constructor(wire: unknown) {
    this.wire = wire;
  }
}

/**
 * Validates a step's payload, and returns its wire form.
 * @throws ProtocolError `InvalidInput` if the schema refuses it or it cannot be sent; `Outdated` if a participant could
 *   not decode it
 */
export function* encodePayload(
  {
    label,
    event,
    isSealed,
  }: { readonly label: string; readonly event: AnyEvent; readonly isSealed: boolean },
  payload: unknown,
  env: RoleEnv,
): Task<unknown> {
  if (payload instanceof EncodedPayload) return payload.wire;
  const place = placeOf(env, label);
  const sending = encodingOptions(event, isSealed);
  const result = yield* env.rules.encodePayload(payload, sending);
  const wire = wireOrThrow(result, event, place);
  noteNormalized(label, payload, wire, env);
  return wire;
}

/**
 * Records that a step's schema has changed its payload, as by trimming a string, so that the author
 * commits to a hash of the result. Removing fields or adding defaults does not count, because
 * receivers see that in the sent bytes.
 */
export function noteNormalized(label: string, payload: unknown, wire: unknown, env: RoleEnv): void {
  const sent = fromWire(wire);
  if (!isCopyOf(sent, payload) && !isCopyOf(payload, sent)) env.computed.normalized.add(label);
}

/** The maximum size of an event apart from its payload, with 64 parents. */
const ENVELOPE_BYTES = 5 * 1024;

/**
 * Like {@link encodePayload}, for use outside a role. A payload that passes is certain to fit its
 * event.
 */
export function* encodeAlone(
  { event, isSealed }: { readonly event: AnyEvent; readonly isSealed: boolean },
  payload: unknown,
  place: ErrorPlace,
): Task<unknown> {
  const sending = encodingOptions(event, isSealed);
  const maxBytes = Math.min(sending.maxBytes, EVENT_LIMITS.maxBytes - ENVELOPE_BYTES);
  return wireOrThrow(yield* outgoingTask(payload, { ...sending, maxBytes }), event, place);
}

/**
 * Returns the wire form of a session record, such as an abort. It is synchronous, because records
 * are written synchronously.
 */
export function encodeRecord(event: AnyEvent, payload: unknown, place: ErrorPlace): unknown {
  return wireOrThrow(outgoing(payload, encodingOptions(event, false)), event, place);
}

function encodingOptions({ schema, authorization }: AnyEvent, isSealed: boolean): Sending {
  if (isSealed) return { schema, isSealed, ...SEALED_LIMITS };
  // The envelope takes one level of nesting, and the group's signature another.
  const maxDepth = EVENT_LIMITS.maxDepth - (authorization === "device" ? 1 : 2);
  return { schema, ...EVENT_LIMITS, maxDepth };
}

function wireOrThrow(result: Outgoing, event: AnyEvent, where: ErrorPlace): unknown {
  if ("wire" in result) return result.wire;
  throw new ProtocolError({
    code: "InvalidInput",
    what: `invalid payload for ${event.name}: ${result.issue}`,
    todo: result.todo ?? "Return a value that matches the event's schema",
    where,
    cause: result.cause,
  });
}
