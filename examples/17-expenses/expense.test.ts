/** The contract and its actions in virtual time, without HTTP or a database. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { fleet } from "aura-choreography/testing";
import { director, finance, manager, provider } from "./actions.ts";
import type { Payout } from "./bank.ts";
import { expense } from "./generated/expense.protocol.ts";

/** Starts a claim with a bank whose first attempt fails. */
async function submit() {
  const attempts: Payout[] = [];
  const mails: string[] = [];
  const pay = async (payout: Payout): Promise<string> => {
    if (attempts.push(payout) === 1) throw new Error("The bank is unavailable");
    return "order-1";
  };
  const devices = fleet("app");
  const { runs } = await devices.start(expense, {
    server: "app",
    params: { claimant: "Ann", purpose: "Taxi", euros: 30 },
    participants: {
      employee: "app",
      manager: "app",
      director: "app",
      finance: "app",
      provider: "app",
    },
    actions: { manager, director, provider, finance: finance({ pay }, (text) => mails.push(text)) },
  });
  return { devices, run: runs.app, attempts, mails };
}

await test("a claim is paid under one key, across two days, a restart and a failed attempt", async () => {
  const { devices, run, attempts } = await submit();
  await devices.skip("2d");
  await devices.restart("app");
  for await (const prompt of run.prompts()) {
    if (prompt.step === "Approve | Reject") await prompt.answer("Approve");
    if (prompt.step === "Settled") await prompt.answer({ transfer: "TR-1" });
  }
  assert.deepEqual(await run.result, { isPaid: true, detail: "TR-1" });
  assert.deepEqual(attempts, [attempts[0], attempts[0]]);
});

await test("a rejection needs a reason, and pays nothing", async () => {
  const { run, attempts } = await submit();
  for await (const prompt of run.prompts()) {
    if (prompt.step === "Approve | Reject") await prompt.answer("Reject");
    if (prompt.step === "Reject") {
      await assert.rejects(prompt.answer({ reason: " " }), { code: "InvalidInput" });
      await prompt.answer({ reason: "No receipt" });
    }
  }
  assert.deepEqual(await run.result, { isPaid: false, detail: "No receipt" });
  assert.deepEqual(attempts, []);
});

await test("the manager is reminded once, and the director's decision closes the manager's prompt", async () => {
  const { devices, run, mails } = await submit();
  await devices.skip("4d");
  const asked = [];
  for await (const prompt of run.prompts()) {
    asked.push(prompt.step);
    if (prompt.step === "Grant | Deny") await prompt.answer("Deny");
    if (prompt.step === "Deny") await prompt.answer({ reason: "Too late" });
  }
  assert.deepEqual(asked, ["Approve | Reject", "Grant | Deny", "Deny"]);
  assert.deepEqual(mails, ["the claim of Ann is still waiting"]);
  assert.deepEqual(await run.result, { isPaid: false, detail: "Too late" });
});

await test("a claim expires a week after its escalation", async () => {
  const { devices, run, attempts } = await submit();
  await devices.skip("11d");
  await assert.rejects(run.result, { code: "Timeout" });
  assert.deepEqual(attempts, []);
});
