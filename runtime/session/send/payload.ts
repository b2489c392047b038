/** Turns an action's answer into the payload that goes on the ledger. */
import { ProtocolError } from "../../../dsl/errors.ts";
import type { ErrorPlace } from "../../../dsl/errors.ts";
import type { AnyEvent } from "../../../dsl/event.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import { EVENT_LIMITS } from "../../event/envelope.ts";
import { SEALED_LIMITS } from "../../event/sealed.ts";
import type { Session } from "../../event/session.ts";
import { isFormat1 } from "../../compat/format1/script.ts";
import { requireFormat } from "../../ledger/format-support.ts";
import type { Ledger } from "../../ledger/ledger.ts";
import { outgoingTask } from "../../value/outgoing.ts";
import { NOT_SYNCHRONOUS } from "../../value/parse.ts";
import type { Unparsed } from "../../value/parse.ts";
import type { Task } from "../../task.ts";

/** A payload that is already in wire form. */
export class EncodedPayload {
  readonly wire: unknown;

  constructor(wire: unknown) {
    this.wire = wire;
  }
}

interface Sender {
  readonly ledger: Ledger;
  readonly session: Session;
  readonly script?: Script;
  readonly place: ErrorPlace;
  readonly isSealed?: boolean;
}

/**
 * The wire form of a payload.
 *
 * @throws ProtocolError `InvalidInput` if the schema refuses it or it cannot be sent; `Outdated` if a participant could
 *   not decode it
 */
export function* wirePayloadTask(event: AnyEvent, payload: unknown, sender: Sender): Task<unknown> {
  if (payload instanceof EncodedPayload) return payload.wire;
  const { ledger, session, script, place, isSealed = false } = sender;
  // The envelope takes one level, and the group's signature another.
  const maxDepth = EVENT_LIMITS.maxDepth - (event.authorization === "device" ? 1 : 2);
  const limits = isSealed ? SEALED_LIMITS : { ...EVENT_LIMITS, maxDepth };
  const sending = { schema: event.schema, ...limits };
  const format1 = script !== undefined && isFormat1(script);
  const first = yield* outgoingTask(payload, { format1, ...sending });
  if ("wire" in first) return first.wire;
  const result = format1 ? yield* outgoingTask(payload, sending) : first;
  if ("wire" in result) {
    const devices = Object.values(session.participants).flat();
    requireFormat(ledger, devices, 2, "sending a float, bigint, Date or undefined", place);
    return result.wire;
  }
  throw invalidPayload(event, result, place);
}

/** The same for session records, which are written synchronously. */
export function wirePayload(event: AnyEvent, payload: unknown, sender: Sender): unknown {
  const step = wirePayloadTask(event, payload, sender).next();
  if (step.done === true) return step.value;
  throw invalidPayload(event, NOT_SYNCHRONOUS, sender.place);
}

function invalidPayload(event: AnyEvent, result: Unparsed, place: ErrorPlace): ProtocolError {
  return new ProtocolError({
    code: "InvalidInput",
    what: `invalid payload for ${event.name}: ${result.issue}`,
    todo: result.todo ?? "Return a value that matches the event's schema",
    where: place,
    cause: result.cause,
  });
}
