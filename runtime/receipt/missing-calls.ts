/**
 * Adds warnings (`doubts`) about sub-protocol calls that a receipt leaves out. A call is a session
 * of its own, and an event's parents are all in its own session, so an omitted call leaves no gap
 * in the causal graph. Each role therefore records how many calls it completed, and this module
 * compares those counts with the receipt. Receipts of earlier releases have no calls and must still
 * verify, so the warnings are added only when a receipt is checked.
 */
import { callsStep, isComputedPayload } from "../event/computed.ts";
import type { SignedEvent } from "../event/envelope.ts";
import { recordStep } from "../event/record.ts";
import { counted, printable } from "../event/show.ts";
import { getOrMake } from "../get-or-make.ts";
import type { Receipt } from "./receipt.ts";
import { openedBy } from "./sessions.ts";

/**
 * Returns the receipt with a warning for each step of which it lacks completed calls.
 * @param events the signed events of the receipt's proof
 */
export function withMissingCalls(receipt: Receipt, events: readonly SignedEvent[]): Receipt {
  const sessions = new Map(openedBy(events).map((session) => [session.id, session]));
  const paths = new Map(receipt.calls?.map(({ session, step }) => [session, `${step}.`]));
  // The ids of the calls that the receipt shows as completed, by calling session, device and step.
  const completed = new Map<string, Set<string>>();
  for (const { session, step, author } of events) {
    const site = recordStep(step)?.kind === "completed" ? sessions.get(session)?.site : undefined;
    if (site !== undefined)
      getOrMake(completed, `${site.parent} ${author} ${site.label}`, () => new Set()).add(session);
  }
  const doubts = events.flatMap(({ session, step, author, payload }) => {
    const roles = Object.keys(sessions.get(session)?.participants ?? {});
    if (!isComputedPayload(payload) || !roles.some((role) => step === callsStep(role))) return [];
    // In a role's record of its calls, `hashes` holds no hashes, but the number of completed calls
    // at each step.
    return Object.entries(payload.hashes).flatMap(([label, count]) => {
      const lacking = Number(count) - (completed.get(`${session} ${author} ${label}`)?.size ?? 0);
      const calls = `${counted(lacking, "call")} of ${paths.get(session) ?? ""}${label}`;
      return lacking > 0 ? printable(`the receipt lacks ${calls} that ${author} completed`) : [];
    });
  });
  return { ...receipt, doubts: [...new Set([...receipt.doubts, ...doubts])] };
}
