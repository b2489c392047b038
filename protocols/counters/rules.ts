/** The account events that advance a counter, and the ledger step that holds them. */
import type { AccountPayload } from "../../runtime/account/events.ts";
import type { Ledger } from "../../runtime/ledger/ledger.ts";
import { voteSequenceAt } from "../ballot/vote-sequence.ts";
import type { VoteSequence } from "../ballot/vote-sequence.ts";

/** The type and payload of a vote that grants one counter value or a range. */
export type Count =
  | { readonly type: "IncrementCounter"; readonly payload: AccountPayload<"IncrementCounter"> }
  | {
      readonly type: "ReserveCounterRange";
      readonly payload: AccountPayload<"ReserveCounterRange">;
    };

/** Identifies the votes on the counter whose id is `relationship`. */
export function counterVotes(ledger: Ledger, relationship: string): VoteSequence {
  return voteSequenceAt(ledger, `Counter.${relationship}`);
}
