/**
 * Tells the monitor's state search (`local-state.ts`) which waits, choices and races an event's
 * author can have got past, judging by the events in that event's causal past.
 */
import { addressedStep } from "../event/addressed.ts";
import type { SignedEvent } from "../event/envelope.ts";
import { blockIn, blocksOf } from "../event/race.ts";
import { abortedStep } from "../event/record.ts";
import type { Session } from "../event/session.ts";
import { voteStep } from "../event/vote.ts";
import type { Wanted } from "../interpreter/instruction.ts";
import { authorsOf, majorityOf, quorumOf, waitStatus } from "../interpreter/wait-rule.ts";
import type { WaitOracle } from "./local-state.ts";
import type { LocalTypes } from "./local-types.ts";
import { inSlot, slotKey, unseen } from "./seen.ts";
import type { AuthorEntry, Seen } from "./seen.ts";

export interface SeenBy {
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

export function seenWorldOf({ session, seen, author, types, get }: SeenBy): SeenWorld {
  const { participants, segment } = session;
  const slotOf = ({ label, iteration, addressed }: Wanted): string =>
    slotKey(addressed === undefined ? label : addressedStep(label, author), iteration);
  const marks = (wanted: Wanted): readonly AuthorEntry[] =>
    authorsOf(wanted, participants).map((member) => seen.get(member) ?? unseen);
  // A device that has forked has no single chain to look in, so assume that any of its events was
  // seen.
  const isSeen = ({ point, forked }: AuthorEntry, slot: string): boolean =>
    forked || inSlot(point, slot) !== undefined;
  const countSeen = (wanted: Wanted): number => {
    const slot = slotOf(wanted);
    return marks(wanted).filter((mark) => isSeen(mark, slot)).length;
  };
  /** Counts the authors that could still write the step. */
  const countPossibleWriters = (wanted: Wanted): number => {
    const slot = slotOf(wanted);
    return marks(wanted).filter((mark) => !mark.faulty && !isSeen(mark, slot) && !hasLeft(mark))
      .length;
  };
  const hasLeft = ({ point }: AuthorEntry): boolean =>
    types.roles.some((role) => inSlot(point, slotKey(abortedStep(role), 0)) !== undefined);
  return {
    branches: ({ alternatives }) =>
      alternatives.filter(({ wanted }) => countSeen(wanted) > 0).map(({ branch }) => branch),
    awaited: (wait) => {
      // Which events the author's own `accept` refused is unknown, so assume what favours it. The
      // wait was met if the events that it had seen are enough. An optional wait may have ended
      // early if refusing them all would have left too few authors.
      const quorum = quorumOf(wait, participants);
      const counted = countSeen(wait.wanted);
      if ("failover" in wait) {
        // Either outcome of a failover needs a majority of first-round votes.
        const { only: _, ...all } = wait.wanted;
        const voted = countSeen({ ...all, label: voteStep(all.label, 0) });
        return voted < majorityOf(authorsOf(all, participants)) ? "missing" : "met";
      }
      if (waitStatus(quorum, { counted, declined: 0, absent: 0 }) === "met") return "met";
      if (!quorum.isOptional) return "missing";
      // This session is one segment of an unbounded loop. Devices may have left in an earlier
      // segment, which it does not show.
      if (segment !== undefined) return "short";
      const declined = quorum.authors.length - countPossibleWriters(wait.wanted);
      return waitStatus(quorum, { counted: 0, declined, absent: 0 }) === "open" ? "late" : "short";
    },
    winners: ({ node, wanted }) =>
      marks(wanted).flatMap(({ point, forked }) =>
        forked
          ? blocksOf(node.label)
          : (blockIn(get(inSlot(point, slotOf(wanted)) ?? "")?.payload) ?? []),
      ),
    passes: () => false,
    witness: (wanted) => {
      const slot = slotOf(wanted);
      return marks(wanted).flatMap(({ point }) => inSlot(point, slot) ?? [])[0];
    },
    tally: (wanted) => ({ have: countSeen(wanted), of: marks(wanted).length }),
  };
}
