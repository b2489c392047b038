/** Gives the prompts and answers that version 0.3 stored the fields that it lacked. */
import { isAt, isPending } from "../../state/inbox.ts";
import type { AskedSlot, Inbox, Manifest } from "../../state/manifest.ts";

interface StoredInbox extends Omit<Inbox, "asked"> {
  readonly asked: readonly (Omit<AskedSlot, "taken"> & {
    readonly taken?: AskedSlot["taken"] | undefined;
  })[];
}

/** Returns the inbox of a stored session in its current form. */
export function migrateInbox(
  stored: StoredInbox,
  { isCompleted, isDone }: Pick<Manifest, "isCompleted" | "isDone">,
): Inbox {
  const inbox = { ...stored, asked: withTakenTurns(stored) };
  // Later versions store `missed` when the roles end.
  const lacksEndRecord = isCompleted === true && isDone && stored.missed === undefined;
  return lacksEndRecord ? { ...inbox, refusesFurtherAnswers: true } : inbox;
}

/**
 * Adds `taken`, the ranges of loop iterations in which a step consumed an answer. If the session no
 * longer stores all its answers, every iteration that is not still waiting is assumed to have
 * consumed one, so that a second answer is not undone.
 */
function withTakenTurns({ prompts, answers, tickets, asked }: StoredInbox): readonly AskedSlot[] {
  const unanswered = [...prompts, ...answers.filter(isPending)];
  return asked.map((each) => {
    // The step's last iteration that may have consumed an answer: its latest prompted one (`turn`),
    // or the one before if that still has an open prompt or a pending answer.
    const last = (each.turn ?? 0) - Number(unanswered.some(isAt(each)));
    // An answer's ticket (id) outlives it, so surplus tickets show that answers have left the
    // inbox.
    const mayHaveTaken = last >= 0 && tickets.length > answers.length;
    return { ...each, taken: each.taken ?? (mayHaveTaken ? [[0, last]] : []) };
  });
}
