/** The fixture was made by release 0.3, and has every phrase that version 2 has reworded. */
import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { checkReceipt, upgradeReceipt } from "../../../runtime/index.ts";

const path = new URL("../../compat/fixtures/receipt-version-1-wording.json", import.meta.url);
const text = readFileSync(path, "utf8");

it("verifies a receipt of version 1, and returns it unchanged", () => {
  expect(checkReceipt(text)).toEqual(JSON.parse(text));
});

it("displays it in the current wording, which verifies too", () => {
  const shown = upgradeReceipt(text);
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
  expect(checkReceipt(JSON.stringify(shown))).toEqual(shown);
});

it.each([
  ["the wording of version 1 under version 2", { ...JSON.parse(text), version: 2 }],
  ["the wording of version 2 under version 1", { ...upgradeReceipt(text), version: 1 }],
  ["a version 1 without its doubts", { ...JSON.parse(text), doubts: [] }],
])("refuses %s", (_, receipt) => {
  for (const check of [checkReceipt, upgradeReceipt])
    expect(() => check(JSON.stringify(receipt))).toThrow(/does not match the signed events/);
});
