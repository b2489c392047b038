/**
 * Keeps counter values and lock tokens from repeating when the devices that voted on them are lost
 * or restored from a backup.
 *
 * Only values above a counter's or lock's *floor* are issued. The floor is its *high mark*, a
 * recent value that devices record so that it survives a recovery, plus all *skips*. When votes may
 * have been forgotten, devices skip: they raise every floor by a fixed amount, enough to pass any
 * value issued since the mark. A counter or lock is identified by the ledger `step` that holds its
 * votes.
 */
import {
  MAX_AGE,
  MAX_MARKS,
  MAX_OFFSET,
  MAX_SKIPS,
  SKIP_SIZE,
  floorOf,
  kindOf,
  markNotes,
  skipNotes,
  skippedIn,
  skipsIn,
} from "../../../../protocols/ballot/high-marks.ts";
import type { HighMark, SkipKind } from "../../../../protocols/ballot/high-marks.ts";
import {
  nextOpenNumber,
  voteSequenceAt,
  votesOf,
} from "../../../../protocols/ballot/vote-sequence.ts";
import { byMajority, byQuorum } from "../../../../protocols/ballot/shown-vote.ts";
import type { VotesNeeded } from "../../../../protocols/ballot/shown-vote.ts";
import type { Constitution, Ledger, SignedEvent } from "../../../../runtime/index.ts";
import { recentEvents } from "../../../../runtime/ledger/live.ts";
import { noteType } from "../../../../runtime/ledger/notes.ts";
import { factsIn } from "../../../../runtime/membership/propose.ts";
import { integer, record } from "../../../../runtime/schema.ts";
import { batches } from "../../../../runtime/ledger/sync/batches.ts";
import { voterIds } from "../calls.ts";
import { onClose } from "../context.ts";
import { MAX_SKEW } from "../../../../protocols/locking/rules.ts";
import type { AccountContext } from "../context.ts";
import type { DueWork } from "../reconcile.ts";
import { secretNotes } from "../secret-records.ts";
import { idsOf } from "../sharing.ts";
import { votedConstitutions } from "../../../../runtime/membership/voted.ts";

type Author = Pick<AccountContext, "ledger" | "device" | "time">;

/**
 * Records that the author was restored from a backup and may have forgotten votes. It holds the
 * constitution's height and the number of skips of each kind at that time.
 */
interface RestoreRecord extends Readonly<Record<SkipKind, number>> {
  readonly height: number;
}

const nonNegative = integer({ min: 0 });
const restoreNotes = noteType(
  skipNotes.topic,
  "DeviceRestored",
  record<RestoreRecord>({ counters: nonNegative, locks: nonNegative, height: nonNegative }),
);

const KINDS: readonly SkipKind[] = ["counters", "locks"];
/** The fewest votes that can issue a counter value or grant a lock. */
const DECIDED_BY: Readonly<Record<SkipKind, VotesNeeded>> = {
  counters: byQuorum,
  locks: byMajority,
};
const VOTES = ["IncrementCounter", "ReserveCounterRange", "GrantOperationLock"];

export function counterAndLockVotes(ledger: Ledger): readonly SignedEvent[] {
  return recentEvents(ledger, { session: ledger.account, type: VOTES });
}

/**
 * Starts the background work that raises a high mark once votes have gone far above it, and that
 * skips ahead once too many voters have been restored.
 */
