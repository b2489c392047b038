/**
 * The record in which one of a role's devices votes on whether to continue with a broadcast that
 * has `failover`, or without it because its sender may have failed. Its payload is a boolean.
 *
 * Such a broadcast is sent by one of several devices that play a role. It may reach some of them
 * before their deadline and others after it, so a majority of them decides for everyone whether it
 * counts. A split vote is repeated in another *round*. `session/run/failover.ts` runs the vote,
 * which is unrelated to the account's votes on its membership, locks and counters.
 */

export const VOTE = "SessionVoted";

/** The step of the votes on `label` in one round. They have the broadcast's iteration. */
export function voteStep(label: string, round: number): string {
  return `voted.${label}.${round}`;
}

/** The label that a vote's step is about; `undefined` for any other step. */
export function votedLabel(step: string): string | undefined {
  return /^voted\.(.+)\.\d+$/.exec(step)?.[1];
}
