/**
 * Verifies a receipt and words it for people, for `aura receipt` and the HTML pages. A receipt's
 * stored text counts iterations from 0 and time in epochs, and cannot change.
 */
import { verifyReceipt, withCheckWarnings } from "../../runtime/receipt/check.ts";
import { receiptOf } from "../../runtime/receipt/receipt.ts";
import type { Receipt } from "../../runtime/receipt/receipt.ts";
import { openedBy } from "../../runtime/receipt/sessions.ts";
import { currentWording } from "../../runtime/receipt/wording.ts";

export interface DisplayedReceipt extends Receipt {
  /** The length of the session's epochs. */
  readonly epochMs: number;
}

/**
 * Unlike `checkReceipt`, this accepts unproved signers. The caller must show them.
 * @throws ProtocolError `NotAdmitted` for an invalid receipt; `Outdated` for one that is too new
 */
export function displayedReceipt(text: string): DisplayedReceipt {
  const { receipt, proof } = verifyReceipt(text);
  const { epochMs = 1000 } = openedBy(proof.events).find(({ id }) => id === receipt.session) ?? {};
  const reworded = receiptOf(proof, {
    ...currentWording,
    cooldown: (until) => `starts a wait until ${dateOf(until, epochMs)}`,
    equivocation: (step, turn) => `signed two different messages for ${inIteration(step, turn)}`,
  });
  return { ...withCheckWarnings(reworded, proof.events), epochMs };
}

/** Adds the iteration to a step's name, counted from 1. As in the explorer, the first is not named. */
export function inIteration(step: string, turn: number): string {
  return turn === 0 ? step : `${step}, iteration ${turn + 1}`;
}

/** Formats an epoch in UTC, so that all readers of a receipt see the same text. */
export function dateOf(epoch: number, epochMs: number): string {
  const date = new Date(epoch * epochMs);
  return Number.isNaN(date.getTime())
    ? "an impossible date"
    : date
        .toISOString()
        .replace("T", " ")
        .replace(/\.\d+Z$/, " UTC");
}

/** Whether a valid receipt shows a completed session, with nothing in doubt and nobody at fault. */
export function isUnqualified({ outcome, doubts, faults }: Receipt): boolean {
  return outcome.status === "completed" && doubts.length + faults.length === 0;
}

const UNFINISHED = {
  completed: "",
  open: " of an unfinished session",
  aborted: " of an aborted session",
} as const;

/** The headline for a valid receipt. "Valid" alone would be read as "all went well". */
export function verdictOf({ outcome, doubts, faults }: Receipt): string {
  const reservations = [
    doubts.length > 0 ? "warnings" : [],
    faults.length > 0 ? "faults" : [],
  ].flat();
  const ending = UNFINISHED[outcome.status];
  return reservations.length === 0
    ? `Valid receipt${ending}`
    : `Valid, with ${reservations.join(" and ")}${ending && `: a receipt${ending}`}`;
}
