/**
 * Actions of the `voter` role in the counter protocol, in which a quorum of an account's devices
 * gives each value of a counter to at most one requester (the role `counter`).
 *
 * Each request runs in its own session. A voter records the requests of all sessions (`hear`), and
 * ranks them as every other voter does, so that concurrent requests do not split the vote. The vote
 * that it sends in one session may therefore be for another session's request.
 */
import type { SignedEvent } from "../../../runtime/event/envelope.ts";
import { show } from "../../../runtime/event/show.ts";
import { mayVoteFor, votesOf } from "../../ballot/vote-sequence.ts";
import { Rivals } from "../../ballot/rivals.ts";
import { showVote } from "../../ballot/shown-vote.ts";
import type { ShownVote } from "../../ballot/shown-vote.ts";
import type { Proposed } from "../context.ts";
import { counterVotes } from "../rules.ts";
import type { Count } from "../rules.ts";
import { countOf, valuesOf } from "./everyone.ts";

/**
 * A competing request for counter values: the first value, the epoch at which a range expires, and
 * the vote (`count`) that would grant the request.
 */
interface Claim {
  readonly first: number;
  readonly expires?: number;
  readonly count: Count;
}

const rivals = new Rivals<Claim>();

/** Records this session's proposal among the competing requests for the counter. */
export function hear(context: Proposed): true {
  const { device, params, participants } = context;
  const sequence = counterVotes(device.keeper.ledger, params.relationship);
  rivals.hear(device.keeper, sequence, participants.counter, {
    ...valuesOf(context),
    count: countOf(context),
  });
  return true;
}

/**
 * Votes for one of the competing requests, and never for values that overlap this device's earlier
 * votes.
 */
export async function vote(context: Proposed): Promise<ShownVote> {
  const { self, epoch, params } = context;
  const { keeper } = context.device;
  const { ledger } = keeper;
  const sessionVote = countOf(context);
  const isSessionVote = ({ payload }: SignedEvent): boolean =>
    show(payload) === show(sessionVote.payload);
  const cast = await keeper.vote(() => {
    const sequence = counterVotes(ledger, params.relationship);
    // Repeat an earlier vote for this proposal, which may have been cast before a restart.
    if (votesOf(ledger, sequence, self).some(isSessionVote)) return sessionVote;
    return rivals
      .inOrder(keeper, sequence)
      .find(
        ({ first, expires = Infinity }) =>
          epoch < expires && mayVoteFor(ledger, sequence, self, first),
      )?.count;
  });
  return showVote(cast);
}
