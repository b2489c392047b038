/**
 * Binary consensus among a family, of which a minority may crash. At a step with `failover`, the
 * members use it to agree whether the message of the leader, the member selected to send, counts.
 * It is Ben-Or's protocol ("Another advantage of free choice", PODC 1983) with a fixed coin, which
 * lets both of its phases follow one rule.
 *
 * Each round favours one value: even rounds `true`, odd rounds `false`. A majority for the favoured
 * value decides it. Otherwise a member that has the votes of a majority votes for the favoured
 * value in the next round, unless a majority voted against it. Once a value is decided, no majority
 * against it exists in that round, so all later votes are for it.
 */

export type ConsensusState =
  /** The vote is decided. Every device that learns an outcome learns the same one. */
  | { readonly outcome: boolean }
  /** No majority has voted yet. */
  | { readonly round: 0 }
  | {
      /** The round after the latest one in which a majority has voted. */
      readonly round: number;
      /** The vote to cast in `round`. */
      readonly vote: boolean;
      /** True if the missing votes could still change `vote`, or decide the outcome. */
      readonly isSplit: boolean;
    };

export interface Electorate {
  readonly size: number;
  readonly majority: number;
}

/**
 * Computes the state of the consensus from the votes so far. A vote counts only if the previous
 * round's votes can justify it (Bracha, "Asynchronous Byzantine agreement protocols", 1987). So a
 * Byzantine member that does not equivocate does no more harm than a silent one.
 * @param votesIn returns the votes of a round that this device holds, at most one for each member
 * @param hasEvent true if this device has accepted the leader's event, which justifies a first vote
 * for it
 */
export function consensusState(
  votesIn: (round: number) => readonly boolean[],
  hasEvent: boolean,
  { size, majority }: Electorate,
): ConsensusState {
  let standing: ConsensusState = { round: 0 };
  let justified = hasEvent ? [true, false] : [false];
  for (let round = 0; ; round += 1) {
    const votes = votesIn(round).filter((vote) => justified.includes(vote));
    if (votes.length < majority) return standing;
    const favoured = round % 2 === 0;
    const inFavour = votes.filter((vote) => vote === favoured).length;
    if (inFavour >= majority) return { outcome: favoured };
    const isOverruled = votes.length - inFavour >= majority;
    justified = [...(inFavour > 0 ? [favoured] : []), ...(isOverruled ? [!favoured] : [])];
    const vote = isOverruled ? !favoured : favoured;
    standing = { round: round + 1, vote, isSplit: !isOverruled && votes.length < size };
  }
}
