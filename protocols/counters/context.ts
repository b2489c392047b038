/** What a session that counts works with. */
import type { TurnContext } from "../../dsl/model/action.ts";
import type { ActionContext } from "../../dsl/index.ts";
import type { Participants } from "../../dsl/model/role.ts";
import type { VotingDevice } from "../ballot/shown-vote.ts";
import { integer, optional, record, text } from "../../runtime/schema.ts";
import type { ProposeCount } from "./events.ts";

/** What is agreed on when a device counts on. */
export interface CountParams {
  /** Hex id of what is counted. */
  readonly relationship: string;
  /** A range, and for how many epochs its values may be used; absent for the next value alone, for good. */
  readonly range?: { readonly size: number; readonly epochs: number } | undefined;
  /** How many of the account's devices decide. */
  readonly quorum: number;
  /** How often the device asks, before it gives up. */
  readonly tries: number;
}

const most = integer({ min: 1, max: 2 ** 20 });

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

export type Proposed = CountContext & { readonly Propose: ProposeCount };

/** Consecutive counter values that are reserved for one device. */
export interface CountedValues {
  /** The first value. */
  readonly first: number;
  /** The number of values. */
  readonly size: number;
  /** Id of the device that reserved them. */
  readonly device: string;
  /** The epoch from which they may no longer be used. Absent if they do not expire. */
  readonly expires?: number;
}
