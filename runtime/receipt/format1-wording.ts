/**
 * Rewords a receipt (a session's transcript with its signed events) as a device on ledger format 1,
 * that is release 0.1, would have made it. A receipt is verified by rebuilding its text from its
 * events and comparing the two, so such a device's receipts verify only in this wording. It shows
 * payloads and params in their undecoded wire form, and its warnings (`doubts`) do not say that
 * devices ended with different results.
 */
import type { SignedEvent } from "../event/envelope.ts";
import { readRecord } from "../event/record.ts";
import { toWire } from "../value/wire.ts";
import { DIFFERENT_RESULTS } from "./receipt.ts";
import type { Receipt } from "./receipt.ts";
import { version1Wording } from "./wording.ts";
import { eventInWords, valueInWords } from "./words.ts";

export function inFormat1Wording(receipt: Receipt, events: readonly SignedEvent[]): Receipt {
  const says = new Map(
    events.map((event) => [event.hash, eventInWords(event, version1Wording, event.payload)]),
  );
  const opened = events.map(readRecord).find((record) => record.kind === "opened");
  return {
    ...receipt,
    params: valueInWords(
      toWire(opened?.session.params, { maxDepth: Infinity, keepUndefined: true }),
      version1Wording,
    ),
    events: receipt.events.map((event) => ({ ...event, says: says.get(event.hash) ?? event.says })),
    doubts: receipt.doubts.filter((doubt) => !doubt.startsWith(DIFFERENT_RESULTS)),
  };
}
