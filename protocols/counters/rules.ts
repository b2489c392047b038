/** The account events that advance a counter, and the ledger step that holds them. */
import type { AccountPayload } from "../../runtime/account/events.ts";
import type { Ledger } from "../../runtime/ledger/ledger.ts";
import { rowAt } from "../ballot/places.ts";
import type { Row } from "../ballot/places.ts";

/** The type and payload of a vote that grants one counter value or a range. */
export type Count =
  | { readonly type: "IncrementCounter"; readonly payload: AccountPayload<"IncrementCounter"> }
  | {
      readonly type: "ReserveCounterRange";
      readonly payload: AccountPayload<"ReserveCounterRange">;
    };

export function rowOf(ledger: Ledger, relationship: string): Row {
  return rowAt(ledger, `Counter.${relationship}`);
}
