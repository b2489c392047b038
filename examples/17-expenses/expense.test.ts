/** Tests the contract and its actions in virtual time, and a late webhook against a real store. */
import assert from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { fleet } from "aura-choreography/testing";
import { director, finance, manager, provider } from "./actions.ts";
import type { Payout } from "./bank.ts";
import { serveClaims } from "./claims.ts";
import { expense } from "./generated/expense.protocol.ts";
import { webhook } from "./webhook.ts";

const params = { claimant: "Ann", purpose: "Taxi", euros: 30 };

/** Starts a claim with a bank whose first attempt fails. */
async function submit() {
  const attempts: Payout[] = [];
  const mails: string[] = [];
  const bank = {
    isDown: false,
    pay: async (payout: Payout): Promise<string> => {
      if (attempts.push(payout) === 1 || bank.isDown) throw new Error("The bank is unavailable");
      return "order-1";
    },
    recall: () => assert.fail("Nothing is to be recalled"),
  };
  const devices = fleet("app");
  const { runs } = await devices.start(expense, {
    server: "app",
    params,
    participants: {
      employee: "app",
      manager: "app",
      director: "app",
      finance: "app",
      provider: "app",
    },
    actions: {
      manager,
      director,
      provider: provider(bank),
      finance: finance(bank, (text) => mails.push(text)),
    },
  });
  return { devices, run: runs.app, bank, attempts, mails };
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

await test("a payout that keeps failing stalls its claim, until the bank is mended and an operator retries", async () => {
  const { devices, run, bank, attempts } = await submit();
  bank.isDown = true;
  for await (const prompt of run.prompts()) {
    if (prompt.step === "Settled") await prompt.answer({ transfer: "TR-1" });
    if (prompt.step !== "Approve | Reject") continue;
    await prompt.answer("Approve");
    await devices.skip("30d");
    assert.deepEqual(run.stalled, {
      step: "Payout",
      attempts: 8,
      cause: "The bank is unavailable",
    });
    bank.isDown = false;
    assert.equal(await run.retry(), true);
  }
  assert.deepEqual(await run.result, { isPaid: true, detail: "TR-1" });
  assert.equal(new Set(attempts.map(({ idempotencyKey }) => idempotencyKey)).size, 1);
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

await test("a transfer that is confirmed after its claim's end is recalled once", async (t) => {
  const store = mkdtempSync(join(tmpdir(), "expenses-"));
  const recalled: string[] = [];
  const bank = new EventEmitter();
  const ordered = once(bank, "pay");
  const recalling = once(bank, "recall");
  const claims = serveClaims(store, {
    pay: async () => {
      bank.emit("pay");
      return "order-1";
    },
    recall: async (transfer) => {
      recalled.push(transfer);
      bank.emit("recall");
    },
  });
  t.after(() => claims.close().then(() => rmSync(store, { recursive: true })));
  await claims.start({ id: "taxi", params, users: { manager: "Mia" } });
  await claims.answer("taxi", "Approve | Reject", "Approve", { user: "Mia" });
  await ordered;
  await claims.cancel("taxi");

  const body = JSON.stringify({ id: "event-1", reference: "taxi", data: { transfer: "TR-1" } });
  const request = { method: "POST", headers: { Authorization: "Bearer token" }, body };
  const route = webhook(claims, "token");
  assert.equal((await route.request("/", request)).status, 200);
  await recalling;
  assert.equal((await route.request("/", request)).status, 200);
  await claims.close();
  assert.deepEqual(recalled, ["TR-1"]);
});
