/** Writes the notes that `lowered-threshold.ts` reads. */
import type { AccountContext } from "../context.ts";
import { latestIntended, loweredFrom, thresholdNotes } from "../lowered-threshold.ts";

/** Call it before the key is reshared with a threshold that the user did not choose. */
export function beforeForcing(context: AccountContext, keyset: string, threshold: number): void {
  const current = context.keys.require(keyset).threshold;
  if (threshold < current && current > (latestIntended(context, keyset)?.threshold ?? 0))
    intend(context, keyset, current);
}

/** Call it when the key has a threshold that the user chose. */
export function afterChoosing(context: AccountContext, keyset: string): void {
  if (loweredFrom(context, keyset) !== undefined)
    intend(context, keyset, context.keys.require(keyset).threshold);
}

function intend(context: AccountContext, keyset: string, threshold: number): void {
  thresholdNotes.write(context, { keyset, threshold, token: context.keys.require(keyset).token });
}
