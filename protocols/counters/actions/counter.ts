/**
 * Actions of the `counter` role, the device that requests counter values. It proposes values
 * (`propose`), checks whether a quorum of the account's devices has voted for them (`isTaken`), and
 * if so publishes those votes as proof (`take`). `params.relationship` is the counter's id.
 */
import { nextOpenNumber } from "../../ballot/vote-sequence.ts";
import { showVotes } from "../../ballot/shown-vote.ts";
import type { ShownVotes } from "../../ballot/shown-vote.ts";
import type { CountContext, Proposed } from "../context.ts";
import type { ProposeCount } from "../events.ts";
import { counterVotes } from "../rules.ts";
import { countOf, valuesOf } from "./everyone.ts";

/** Proposes the counter's next value, after those that this device knows to be issued. */
export function propose({ device, params, epoch }: CountContext): ProposeCount {
  const { ledger } = device.keeper;
  const first = nextOpenNumber(ledger, counterVotes(ledger, params.relationship));
  return { first, expires: epoch + (params.range?.epochs ?? 0) };
}

/**
 * Returns true if the account's state shows the proposed counter values as reserved by this
 * session. The expiry is compared too, because an earlier proposal of this session may have
 * reserved the same values with another expiry.
 */
export function isTaken(context: Proposed): boolean {
  const { first, expires } = valuesOf(context);
  const { latest } = context.device.keeper.ledger.state.counter(context.params.relationship);
  return latest.some(
    (one) => one.first === first && one.session === context.session && one.expires === expires,
  );
}

/** Attaches the deciding votes, so that the other devices need not wait for replication. */
export function take(context: Proposed): ShownVotes {
  const { ledger } = context.device.keeper;
  const { first, size } = valuesOf(context);
  const sequence = counterVotes(ledger, context.params.relationship);
  // The votes on a range are numbered by its last value.
  return showVotes(ledger, sequence, first + size - 1, countOf(context).payload);
}
