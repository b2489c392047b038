/** What is voted on when a device counts on. */
import type { AccountPayload } from "../../runtime/account/events.ts";
import type { Ledger } from "../../runtime/ledger/ledger.ts";
import { rowAt } from "../ballot/places.ts";
import type { Row } from "../ballot/places.ts";

/** One value, or a range: what the account's events say of it. */
export type Count =
  | { readonly type: "IncrementCounter"; readonly payload: AccountPayload<"IncrementCounter"> }
  | {
      readonly type: "ReserveCounterRange";
      readonly payload: AccountPayload<"ReserveCounterRange">;
    };

export function rowOf(ledger: Ledger, relationship: string): Row {
  return rowAt(ledger, `Counter.${relationship}`);
}
