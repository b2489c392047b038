/** `fleet.start` has a run for each participant, with typed prompts and results. */
import { expectError, expectType } from "tsd";
import { ask } from "../../runtime/index.ts";
import { fleet } from "../../runtime/simulator/testing.ts";
import { claim } from "../runtime/outcomes/generated/claim.protocol.ts";

const devices = fleet("ann", "app");
const actions = {
  clerk: { Claim: ask, Proof: ask },
  boss: { "Query | Approve": ask },
  bank: { Hold: () => "h", Done: () => "paid" },
};

export async function test(): Promise<void> {
  const { runs } = await devices.start(claim, {
    participants: { clerk: "ann", boss: "app", bank: "app" },
    actions,
    save: (result) => expectType<string>(result),
  });
  expectType<string>(await runs.ann.result);
  expectError(runs.eve);
  for await (const prompt of runs.ann.prompts())
    if (prompt.step === "Claim") expectError(prompt.answer(1));
}

expectError(devices.start(claim, { participants: { clerk: "ann", boss: "app" }, actions }));
expectError(devices.start(claim, { participants: { clerk: "ann", boss: "app", bank: "app" } }));
expectError(devices.skip("soon"));
