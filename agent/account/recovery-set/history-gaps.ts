/** Keeps counters and lock tokens from repeating when devices that voted on them are lost or restored. */
import {
  MAX_MARKS,
  MAX_OFFSET,
  MAX_SKIPS,
  floorOf,
  gapOf,
  markNotes,
  skipNotes,
  skippedIn,
  skipsIn,
} from "../../../protocols/ballot/high-marks.ts";
import type { HighMark, Skips } from "../../../protocols/ballot/high-marks.ts";
import { nextPlace, rowAt, votesOf } from "../../../protocols/ballot/places.ts";
import { toHex } from "../../../runtime/crypto/hash.ts";
import type { Constitution, Ledger, SignedEvent } from "../../../runtime/index.ts";
import { recentEvents } from "../../../runtime/ledger/live.ts";
import { noteType } from "../../../runtime/ledger/notes.ts";
import type { Note } from "../../../runtime/ledger/notes.ts";
import { factsIn } from "../../../runtime/ledger/propose.ts";
import { integer, record } from "../../../runtime/schema.ts";
import { batches } from "../../../runtime/sync/replicator.ts";
import { voterIds } from "../calls.ts";
import { onClose } from "../context.ts";
import type { AccountContext } from "../context.ts";
import type { DueWork } from "../reconcile.ts";
import { idsOf } from "../sharing.ts";

type Author = Pick<AccountContext, "ledger" | "device" | "time">;

/** The author was restored from a backup after so many skips, at this height. It may have forgotten votes. */
interface Restored {
  readonly gaps: number;
  readonly height: number;
}

const restoreNotes = noteType(
  skipNotes.topic,
  "DeviceRestored",
  record<Restored>({ gaps: integer({ min: 0 }), height: integer({ min: 0 }) }),
);

const VOTES = ["IncrementCounter", "ReserveCounterRange", "GrantOperationLock"];

/** The recent votes on counters and locks. */
export function placeVotes(ledger: Ledger): readonly SignedEvent[] {
  return recentEvents(ledger, { session: ledger.account, type: VOTES });
}

/** Raises the floors that votes have moved away from, and skips once too many voters have been restored. */
export function startHighMarks(context: AccountContext): void {
  const { ledger, device, reconciler, signal } = context;
  /** The highest place voted for, by the steps that have not been checked since. */
  const unchecked = new Map<string, number>();
  const notice = ({ type, step, iteration }: SignedEvent): void => {
    if (VOTES.includes(type) && iteration > Math.max(gapOf(step) / 2, unchecked.get(step) ?? 0))
      unchecked.set(step, iteration);
  };
  placeVotes(ledger).forEach(notice);
  onClose(signal, ledger.subscribe(notice, { session: ledger.account }));
  onClose(
    signal,
    ledger.subscribe(() => reconciler.wake(), { session: skipNotes.session }),
  );
  const due = (): readonly DueWork[] => {
    if (!voterIds(context).includes(device.id)) return [];
    for (const [step, place] of unchecked)
      if (!isFarAbove(ledger, step, place) || !isFarAbove(ledger, step)) unchecked.delete(step);
    if (unchecked.size === 0 && isRemembered(ledger)) return [];
    const run = async (): Promise<void> => {
      raiseMarks(context, [...unchecked.keys()]);
      skipIfForgotten(context);
    };
    return [{ subject: [...unchecked.values()].join() || "restores", waitingFor: [], run }];
  };
  reconciler.add({ kind: "high-marks", due });
}

/**
 * Call it before this device adopts a constitution that no quorum has voted for. That retracts the votes of the removed
 * devices unless their last events are known.
 */
