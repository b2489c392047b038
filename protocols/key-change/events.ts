/** The ledger events of a key change. */
import { event } from "../../dsl/index.ts";
import { abortPayload } from "../../runtime/schema.ts";

/** The proposer withdraws the plan, and with it every question and consent. */
export const AbortKeyChange = event("AbortKeyChange", abortPayload, "device");