export function startHighMarks(context: AccountContext): void {
  const { ledger, device, reconciler, signal } = context;
  /**
   * The highest value voted for, for each counter or lock (by step name) that has not yet been
   * compared with its high mark.
   */
  const unchecked = new Map<string, number>();
  const trackVote = ({ type, step, iteration }: SignedEvent): void => {
    const known = unchecked.get(step) ?? SKIP_SIZE[kindOf(step)] / 2;
    if (VOTES.includes(type) && iteration > known) unchecked.set(step, iteration);
  };
  counterAndLockVotes(ledger).forEach(trackVote);
  onClose(signal, ledger.subscribe(trackVote, { session: ledger.account }));
  onClose(
    signal,
    ledger.subscribe(() => reconciler.wake(), { session: skipNotes.session }),
  );
  const due = (): readonly DueWork[] => {
    if (!voterIds(context).includes(device.id)) return [];
    for (const [step, value] of unchecked)
      if (!isFarAboveMark(ledger, step, value) || !isFarAboveMark(ledger, step))
        unchecked.delete(step);
    if (unchecked.size === 0 && kindsToSkip(ledger).length === 0) return [];
    const run = async (): Promise<void> => {
      raiseMarks(context, [...unchecked.keys()]);
      for (const kind of kindsToSkip(ledger)) skip(context, kind);
    };
    // The subject changes with the work, so that new work does not inherit a backoff.
    const subject = [...unchecked.values()].join() || `restore ${restoreNotes.read(ledger).length}`;
    return [{ subject, waitingFor: [], run }];
  };
  reconciler.add({ kind: "high-marks", due });
}

/**
 * Call this before this device adopts a constitution that no quorum has voted for, as in a
 * recovery. Adopting it can retract the removed devices' votes, and the values that they decided
 * would then be issued again. So this skips ahead if needed, and raises the high mark wherever this
 * device did not vote for the last value itself.
 */
export function beforeAdopting(author: Author, next: Constitution): void {
  const { ledger, device } = author;
  const voters = idsOf(next.voters);
  if (!voters.includes(device.id) || voterIds(author).every((id) => voters.includes(id))) return;
  const alreadySkipped = new Set(
    skipNotes
      .read(ledger)
      .filter((note) => note.payload.constitution === next.hash && voters.includes(note.author))
      .map(({ payload }) => payload.kind),
  );
  for (const kind of kindsToSkip(ledger, next))
    if (!alreadySkipped.has(kind)) skip(author, kind, next);
  const didNotVoteForLast = (step: string): boolean =>
    votesOf(ledger, voteSequenceAt(ledger, step), device.id).every(
      ({ iteration }) => iteration < lastValue(ledger, step),
    );
  raiseMarks(author, counterAndLockSteps(ledger).filter(didNotVoteForLast));
}

/**
 * Records that this device was restored, and skips ahead if needed. Call it once the device has
 * read all the history that it can.
 */
export function afterRestoring(author: Author): void {
  const { ledger, device } = author;
  if (!voterIds(author).includes(device.id)) return;
  restoreNotes.write(author, {
    counters: skipsIn(ledger, "counters").count,
    locks: skipsIn(ledger, "locks").count,
    height: ledger.state.constitution.height,
  });
  for (const kind of kindsToSkip(ledger)) skip(author, kind);
}

/**
 * Returns the kinds (counters, locks) that must skip ahead. Normally any two quorums share a voter,
 * who refuses to repeat a value. A skip is needed if so many voters have forgotten that `next`
 * could form a quorum without one who remembers.
 */
function kindsToSkip(
  ledger: Ledger,
  next: Constitution = ledger.state.constitution,
): readonly SkipKind[] {
  return KINDS.filter((kind) => {
    const needed = DECIDED_BY[kind];
    const forgetful = forgetfulVoters(ledger, kind, next).length;
    const remembering = needed(ledger.state.constitution) - forgetful;
    return forgetful > 0 && remembering <= next.voters.length - needed(next);
  });
}

/**
 * Returns the voters that may not remember earlier votes:
 * - voters that `next` removes;
 * - voters restored from a backup since the last skip, unless they have since voted on a membership
 *   change, which shows that they caught up;
 * - if there is any of these, also the voters that a recovery added.
 */
function forgetfulVoters(ledger: Ledger, kind: SkipKind, next: Constitution): readonly string[] {
  const restored = restoreNotes
    .read(ledger)
    .filter(
      ({ author, payload }) =>
        payload[kind] >= skipsIn(ledger, kind).count &&
        factsIn(ledger, "AdoptConstitution", author).every(
          (vote) => vote.payload.constitution.height <= payload.height,
        ),
    );
  const forgetful = voterIds({ ledger }).filter(
    (id) => !idsOf(next.voters).includes(id) || restored.some(({ author }) => author === id),
  );
  return forgetful.length === 0
    ? []
    : [...new Set([...forgetful, ...votersAddedByRecovery(ledger)])];
}

