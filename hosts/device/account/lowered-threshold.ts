/**
 * Remembers a key's original threshold after a removal or recovery has forced it down, until the
 * user restores it or accepts the lower one. For example, removing a holder of a 2-of-2 key leaves
 * a 1-of-1 key if the account has no other device. The intended threshold, 2, is kept in a note on
 * the ledger, so that `status()` can report the weaker key.
 */
import { keptNotes } from "../../../runtime/ledger/kept-notes.ts";
import { noteType } from "../../../runtime/ledger/notes.ts";
import type { NoteType } from "../../../runtime/ledger/notes.ts";
import { integer, record, text } from "../../../runtime/schema.ts";
import type { AccountContext } from "./context.ts";

interface IntendedThreshold {
  readonly keyset: string;
  readonly threshold: number;
  /**
   * The fencing token in the key's constitution entry when this threshold was recorded. It rises
   * with each resharing, and so orders these records.
   */
  readonly token: number;
}

export const thresholdNotes: NoteType<IntendedThreshold> = noteType(
  "keys",
  "IntendThreshold",
  record<IntendedThreshold>({
    keyset: text({ max: 32 }),
    threshold: integer({ min: 1, max: 64 }),
    token: integer({ min: 0 }),
  }),
);

/**
 * Returns the key's threshold from before it was forced down, or `undefined` if the current
 * threshold is not lower.
 */
export function loweredFrom(context: AccountContext, keyset: string): number | undefined {
  const intended = latestIntended(context, keyset)?.threshold ?? 0;
  return intended > context.keys.require(keyset).threshold ? intended : undefined;
}

/**
 * Records the key's current threshold as the intended one, if a resharing is about to force it down
 * to `threshold`. A higher threshold that is already recorded stays.
 */
export function recordForcedThreshold(
  context: AccountContext,
  keyset: string,
  threshold: number,
): void {
  const current = context.keys.require(keyset).threshold;
  if (threshold < current && current > (latestIntended(context, keyset)?.threshold ?? 0))
    writeIntendedThreshold(context, keyset, current);
}

/** Records the key's current threshold as the user's choice, which clears `loweredFrom`. */
export function recordChosenThreshold(context: AccountContext, keyset: string): void {
  if (loweredFrom(context, keyset) !== undefined)
    writeIntendedThreshold(context, keyset, context.keys.require(keyset).threshold);
}

function writeIntendedThreshold(context: AccountContext, keyset: string, threshold: number): void {
  thresholdNotes.write(context, { keyset, threshold, token: context.keys.require(keyset).token });
}

function latestIntended(
  { ledger, keys }: AccountContext,
  keyset: string,
): IntendedThreshold | undefined {
  const { token } = keys.require(keyset);
  return keptNotes(ledger, thresholdNotes)
    .map(({ note }) => note.payload)
    .filter((intended) => intended.keyset === keyset && intended.token <= token)
    .toSorted((a, b) => b.token - a.token || b.threshold - a.threshold)[0];
}
