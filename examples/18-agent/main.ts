/** Ann interrupts the first answer, and lets the second finish. */
import { ask, fleet } from "aura-choreography/testing";
import { agent } from "./generated/agent.protocol.ts";
import { modelAt } from "./model.ts";
import { startProvider } from "./provider.ts";

const provider = await startProvider(console.log);
const model = modelAt(provider.url);

const { runs } = await fleet("ann", "server").start(agent, {
  participants: { user: "ann", model: "server" },
  server: "server",
  actionTimeout: 0,
  actions: { model: model.actions, user: { Prompt: ask, Stop: ask } },
});

let pressStop: (() => Promise<void>) | undefined;

async function runModel(): Promise<void> {
  for await (const notice of runs.server.events()) model.observe(notice);
}

async function type(questions: string[]): Promise<void> {
  for await (const prompt of runs.ann.prompts()) {
    if (prompt.step === "Stop") pressStop = () => prompt.answer();
    if (prompt.step !== "Prompt") continue;
    await provider.idle();
    const question = questions.shift();
    if (question === undefined) runs.ann.cancel();
    else await prompt.answer(question);
  }
}

/** The history begins with the first message, so a page that reloads shows the same text again. */
async function show(): Promise<void> {
  const words: string[] = [];
  for await (const entry of runs.ann.history()) {
    if (entry.step === "Prompt") console.log(`Ann: ${entry.value}`);
    if (entry.step === "Token") words.push(entry.value);
    const isBored = words.length === 4;
    if (entry.step === "Done" || isBored) console.log(`Model: ${words.splice(0).join(" ")}`);
    if (!isBored) continue;
    console.log("Ann presses Stop.");
    await pressStop?.();
  }
}

await Promise.all([runModel(), type(["Tell me a story.", "What is two plus two?"]), show()]);
await runs.ann.result.catch(() => console.log("Ann closes the chat."));
provider.close();
