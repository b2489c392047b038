/**
 * The payload format of `"threshold"` events, which the account's group key signs. The group
 * signature covers the author's payload and the event's slot, so it cannot be replayed in another
 * slot or as another kind of message. A *slot* is an event's author, session, step and iteration.
 * The *group key* is shared among the account's devices, and signing takes a threshold of them.
 */
import * as v from "valibot";
import { isBytes } from "../../dsl/support/built-ins.ts";
import type { AnyEvent } from "../../dsl/model/event.ts";
import { lengthPrefixed } from "../crypto/hash.ts";
import { signatures } from "../crypto/signature.ts";
import { isRefused } from "../value/parse.ts";
import { encode } from "../value/cbor.ts";
import type { SignedEvent } from "./envelope.ts";
import { validatePayload } from "./record.ts";
import type { Validation } from "./record.ts";
import type { Parser } from "../value/parse.ts";

/**
 * The fields of an event that the group signature covers. `payload` is the author's payload,
 * without the signature.
 */
export type GroupEvent = Pick<
  SignedEvent,
  "account" | "session" | "step" | "iteration" | "author" | "type" | "payload"
>;

/**
 * The ledger payload of a group-signed event: the author's payload (`says`) and the group signature
 * (`group`).
 */
export interface GroupSigned {
  readonly says: unknown;
  readonly group: Uint8Array;
}

const wire: v.GenericSchema<unknown, GroupSigned> = v.strictObject({
  says: v.unknown(),
  group: v.custom<Uint8Array>((value) => isBytes(value) && value.length === 64, "not 64 bytes"),
});

/** Returns the author's payload in wire form, without the group signature if it has one. */
export function authorPayload(payload: unknown): unknown {
  const parsed = v.safeParse(wire, payload);
  return parsed.success ? parsed.output.says : payload;
}

/**
 * Returns the bytes that the group signs for an event. Their label separates them from application
 * statements.
 */
export function groupEventBytes(event: GroupEvent): Uint8Array {
  const { account, session, step, iteration, author, type, payload } = event;
  const place = [account, session, step, String(iteration), author, type];
  return lengthPrefixed("aura/event/group/v1", ...place, encode(payload));
}

/**
 * The placeholder signature of a draft: a payload that the group has not signed yet. It is
 * recognised by object identity, so no event from a ledger can pass for a draft.
 */
const DRAFT_SIGNATURE = new Uint8Array(64);

/** Wraps a payload as a draft, which signers can validate before the group has signed it. */
export function draftOf(says: unknown): GroupSigned {
  return { says, group: DRAFT_SIGNATURE };
}

/** Parses an event's payload by its type's schema, without verifying any group signature. */
export function readPayload(type: AnyEvent, payload: unknown, parser?: Parser): Validation {
  if (type.authorization === "device") return validatePayload(type, payload, parser);
  const parsed = v.safeParse(wire, payload);
  return parsed.success
    ? validatePayload(type, parsed.output.says, parser)
    : { issue: "it does not have the form of an event that the group signs" };
}

/**
 * Parses an event's payload, and verifies the group signature if its type needs one. A payload from
 * {@link draftOf} passes without a signature.
 * @param event the event with its ledger payload
 * @param groupKey the key that the session names
 */
export function readSigned(
  type: AnyEvent,
  event: GroupEvent,
  groupKey: Uint8Array | undefined,
  parser?: Parser,
): Validation {
  const reading = readPayload(type, event.payload, parser);
  if (isRefused(reading) || type.authorization === "device") return reading;
  const { says, group } = v.parse(wire, event.payload);
  const bytes = groupEventBytes({ ...event, payload: says });
  const isSigned =
    group === DRAFT_SIGNATURE ||
    (groupKey !== undefined && signatures.verify(groupKey, bytes, group));
  if (isSigned) return reading;
  return { issue: "it has no valid group signature for this slot", code: "NotSigned" };
}
