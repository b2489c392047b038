/** The parameters, result and action contexts of the counter protocol. */
import type { TurnContext } from "../../dsl/model/action.ts";
import type { ActionContext } from "../../dsl/index.ts";
import type { Participants } from "../../dsl/model/role.ts";
import type { VotingDevice } from "../ballot/shown-vote.ts";
import { integer, optional, record, text } from "../../runtime/schema.ts";
import type { ProposeCount } from "./events.ts";

/** The public parameters of a session that reserves counter values. @tier advanced */
export interface CountParams {
  /** The counter's id, in hex. */
  readonly relationship: string;
  /**
   * Reserves `size` consecutive values that expire after `epochs`. Omit it to reserve one value
   * that never expires.
   */
  readonly range?: { readonly size: number; readonly epochs: number } | undefined;
  /** The number of votes needed: `ledger.state.constitution.quorum`. */
  readonly quorum: number;
  /** The maximum number of proposals before the requester aborts. */
  readonly tries: number;
}

const most = integer({ min: 1, max: 2 ** 20 });

/** The schema of the parameters of `count`. @tier everyday */
export const countParams = record<CountParams>({
  relationship: text({ matches: /^[0-9a-f]{1,64}$/ }),
  range: optional(record({ size: most, epochs: most })),
  quorum: integer({ min: 1, max: 64 }),
  tries: integer({ min: 1, max: 1 << 10 }),
});

export type CountContext = ActionContext<
  CountParams,
  VotingDevice,
  Participants<"counter", "voter">
> &
  TurnContext;

/** The context of the actions that follow the current iteration's `Propose` message. */
export type Proposed = CountContext & { readonly Propose: ProposeCount };

/** Consecutive counter values that are reserved for one device. @tier everyday */
export interface CountedValues {
  /** The first of the reserved counter values. */
  readonly first: number;
  /** The number of reserved counter values. */
  readonly size: number;
  /** Id of the device that reserved the values. */
  readonly device: string;
  /**
   * The epoch from which the reserved counter values may no longer be used. Absent if they do not
   * expire.
   */
  readonly expires?: number;
}
