/**
 * Events that the account's group has signed. On the ledger stands what the author says, with the group's signature
 * over that and over where it stands: so it counts in no other place, and passes for nothing else.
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

/** An event as the group signs it: `payload` is what its author says. @tier advanced */
export type GroupEvent = Pick<
  SignedEvent,
  "account" | "session" | "step" | "iteration" | "author" | "type" | "payload"
>;

/** What stands on the ledger: what the author says, and the group's signature. @tier advanced */
export interface GroupSigned {
  readonly says: unknown;
  readonly group: Uint8Array;
}

const wire: v.GenericSchema<unknown, GroupSigned> = v.strictObject({
  says: v.unknown(),
  group: v.custom<Uint8Array>((value) => isBytes(value) && value.length === 64, "not 64 bytes"),
});

/** The author's part of a payload on the ledger, in wire form. */
export function saidIn(payload: unknown): unknown {
  const parsed = v.safeParse(wire, payload);
  return parsed.success ? parsed.output.says : payload;
}

/** What the group signs. No statement of an application begins like this. */
export function groupEventBytes(event: GroupEvent): Uint8Array {
  const { account, session, step, iteration, author, type, payload } = event;
  const place = [account, session, step, String(iteration), author, type];
  return lengthPrefixed("aura/event/group/v1", ...place, encode(payload));
}

/** Stands for the signature while the group is asked for it: this very object, which no ledger gives. */
const asked = new Uint8Array(64);

/** The payload, to be judged before the group has signed it. */
export function draftOf(says: unknown): GroupSigned {
  return { says, group: asked };
}

/** What an event of this type says, whether or not the group has signed it where it should. */
export function readPayload(type: AnyEvent, payload: unknown, parser?: Parser): Validation {
  if (type.authorization === "device") return validatePayload(type, payload, parser);
  const parsed = v.safeParse(wire, payload);
  return parsed.success
    ? validatePayload(type, parsed.output.says, parser)
    : { issue: "it does not have the form of an event that the group signs" };
}

/**
 * The same, where it counts: an event that the group must sign is signed with its key.
 *
 * @param event as it stands on the ledger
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
    group === asked || (groupKey !== undefined && signatures.verify(groupKey, bytes, group));
  if (isSigned) return reading;
  return { issue: "it has no valid group signature for this slot", code: "NotSigned" };
}
