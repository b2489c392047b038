/** Runs the README's client. Then it leaves a sale and an account in the browser's storage, and uses both after a reload. */
import { Home, createAccount, joinAccount } from "aura-choreography";
import { ask, connect } from "aura-choreography/client";
import { verifyStatement } from "aura-choreography/protocols";
import { sale } from "./generated/sale.protocol.js";

const report = (value: unknown) =>
  fetch("/report", { method: "POST", body: JSON.stringify(value) });
const policy = { change: () => true, keyChange: () => true, sign: () => true };
const open = (folder: string) => Home.open({ folder, policy, onError: console.error });
const buy = () =>
  connect(sale, {
    url: "ws://127.0.0.1:8080",
    role: "customer",
    credential: "token-of-ann",
    folder: "sales",
    params: { item: "tea" },
    actions: { customer: { Pay: ask } },
  });

async function begin() {
  console.log = report;
  await import("./client.js");
  await createAccount({ folder: "laptop" }, "laptop", location.hash.slice(1));
  const laptop = await open("laptop");
  await joinAccount({ folder: "phone" }, "phone", (await laptop.invite()).code);
  const phone = await open("phone");
  await laptop.makeKey("sig", { members: ["laptop", "phone"], threshold: 2 });
  await Promise.all([laptop.close(), phone.close()]);
  for await (const { context } of buy().prompts()) {
    sessionStorage.payment = context.idempotencyKey;
    location.reload();
  }
}

async function resume() {
  const run = buy();
  for await (const { context, answer } of run.prompts()) {
    await report({ isResumed: context.idempotencyKey === sessionStorage.payment });
    await answer({ card: "4242" });
  }
  await report(await run.result);
  const [laptop] = await Promise.all([open("laptop"), open("phone")]);
  const now = Math.floor(Date.now() / 1000);
  const signed = await laptop.sign({
    purpose: "login",
    message: Uint8Array.of(1),
    until: "1m",
  });
  await report({
    valid: verifyStatement(signed.statement, signed.signature, signed.publicKey, now),
  });
  await report("end");
}

(sessionStorage.payment ? resume() : begin()).catch((error) =>
  report(String(error)).then(() => report("end")),
);
