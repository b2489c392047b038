/** The ledger events of a key change. */
import { event } from "../../dsl/index.ts";
import { abortPayload } from "../../runtime/schema.ts";

/** The proposer withdraws the plan, which cancels all open prompts and all consent to it. */
export const AbortKeyChange = event("AbortKeyChange", abortPayload, "device");
