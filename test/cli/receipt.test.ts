/** `aura receipt` on the folder of a device. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { addReceipt } from "../../cli/commands/receipt.ts";
import { runCommand } from "../../codegen/command.ts";
import { makeReceipt } from "../../runtime/index.ts";
import { openLedger } from "../../runtime/node.ts";
import { historyOf } from "../../runtime/receipt/history.ts";
import { receiptOf } from "../../runtime/receipt/receipt.ts";
import { payment, storeDataKeys } from "../runtime/receipt/scene.ts";
import type { Payment } from "../runtime/receipt/scene.ts";
import { keysIn } from "../runtime/receipt/keys.ts";

const cwd = mkdtempSync(join(tmpdir(), "aura-receipt-"));
let session = "";
let scene: Payment;

beforeAll(async () => {
  scene = await payment();
  const { account, state } = scene.ledger;
  session = scene.session.id;
  const { ledger, close } = openLedger(join(cwd, "own"), { roster: state.roster, device: "phone" });
  for (const id of [account, session])
    for (const { bytes } of scene.ledger.events({ session: id })) ledger.append(bytes);
  const unvoted = receiptOf({
    roster: state.roster,
    votes: [],
    events: scene.ledger.events({ session }),
  });
  writeFileSync(join(cwd, "unvoted.json"), JSON.stringify(unvoted));
  close();
  await storeDataKeys(scene, join(cwd, "keys"));
});
afterAll(() => rmSync(cwd, { recursive: true }));

async function aura(...args: readonly string[]) {
  const said: string[] = [];
  const say = (line: string): void => void said.push(line);
  const code = await runCommand(["receipt", ...args], [addReceipt], { cwd, out: say, error: say });
  return { code, said: said.join("\n") };
}

it("writes a receipt of a session, and checks it without the ledger", async () => {
  const written = await aura("own", session.slice(0, 8), "--out", "paid.json");
  expect(written).toMatchObject({ code: 0 });
  expect(written.said).toContain("with clerk laptop; approver phone, tablet, watch");
  const checked = await aura("--check", "paid.json");
  expect(checked.code).toBe(0);
  expect(checked.said).toContain(`approvals, session ${session}`);
  expect(checked.said).toContain("Valid receipt");
});

it("exits with 1 for a receipt that somebody has changed", async () => {
  const text = readFileSync(join(cwd, "paid.json"), "utf8");
  writeFileSync(join(cwd, "forged.json"), text.replaceAll("cents: 1250", "cents: 12500"));
  const { code, said } = await aura("--check", "forged.json");
  expect(code).toBe(1);
  expect(said).toContain("the field params does not match the signed events");
});

it("exits with 1 for a receipt with a device that anybody could have made up", async () => {
  const { code, said } = await aura("--check", "unvoted.json");
  expect(code).toBe(1);
  expect(said).toMatch(
    /but the receipt has no votes for the change "watch joins", so anybody could/,
  );
  expect(said).not.toContain("whoever");
  expect(said).toContain("Unverified signer: confirm that watch has the key");
  expect(said).not.toContain("Valid");
});

it("accepts that receipt with the device's key, and with no other", async () => {
  const own = makeReceipt(scene.ledger, session);
  const checked = await aura(
    "--check",
    "unvoted.json",
    "--signer",
    `watch=${keysIn(own)["watch"]}`,
  );
  expect(checked.code).toBe(0);
  expect(checked.said).toContain("unvoted.json: Valid, with warnings.");
  const other = await aura("--check", "unvoted.json", "--signer", `watch=${"0".repeat(64)}`);
  expect(other).toEqual({ code: 1, said: expect.stringContaining("its key for watch differs") });
  const absent = await aura("--check", "paid.json", "--signer", `Watch=${"0".repeat(64)}`);
  expect(absent).toEqual({
    code: 1,
    said: expect.stringContaining("the passed keys confirm nothing"),
  });
});

it("gives a verdict for each file, and exits with the highest code", async () => {
  writeFileSync(join(cwd, "new\u001B.json"), JSON.stringify({ version: 4 }));
  writeFileSync(join(cwd, "other.json"), JSON.stringify({ name: "x" }));
  const { code, said } = await aura(
    "--check",
    "none.json",
    "other.json",
    "forged.json",
    "new\u001B.json",
    "paid.json",
  );
  expect(code).toBe(2);
  expect(said.split("\n").filter((line) => line.includes(".json: "))).toEqual([
    expect.stringMatching(/^none\.json: there is no such file/),
    expect.stringMatching(/^other\.json: .*invalid receipt/),
    expect.stringMatching(/^forged\.json: .*invalid receipt/),
    expect.stringMatching(/^new\uFFFD\.json: (?!.*invalid).*too new/),
    expect.stringMatching(/^paid\.json: Valid receipt\./),
  ]);
});

it("says in its verdict that a session has not ended", async () => {
  const { roster } = scene.ledger.state;
  const { votes } = historyOf(scene.ledger, ["watch"]);
  const events = scene.ledger.events({ session }).slice(0, 2);
  writeFileSync(join(cwd, "open.json"), JSON.stringify(receiptOf({ roster, votes, events })));
  expect((await aura("--check", "open.json")).said).toContain("receipt of an unfinished session.");
});

it.each([
  ["no session", ["own"], /Run aura receipt FOLDER SESSION, or pass --check or --page/],
  ["a session that is not there", ["own", "none"], /no session here begins with none/],
  ["a file that --check would skip", ["a.json", "--check", "paid.json"], /would not check a\.json/],
  ["--check beside --page", ["--check", "paid.json", "--page", "p.html"], /cannot be used with/],
  ["a signer without a key", ["--check", "paid.json", "--signer", "watch"], /64 hex digits/],
  ["a file that is not there", ["--check", "none.json"], /none\.json: there is no such file/],
])("exits with 2 for %s", async (_, args, says) => {
  const { code, said } = await aura(...args);
  expect(code).toBe(2);
  expect(said).toMatch(says);
});
