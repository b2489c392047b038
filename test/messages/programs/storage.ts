/** Side effects that a crash would forget, or that nothing could report. */
import { ask, connect } from "../../../hosts/client/index.ts";
import { serve } from "../../../hosts/server/index.ts";
import { expense } from "../../contracts/office/generated/expense.protocol.ts";

const params = { cents: 30 };
const actions = { finance: { Payout: ask, Done: ask } };

serve(expense, { role: "finance", actions }); // mistake
serve(expense, { role: "finance", actions, store: false }); // mistake
connect(expense, { url: "", role: "finance", params, actions }); // mistake
