/**
 * Tells the monitor's state search (`local-state.ts`) which waits, choices and races an event's
 * author can have got past, judging by the events in that event's causal past. A `Wanted` names the
 * events that a wait is for: their step, iteration and authors.
 */
import { addressedStep } from "../event/addressed.ts";
import { committedEpoch, dateStep } from "../event/computed.ts";
import type { SignedEvent } from "../event/envelope.ts";
import { blockIn, blocksOf } from "../event/race.ts";
import { abortedStep } from "../event/record.ts";
import type { Session } from "../event/session.ts";
import { voteStep } from "../event/vote.ts";
import type { ComputedDate } from "../interpreter/dates.ts";
import type { Wanted } from "../interpreter/instruction.ts";
import { authorsOf, majorityOf, quorumOf, waitStatus } from "../interpreter/wait-rule.ts";
import type { WaitOracle } from "./local-state.ts";
import type { LocalTypes } from "./local-types.ts";
import { inSlot, slotKey, unseen } from "./seen.ts";
import type { AuthorEntry, Seen } from "./seen.ts";

/** The author of an event, with the session and causal past in which it wrote the event. */
export interface AuthorContext {
  readonly session: Pick<Session, "participants" | "segment">;
  /** A summary of the event's causal past. */
  readonly seen: Seen;
  readonly author: string;
  readonly types: LocalTypes;
  readonly get: (hash: string) => SignedEvent | undefined;
}

/** The search's view of an author's causal past, with the details needed to explain a violation. */
export interface SeenWorld extends WaitOracle {
  /** The hash of an event of the step that the author had seen, if there is one. */
  readonly witness: (wanted: Wanted) => string | undefined;
  /** How many events of the step the author had seen, and how many devices may write it. */
  readonly tally: (wanted: Wanted) => { readonly have: number; readonly of: number };
}

/** Whether an author, up to its event at `point`, has committed to this epoch of a date and to no other. */
export function hasCommittedTo(
  { name, inputs, epoch }: ComputedDate,
  { point }: AuthorEntry,
  get: AuthorContext["get"],
  origin: Session["origin"] | undefined,
): boolean {
  const step = dateStep(name, inputs, origin);
  const [first = "", second] = [0, 1].map((iteration) => inSlot(point, slotKey(step, iteration)));
  return second === undefined && committedEpoch(get(first)?.payload) === epoch;
}

/**
 * Builds the search's view of the events that `author` had seen. A wait is `"met"` if they suffice.
 * Otherwise a required wait is `"missing"`, and an optional one ended `"short"` (early, because too
 * few writers remained) or `"late"` (at its deadline).
 */
export function seenWorldOf({ session, seen, author, types, get }: AuthorContext): SeenWorld {
  const { participants, segment } = session;
  const slotOf = ({ label, iteration, addressed }: Wanted): string =>
    slotKey(addressed === undefined ? label : addressedStep(label, author), iteration);
  const writerEntries = (wanted: Wanted): readonly AuthorEntry[] =>
    authorsOf(wanted, participants).map((member) => seen.get(member) ?? unseen);
  // A device that has forked has no single chain to look in, so assume that any of its events was
  // seen.
  const isSeen = ({ point, forked }: AuthorEntry, slot: string): boolean =>
    forked || inSlot(point, slot) !== undefined;
  const countSeen = (wanted: Wanted): number => {
    const slot = slotOf(wanted);
    return writerEntries(wanted).filter((entry) => isSeen(entry, slot)).length;
  };
  /**
   * Counts the devices that could still write the step: those not seen to have written it, aborted
   * or broken a rule.
   */
  const countPossibleWriters = (wanted: Wanted): number => {
    const slot = slotOf(wanted);
    return writerEntries(wanted).filter(
      (entry) => !entry.faulty && !isSeen(entry, slot) && !hasAborted(entry),
    ).length;
  };
  const hasAborted = ({ point }: AuthorEntry): boolean =>
    types.roles.some((role) => inSlot(point, slotKey(abortedStep(role), 0)) !== undefined);
  return {
    branches: ({ alternatives }) =>
      alternatives.filter(({ wanted }) => countSeen(wanted) > 0).map(({ branch }) => branch),
    awaited: (wait) => {
      // The author's `accept` callback may have refused any event, and the monitor cannot know
      // which. So assume what favours the author: that it accepted all, if that meets the wait, and
      // otherwise that it refused all, which can end an optional wait early.
      const quorum = quorumOf(wait, participants);
      const counted = countSeen(wait.wanted);
      if ("failover" in wait) {
        // In a `failover` step, the devices that play a role vote on replacing the selected writer
        // (`only`). Either outcome needs first-round votes from a majority of all of them.
        const { only: _, ...all } = wait.wanted;
        const voted = countSeen({ ...all, label: voteStep(all.label, 0) });
        return voted < majorityOf(authorsOf(all, participants)) ? "missing" : "met";
      }
      if (waitStatus(quorum, { counted, uncounted: 0, absent: 0 }) === "met") return "met";
      if (!quorum.isOptional) return "missing";
      // This session is one segment of an unbounded loop. Devices may have left in an earlier
      // segment, which it does not show.
      if (segment !== undefined) return "short";
      const uncounted = quorum.authors.length - countPossibleWriters(wait.wanted);
      return waitStatus(quorum, { counted: 0, uncounted, absent: 0 }) === "open" ? "late" : "short";
    },
    // An arbiter that has forked its event chain may have recorded any block as the race's winner.
    winners: ({ node, wanted }) =>
      writerEntries(wanted).flatMap(({ point, forked }) =>
        forked
          ? blocksOf(node.label)
          : (blockIn(get(inSlot(point, slotOf(wanted)) ?? "")?.payload) ?? []),
      ),
    passes: () => false,
    witness: (wanted) => {
      const slot = slotOf(wanted);
      return writerEntries(wanted).flatMap(({ point }) => inSlot(point, slot) ?? [])[0];
    },
    tally: (wanted) => ({ have: countSeen(wanted), of: writerEntries(wanted).length }),
  };
}
