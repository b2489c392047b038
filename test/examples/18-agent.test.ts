/** The agent lesson's model, served to a client, against its mock provider over real HTTP. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, it, onTestFinished } from "vitest";
import { agent } from "../../examples/18-agent/generated/agent.protocol.ts";
import { modelAt } from "../../examples/18-agent/model.ts";
import { startProvider } from "../../examples/18-agent/provider.ts";
import { ask, connect } from "../../hosts/client/index.ts";
import { serve } from "../../hosts/server/index.ts";

const CLOSED = ["The provider sees its request closed."];
const PATIENT = { timeout: 20_000 };
const STORY = ["Once", "upon", "a", "time"];

async function chat() {
  const log: string[] = [];
  const provider = await startProvider((line) => log.push(line));
  onTestFinished(provider.close);
  const { actions, observe } = modelAt(provider.url);
  const server = createServer();
  await once(server.listen(0, "127.0.0.1"), "listening");
  const service = serve(agent, {
    server,
    role: "model",
    actions: { model: actions },
    authenticate: () => "ann",
    observe,
  });
  const url = `ws://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const run = connect(agent, { url, role: "user", actions: { user: { Prompt: ask, Stop: ask } } });
  onTestFinished(async () => {
    await run.close();
    await service.close();
    server.close();
  });
  const tokens: unknown[] = [];
  void (async () => {
    for await (const { step, value } of run.history())
      if (step !== "Prompt") tokens.push(step === "Token" ? value : step);
  })();
  const answer = async (step: "Prompt" | "Stop", text = ""): Promise<void> => {
    for await (const prompt of run.prompts()) if (prompt.step === step) return prompt.answer(text);
  };
  return { run, answer, tokens, log };
}

it("streams a whole answer from one request", async () => {
  const { answer, tokens, log } = await chat();
  await answer("Prompt", "Two plus two?");
  await expect.poll(() => tokens, PATIENT).toEqual(["It", "is", "four", "Done"]);
  expect(log).toEqual([]);
});

it("closes the request when the user interrupts, and answers the next prompt", async () => {
  const { answer, tokens, log } = await chat();
  await answer("Prompt", "A story?");
  await expect.poll(() => tokens, PATIENT).toEqual(STORY);
  expect(log).toEqual([]);
  await answer("Stop");
  await expect.poll(() => log, PATIENT).toEqual(CLOSED);
  await answer("Prompt", "Two plus two?");
  await expect.poll(() => tokens, PATIENT).toEqual([...STORY, "Stop", "It", "is", "four", "Done"]);
});

it("closes the request when the session ends", async () => {
  const { run, answer, tokens, log } = await chat();
  await answer("Prompt", "A story?");
  await expect.poll(() => tokens, PATIENT).toEqual(STORY);
  run.cancel();
  await expect.poll(() => log, PATIENT).toEqual(CLOSED);
});