export function beforeAdopting(author: Author, next: Constitution): void {
  const { ledger, device } = author;
  const voters = idsOf(next.voters);
  if (!voters.includes(device.id) || voterIds(author).every((id) => voters.includes(id))) return;
  if (!isRemembered(ledger, next)) return skip(author, next.hash);
  const hasMissedLast = (step: string): boolean =>
    votesOf(ledger, rowAt(ledger, step), device.id).every(
      ({ iteration }) => iteration < lastPlace(ledger, step),
    );
  raiseMarks(author, stepsIn(ledger).filter(hasMissedLast));
}

/**
 * Call it when a restored device has read all that it can.
 *
 * @param hasRecoverySet whether a relay has shown what the device recorded after the backup
 */
export function afterRestoring(author: Author, hasRecoverySet: boolean): void {
  const { ledger, device, time } = author;
  if (!voterIds(author).includes(device.id)) return;
  // The same backup may have been restored before. A counter gives out at most one single value per epoch.
  const elapsed = hasRecoverySet ? 0 : Math.max(0, time.epoch() - ledger.epoch);
  const restored = { gaps: skipsIn(ledger).gaps, height: ledger.state.constitution.height };
  if (voterIds(author).length > 1) restoreNotes.write(author, restored);
  else skip(author, toHex(device.random(16)), elapsed);
  skipIfForgotten(author, elapsed);
}

/** Whether each quorum of `next` includes a device that remembers its vote in each quorum so far. */
function isRemembered(ledger: Ledger, next: Constitution = ledger.state.constitution): boolean {
  const { voters, quorum } = ledger.state.constitution;
  const { gaps } = skipsIn(ledger);
  // A device that has since voted on a change has compared its ledger with a quorum.
  const restored = restoreNotes
    .read(ledger)
    .filter(
      ({ author, payload }) =>
        payload.gaps >= gaps &&
        factsIn(ledger, "AdoptConstitution", author).every(
          (vote) => vote.payload.constitution.height <= payload.height,
        ),
    );
  const forgetful = idsOf(voters).filter(
    (id) => !idsOf(next.voters).includes(id) || restored.some(({ author }) => author === id),
  );
  return forgetful.length === 0 || quorum - forgetful.length > next.voters.length - next.quorum;
}

function skipIfForgotten(author: Author, places: number = 0): void {
  const { ledger } = author;
  if (!isRemembered(ledger)) skip(author, `restores after ${skipsIn(ledger).gaps}`, places);
}

function skip(author: Author, cause: string, places: number = 0): void {
  const { ledger, device } = author;
  const isForCause = ({ author: id, payload }: Note<Skips>): boolean =>
    payload.cause === cause && ledger.state.member(id)?.kind === "device";
  if (skipNotes.read(ledger).some(isForCause)) return;
  raiseMarks(
    author,
    stepsIn(ledger).filter((step) => isFarAbove(ledger, step)),
  );
  const own = skipsIn(ledger, device.id);
  skipNotes.write(author, {
    cause,
    gaps: Math.min(own.gaps + 1, MAX_SKIPS.gaps),
    places: Math.min(own.places + places, MAX_SKIPS.places),
  });
}

function raiseMarks(author: Author, steps: readonly string[]): void {
  const { ledger } = author;
  const marks: readonly HighMark[] = steps
    .filter((step) => lastPlace(ledger, step) > floorOf(ledger, step))
    .map((step) => ({
      step,
      offset: Math.min(lastPlace(ledger, step) - skippedIn(ledger, step), MAX_OFFSET),
    }));
  for (const batch of batches(marks, MAX_MARKS)) markNotes.write(author, batch);
}

function stepsIn(ledger: Ledger): readonly string[] {
  return [...new Set(placeVotes(ledger).map(({ step }) => step))];
}

function lastPlace(ledger: Ledger, step: string): number {
  return nextPlace(ledger, rowAt(ledger, step)) - 1;
}

function isFarAbove(
  ledger: Ledger,
  step: string,
  place: number = lastPlace(ledger, step),
): boolean {
  return Math.min(place, MAX_OFFSET) > floorOf(ledger, step) + gapOf(step) / 2;
}
