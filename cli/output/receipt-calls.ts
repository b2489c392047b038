/**
 * Displays the calls in a receipt (a session's signed transcript), for `aura receipt` and the HTML
 * pages. A *call* is a nested session, in which one choreography runs another.
 */
import type { Receipt, ReceiptEvent } from "../../runtime/receipt/receipt.ts";
import { inIteration } from "./displayed-receipt.ts";

export type ReceiptCall = NonNullable<Receipt["calls"]>[number];

/**
 * Returns the call that an event belongs to, or `undefined` for the outermost session. Events
 * number calls from 1.
 */
export function callOf(
  { calls }: Pick<Receipt, "calls">,
  { call }: ReceiptEvent,
): ReceiptCall | undefined {
  return call === undefined ? undefined : calls?.[call - 1];
}

/** Returns an event's step name without the prefix of its call: `Dispute` for `Stay.Dispute`. */
export function ownStep({ step }: ReceiptEvent, call: ReceiptCall | undefined): string {
  return call === undefined ? step : step.slice(call.step.length + 1);
}

export function callInWords({ step, turn, protocol, participants, outcome }: ReceiptCall): string {
  const roles = Object.entries(participants).map(
    ([role, who]) => `${role} ${[who].flat().join(", ")}`,
  );
  return `${inIteration(step, turn)} (${protocol}, with ${roles.join("; ")}), ${outcome.status}`;
}