/**
 * Returns the voters that a recovery has added since the last voted change. They may never have
 * synced with a surviving device.
 */
function votersAddedByRecovery(ledger: Ledger): readonly string[] {
  const { state } = ledger;
  const voted = votedConstitutions(ledger);
  let last = state.constitution;
  for (let at = state.past(last.hash); at !== undefined; at = state.past(at.previous ?? "")) {
    last = at;
    if (voted.has(at.hash)) break;
  }
  return voterIds({ ledger }).filter((id) => !idsOf(last.voters).includes(id));
}

/**
 * Writes the note that makes all counters, or all locks, skip ahead. It first raises the high marks
 * that lag too far behind for one skip to cover.
 */
function skip(author: Author, kind: SkipKind, next?: Constitution): void {
  const { ledger, device } = author;
  const forgetful = forgetfulVoters(ledger, kind, next ?? ledger.state.constitution);
  raiseMarks(
    author,
    counterAndLockSteps(ledger).filter((step) => isFarAboveMark(ledger, step)),
  );
  skipNotes.write(author, {
    kind,
    count: Math.min(skipsIn(ledger, kind, device.id).count + 1, MAX_SKIPS),
    // If every voter may have forgotten earlier skips, also skip by the account's age, to get above
    // those. Otherwise some voter remembers them.
    age: forgetful.length === voterIds(author).length ? accountAge(author) : 0,
    constitution: next?.hash ?? "",
  });
}

/**
 * Returns the account's age in epochs, counted from an early event that every backup and every
 * guardian has.
 */
function accountAge({ ledger, time }: Author): number {
  const votes = recentEvents(ledger, {
    session: ledger.account,
    type: "AdoptConstitution",
    iteration: 1,
  });
  const first = (votes.length > 0 ? votes : secretNotes.RecipientKey.read(ledger)).reduce(
    (earliest, { epoch }) => Math.min(earliest, epoch),
    time.epoch(),
  );
  return Math.min(time.epoch() - first, MAX_AGE);
}

/**
 * Records the last issued value of each of these counters and locks as its high mark, if that value
 * is above its floor.
 */
function raiseMarks(author: Author, steps: readonly string[]): void {
  const { ledger } = author;
  const marks: readonly HighMark[] = steps
    .filter((step) => lastValue(ledger, step) > floorOf(ledger, step))
    .map((step) => ({
      step,
      offset: Math.min(lastValue(ledger, step) - skippedIn(ledger, kindOf(step)), MAX_OFFSET),
    }));
  for (const batch of batches(marks, MAX_MARKS)) markNotes.write(author, batch);
}

function counterAndLockSteps(ledger: Ledger): readonly string[] {
  return [...new Set(counterAndLockVotes(ledger).map(({ step }) => step))];
}

function lastValue(ledger: Ledger, step: string): number {
  return nextOpenNumber(ledger, voteSequenceAt(ledger, step)) - 1;
}

/**
 * Returns true if a counter's or lock's value is more than half a skip above its floor, so that its
 * high mark must be raised.
 */
function isFarAboveMark(
  ledger: Ledger,
  step: string,
  value: number = lastValue(ledger, step),
): boolean {
  return Math.min(value, MAX_OFFSET) > floorOf(ledger, step) + SKIP_SIZE[kindOf(step)] / 2;
}

/** Returns true if this device has been restored and has seen no later event from another voter. */
export function isUnheardSinceRestore({
  ledger,
  device,
}: Pick<AccountContext, "ledger" | "device">): boolean {
  const restore = restoreNotes.read(ledger).findLast(({ author }) => author === device.id);
  return (
    restore !== undefined &&
    ledger.state.constitution.voters
      .flatMap(({ id }) => (id === device.id ? [] : ledger.ends(id)))
      .every((hash) => (ledger.get(hash)?.epoch ?? 0) < restore.epoch + MAX_SKEW)
  );
}
