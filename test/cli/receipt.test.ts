/** `aura receipt` on the folder of a device. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { addReceipt } from "../../cli/commands/receipt.ts";
import { runCommand } from "../../codegen/command.ts";
import { openLedger } from "../../runtime/node.ts";
import { receiptOf } from "../../runtime/receipt/receipt.ts";
import { payment } from "../runtime/receipt/scene.ts";

const cwd = mkdtempSync(join(tmpdir(), "aura-receipt-"));
let session = "";

beforeAll(async () => {
  const scene = await payment();
  const { account, state } = scene.ledger;
  session = scene.session.id;
  const { ledger, close } = openLedger(join(cwd, "own"), { roster: state.roster, device: "phone" });
  for (const id of [account, session])
    for (const { bytes } of scene.ledger.events({ session: id })) ledger.append(bytes);
  const unvoted = receiptOf({
    roster: state.roster,
    votes: [],
    events: ledger.events({ session }),
  });
  writeFileSync(join(cwd, "unvoted.json"), JSON.stringify(unvoted));
  close();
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
  expect(said).not.toContain("Valid receipt");
});

it.each([
  ["no session", ["own"], /Run aura receipt FOLDER SESSION, or pass --check or --page/],
  ["a session that is not there", ["own", "none"], /no session here begins with none/],
  ["a file that is not there", ["--check", "none.json"], /none\.json: there is no such file/],
])("exits with 2 for %s", async (_, args, says) => {
  const { code, said } = await aura(...args);
  expect(code).toBe(2);
  expect(said).toMatch(says);
});
