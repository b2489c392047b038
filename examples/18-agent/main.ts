/** Ann interrupts the first answer, and lets the second finish. */
import { accepted, ask } from "aura-choreography";
import { fleet } from "aura-choreography/testing";
import { agent } from "./generated/agent.protocol.ts";
import { model } from "./model.ts";

const questions = ["Tell me a story.", "What is two plus two?"];
const shown: string[] = [];

const devices = fleet("ann", "server");
const { runs } = await devices.start(agent, {
  participants: { user: "ann", model: "server" },
  server: "server",
  actionTimeout: 0,
  actions: {
    model: model(console.log),
    user: {
      Prompt: ask,
      Stop: ask,
      // A check sees each token as it arrives.
      Token: { accept: (token) => (shown.push(token), accepted) },
    },
  },
});

for await (const prompt of runs.ann.prompts()) {
  if (prompt.step === "Stop") {
    console.log("Ann presses Stop.");
    await prompt.answer();
  }
  if (prompt.step !== "Prompt") continue;
  const question = questions.shift();
  if (question === undefined) break;
  console.log(`Ann: ${question}`);
  await prompt.answer(question);
  // An answer that is done by then has closed the prompt for Stop.
  await devices.skip("5s");
  console.log(`Model: ${shown.splice(0).join(" ")}`);
}
runs.ann.cancel();
await runs.ann.result.catch(() => console.log("Ann closes the chat."));
