/** Finds the notes of past key changes that no account operation reads any more, so that a device can archive them. */
import { isOver } from "../../../../runtime/account/sessions.ts";
import type { SessionState } from "../../../../runtime/account/sessions.ts";
import { getOrMake } from "../../../../runtime/get-or-make.ts";
import type { Ledger, SignedEvent } from "../../../../runtime/index.ts";
import { replies } from "../key-change/quorums.ts";
import { neededShares, sealedShares } from "../kit-records.ts";

/**
 * The sealed shares that stay for each set of holders and threshold. A removal can retract a
 * holder's notes, and a kit then needs an earlier sharing again.
 */
const SHARINGS_KEPT = 3;

/** Returns their hashes. */
export function supersededNotes(
  ledger: Ledger,
  isSuperseded: (session: SessionState) => boolean,
): ReadonlySet<string> {
  const verdicts = new Map<string, boolean>();
  const isOldPlan = (id: string): boolean => {
    const plan = ledger.state.session(id);
    return plan !== undefined && isOver(plan) && isSuperseded(plan);
  };
  const answers = replies
    .read(ledger)
    .filter(({ payload: { plan } }) => getOrMake(verdicts, plan, () => isOldPlan(plan)));
  return new Set([...answers, ...oldShares(ledger)].map(({ hash }) => hash));
}

function oldShares(ledger: Ledger): readonly SignedEvent[] {
  const series = new Map<string, SignedEvent[]>();
  for (const note of sealedShares.read(ledger)) {
    const { to, keyset, members, commitments } = note.payload;
    getOrMake(
      series,
      JSON.stringify([note.author, to, keyset, members, commitments.length]),
      () => [],
    ).push(note);
  }
  const earlier = [...series.values()].flatMap((notes) =>
    notes.toSorted((a, b) => b.nonce - a.nonce).slice(SHARINGS_KEPT),
  );
  if (earlier.length === 0) return [];
  const needed = new Set(neededShares(ledger).map(({ note }) => note.hash));
  return earlier.filter(({ hash }) => !needed.has(hash));
}
