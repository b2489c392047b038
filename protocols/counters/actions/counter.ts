/** What whoever counts on says and does. */
import { nextPlace } from "../../ballot/places.ts";
import { showVotes } from "../../ballot/shown-vote.ts";
import type { ShownVotes } from "../../ballot/shown-vote.ts";
import type { CountContext, Proposed } from "../context.ts";
import type { ProposeCount } from "../events.ts";
import { rowOf } from "../rules.ts";
import { countOf, valuesOf } from "./everyone.ts";

/** Goes on from the last value that was given out, as far as this device knows. */
export function propose({ device, params, epoch }: CountContext): ProposeCount {
  const { ledger } = device.keeper;
  const first = nextPlace(ledger, rowOf(ledger, params.relationship));
  return { first, expires: epoch + (params.range?.epochs ?? 0) };
}

/** Whether the account says so: of an earlier try, it may give the same values until another epoch. */
export function isTaken(context: Proposed): boolean {
  const { first, expires } = valuesOf(context);
  const { latest } = context.device.keeper.ledger.state.counter(context.params.relationship);
  return latest.some(
    (one) => one.first === first && one.session === context.session && one.expires === expires,
  );
}

/** Shows the votes, so that nobody has to wait for them. */
export function take(context: Proposed): ShownVotes {
  const { ledger } = context.device.keeper;
  const { first, size } = valuesOf(context);
  const row = rowOf(ledger, context.params.relationship);
  return showVotes(ledger, row, first + size - 1, countOf(context).payload);
}
