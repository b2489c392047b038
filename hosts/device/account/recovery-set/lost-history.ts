/**
 * Keeps counter values and lock tokens from repeating when the devices that voted on them are lost
 * or restored from a backup. This file decides when to write the notes that
 * `protocols/ballot/high-marks.ts` defines.
 *
 * Only values above a counter's or lock's *floor* are issued. Two kinds of note raise floors, and
 * both survive a recovery:
 * - A *high mark* raises one floor to the last issued value. Devices write one once half of
 *   `SKIP_SIZE` is used, so that no issued value is more than `SKIP_SIZE` above its floor.
 * - A *skip* raises the floors of all counters, or all locks, by `SKIP_SIZE`, and so past every
 *   issued value. Devices write one when votes may have been forgotten.
 *
 * For example, with a `SKIP_SIZE` of 100 and a floor of 0, issuing 51 causes a high mark at 51. If
 * the votes up to 80 are then lost, a skip raises the floor to 151, so no value repeats.
 *
 * A counter or lock is identified by the ledger `step` that holds its votes. A vote's `iteration`
 * is the value voted for.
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
import type { DueWork } from "../follow-up.ts";
import { secretNotes } from "../secret-records.ts";
import { idsOf } from "../sharing.ts";
import { votedConstitutions } from "../../../../runtime/membership/voted.ts";
import { ON_VOTERS } from "../follow-up.ts";

/** The device that writes a note, with its ledger and clock. */
type Author = Pick<AccountContext, "ledger" | "device" | "time">;

/**
 * Records that the author was restored from a backup and may have forgotten votes. It holds the
 * constitution's height and the number of skips at that time, which are notes that advance all
 * counters, or all locks, past every issued value.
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
const VOTES_NEEDED: Readonly<Record<SkipKind, VotesNeeded>> = {
  counters: byQuorum,
  locks: byMajority,
};
const VOTE_TYPES = ["IncrementCounter", "ReserveCounterRange", "GrantOperationLock"];

export function counterAndLockVotes(ledger: Ledger): readonly SignedEvent[] {
  return recentEvents(ledger, { session: ledger.account, type: VOTE_TYPES });
}

/**
 * Starts the background work that writes a high mark once a counter or lock is far above its floor,
 * and a skip once too many voters have been restored from backups.
 */
export function startHighMarks(context: AccountContext): void {
  const { ledger, reconciler, signal } = context;
  /**
   * The highest value voted for, for each counter or lock (by step name) that has not yet been
   * compared with its high mark.
   */
  const unchecked = new Map<string, number>();
  const trackVote = ({ type, step, iteration }: SignedEvent): void => {
    const known = unchecked.get(step) ?? SKIP_SIZE[kindOf(step)] / 2;
    if (VOTE_TYPES.includes(type) && iteration > known) unchecked.set(step, iteration);
  };
  counterAndLockVotes(ledger).forEach(trackVote);
  onClose(signal, ledger.subscribe(trackVote, { session: ledger.account }));
  onClose(
    signal,
    ledger.subscribe(() => reconciler.wake(), { session: skipNotes.session }),
  );
  const due = (): readonly DueWork[] => {
    // Keep a counter or lock only if both its highest vote and its last issued value are far above
    // its floor, the bound that new values must exceed. One device's vote alone issues nothing.
    for (const [step, value] of unchecked)
      if (!isFarAboveFloor(ledger, step, value) || !isFarAboveFloor(ledger, step))
        unchecked.delete(step);
    if (unchecked.size === 0 && kindsToSkip(ledger).length === 0) return [];
    const run = async (): Promise<void> => {
      writeHighMarks(context, [...unchecked.keys()]);
      for (const kind of kindsToSkip(ledger)) writeSkip(context, kind);
    };
    // The subject changes with the work, so that new work does not inherit a backoff.
    const subject = [...unchecked.values()].join() || `restore ${restoreNotes.read(ledger).length}`;
    return [{ subject, waitingFor: [], run }];
  };
  reconciler.add({ kind: "high-marks", on: ON_VOTERS, due });
}

/**
 * Call this before this device adopts a constitution that no quorum has voted for, as in a
 * recovery. Adopting it can drop the removed devices' votes from the ledger, and the values that
 * they decided would then be issued again. So this writes a skip if needed, and a high mark
 * wherever no vote of this device's own would preserve the last value.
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
    if (!alreadySkipped.has(kind)) writeSkip(author, kind, next);
  const didNotVoteForLast = (step: string): boolean =>
    votesOf(ledger, voteSequenceAt(ledger, step), device.id).every(
      ({ iteration }) => iteration < lastValue(ledger, step),
    );
  writeHighMarks(author, counterAndLockSteps(ledger).filter(didNotVoteForLast));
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
  for (const kind of kindsToSkip(ledger)) writeSkip(author, kind);
}

/**
 * Returns the kinds (counters, locks) that need a skip. Normally any two quorums share a voter, who
 * refuses to repeat a value. A skip is needed if so many voters have forgotten their votes that the
 * voters of `next` could form a quorum without one who remembers.
 */
function kindsToSkip(
  ledger: Ledger,
  next: Constitution = ledger.state.constitution,
): readonly SkipKind[] {
  return KINDS.filter((kind) => {
    const needed = VOTES_NEEDED[kind];
    const forgetful = forgetfulVoters(ledger, kind, next).length;
    // In the worst case, all forgetful voters were in the quorum that issued a value. The rest of
    // that quorum prevents a repeat only if a new quorum cannot leave them all out.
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
 * Returns the voters that a recovery has added since the last membership change that was voted on.
 * They may never have synced with a surviving device.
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
 * Writes a *skip*, a note that raises the floors of all counters or all locks past every issued
 * value. Floors that are too low for one skip are first raised to the last issued value, by high
 * marks.
 * @param next the constitution about to be adopted; absent after a restore from a backup
 */
function writeSkip(author: Author, kind: SkipKind, next?: Constitution): void {
  const { ledger, device } = author;
  const forgetful = forgetfulVoters(ledger, kind, next ?? ledger.state.constitution);
  writeHighMarks(
    author,
    counterAndLockSteps(ledger).filter((step) => isFarAboveFloor(ledger, step)),
  );
  skipNotes.write(author, {
    kind,
    count: Math.min(skipsIn(ledger, kind, device.id).count + 1, MAX_SKIPS),
    // If every voter may have forgotten earlier skips, this skip could repeat values already
    // issued. So also skip by the account's age, which only grows.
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
 * Writes high marks that raise the floors of these counters and locks to their last issued values.
 * A mark's `offset` leaves out the skips, which `floorOf` adds back.
 */
function writeHighMarks(author: Author, steps: readonly string[]): void {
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

/**
 * Returns the highest value of a counter or lock that cannot be issued any more. It is at least the
 * floor.
 */
function lastValue(ledger: Ledger, step: string): number {
  return nextOpenNumber(ledger, voteSequenceAt(ledger, step)) - 1;
}

/**
 * Returns true if a counter's or lock's value is more than half of `SKIP_SIZE` above its floor, so
 * that a high mark is due.
 */
function isFarAboveFloor(
  ledger: Ledger,
  step: string,
  value: number = lastValue(ledger, step),
): boolean {
  return Math.min(value, MAX_OFFSET) > floorOf(ledger, step) + SKIP_SIZE[kindOf(step)] / 2;
}

/**
 * Returns true if this device was restored from a backup and has seen no event that another voter
 * wrote since, allowing for clock skew. The other devices may then have moved to another relay.
 */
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
