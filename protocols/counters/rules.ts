/** What is voted on when a device counts on. */
import type { AccountPayload } from "../../runtime/account/events.ts";
import type { Ledger } from "../../runtime/ledger/ledger.ts";
import { rowAt } from "../ballot/places.ts";
import type { Row } from "../ballot/places.ts";
import { valuesOf } from "./actions/everyone.ts";
import type { Proposed } from "./context.ts";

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

/** What the device in this session asks the account for. */
export function countOf(context: Proposed): Count {
  const { params, session } = context;
  const { first, size, device, expires } = valuesOf(context);
  const about = { relationship: params.relationship, session, device };
  return expires === undefined
    ? { type: "IncrementCounter", payload: { ...about, previous: first - 1 } }
    : { type: "ReserveCounterRange", payload: { ...about, start: first, size, expires } };
}
