/** The fixture was made by release 0.3, and has most of the phrases that version 2 has reworded. */
import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { checkReceipt, toHex, upgradeReceipt } from "../../../runtime/index.ts";
import type { Receipt } from "../../../runtime/index.ts";
import { version1Wording } from "../../../runtime/receipt/wording.ts";
import { eventInWords, valueInWords } from "../../../runtime/receipt/words.ts";
import { eventOf } from "../ledger/fixtures.ts";
import { keysIn } from "./keys.ts";
import { encode } from "../../../runtime/value/cbor.ts";

const path = new URL("../../compat/fixtures/receipt-version-1-wording.json", import.meta.url);
const text = readFileSync(path, "utf8");
const stored = JSON.parse(text) as Receipt;
const known = { keys: keysIn(stored) };

it("verifies a receipt of version 1, and returns it unchanged", () => {
  expect(checkReceipt(text, known)).toEqual(JSON.parse(text));
});

it("displays it in the current wording, which verifies too", () => {
  const shown = upgradeReceipt(text, known);
  expect(shown.events.map(({ says }) => says)).toEqual([
    "no data",
    "opens the session",
    "starts a wait until epoch 9",
    "aborts as approver: too much",
    "no data",
    "completes as clerk",
    "note: {}",
    "has finished the steps of clerk",
  ]);
  expect(shown.faults.map(({ what }) => what)).toEqual([
    "signed two different messages for Approve, iteration 1",
    "signed two different events with the sequence number 3",
  ]);
  expect(shown.doubts).toEqual([
    `the receipt has no votes for the change "the account's keys change", so anybody could have signed as carol`,
    "bob has no role in the session, so its events do not count",
    "the receipt lacks 1 event that others refer to",
  ]);
  expect(checkReceipt(JSON.stringify(shown), known)).toEqual(shown);
});

it.each([
  ["the wording of version 1 under version 2", { ...JSON.parse(text), version: 2 }],
  ["the wording of version 2 under version 1", { ...upgradeReceipt(text, known), version: 1 }],
  ["a version 1 without its doubts", { ...JSON.parse(text), doubts: [] }],
])("refuses %s", (_, receipt) => {
  for (const check of [checkReceipt, upgradeReceipt])
    expect(() => check(JSON.stringify(receipt))).toThrow(/does not match the signed events/);
});

const later = toHex(encode({ version: 9 }));
const withProof = (proof: object): object => ({ ...stored, proof: { ...stored.proof, ...proof } });

it.each([
  ["version", { ...JSON.parse(text), version: 4 }],
  ["roster", withProof({ roster: later })],
  ["vote", withProof({ votes: [later] })],
  ["event", withProof({ events: [later] })],
])("calls a receipt with a later %s too new, and not invalid", (_, receipt) => {
  for (const check of [checkReceipt, upgradeReceipt])
    expect(() => check(JSON.stringify(receipt))).toThrow(
      expect.objectContaining({ code: "Outdated", message: expect.stringContaining("too new") }),
    );
});

it("refuses a field that a later one of the same name hides", () => {
  const twice = text.replace("{", '{ "outcome": { "status": "aborted" },');
  expect(() => checkReceipt(twice, known)).toThrow("it has a field twice");
});

it("says to pass the text of a receipt that was parsed", () => {
  for (const check of [checkReceipt, upgradeReceipt])
    expect(() => check(JSON.parse(text) as never)).toThrow(/as an object\. Pass its JSON text/);
});

it.each([
  ["first.Cancel", "RaceWon", { block: "Done" }, "records that Done won the race"],
  ["lost.Cancel.0", "RaceLost", { block: "Done" }, "records that Done lost the race"],
  ["voted.Lead.0", "SessionVoted", true, "votes to continue with Lead"],
  ["voted.Lead.1", "SessionVoted", false, "votes to continue without Lead"],
  ["continued.shop.Chat", "StreamContinued", {}, "continues in the loop's next segment"],
  [
    "computed.Bill",
    "SessionComputed",
    { hashes: { Total: "ab" } },
    "publishes hashes of the values that it computed before Bill",
  ],
  [
    "computed.shop.calls",
    "SessionComputed",
    { hashes: { Pay: "1", Ship: "2" } },
    "has completed 1 call of Pay, 2 calls of Ship",
  ],
  [
    "computed.shop.Bill",
    "SessionComputed",
    { hashes: { alice: "ab" } },
    "records its progress for the other roles",
  ],
  ["Win", "RaceWon", { block: "Done" }, "block: “Done”"],
  ["first.Cancel", "RaceWon", { block: 1 }, "block: 1"],
])("describes %s, which version 1 shows as its payload", (step, type, payload, says) => {
  const event = eventOf({ step, type, payload });
  expect(eventInWords(event)).toBe(says);
  expect(eventInWords(event, version1Wording)).toBe(valueInWords(payload, version1Wording));
});
