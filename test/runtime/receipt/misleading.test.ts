/** Receipts whose signatures are all good, made to mislead whoever reads them. */
import { describe, expect, it } from "vitest";
import { constitutionOf, plainConstitution } from "../../../runtime/account/constitution.ts";
import { SessionOpened, openedStep } from "../../../runtime/event/record.ts";
import { openSession } from "../../../runtime/origin/new-session.ts";
import {
  accountRoster,
  checkReceipt,
  publicSide,
  toHex,
  upgradeReceipt,
} from "../../../runtime/index.ts";
import type { AccountRoster, SignedEvent } from "../../../runtime/index.ts";
import { receiptOf } from "../../../runtime/receipt/receipt.ts";
import { valueInWords } from "../../../runtime/receipt/words.ts";
import { forge } from "../forge.ts";
import { makeDevice, stageOf } from "../stage.ts";

const { roster } = stageOf(2);

/** The record that opens a session of one clerk, and how a device approves in it. */
function sessionOf(clerk: string) {
  const session = openSession({
    roster: { ...stageOf(3).roster, account: roster.account },
    params: {},
    script: { protocol: "payment", digest: "00" },
    participants: { clerk },
    nonce: new Uint8Array(16),
  });
  const opened = forge(makeDevice(clerk), session, openedStep, SessionOpened, session.origin);
  const approval = (id: string) =>
    forge(makeDevice(id), session, "Approve", { name: "Answer" }, { yes: true }, { nonce: 1 });
  return { session, opened, approval };
}

const checked = (events: readonly SignedEvent[], under: AccountRoster = roster) =>
  checkReceipt(JSON.stringify(receiptOf({ roster: under, votes: [], events })));

it("an event that is there twice is no proof that its author has cheated", () => {
  const { opened, approval } = sessionOf("alice");
  const twice = [opened, approval("alice"), approval("alice")];
  expect(() => checked(twice).faults).toThrow(/it contains a duplicate event/);
});

describe("a device that no vote has admitted", () => {
  const carol = publicSide(makeDevice("carol"));
  const constitution = constitutionOf({
    ...plainConstitution(roster.constitution),
    height: 2,
    previous: "00".repeat(32),
    former: [{ ...carol, last: [] }],
  });
  const { opened, approval } = sessionOf("carol");
  const forged = { ...roster, constitution, earlier: [roster.constitution] };
  const text = JSON.stringify(
    receiptOf({ roster: forged, votes: [], events: [opened, approval("carol")] }),
  );
  const key = toHex(carol.signingKey);

  it.each([checkReceipt, upgradeReceipt])("fails %o, until its key is passed", (check) => {
    const advice = expect.stringContaining('pass { keys: { "carol": KEY } }');
    for (const keys of [{}, { dave: key }])
      expect(() => check(text, { keys })).toThrow(
        expect.objectContaining({ code: "NotAdmitted", message: advice }),
      );
    expect(() => check(text)).toThrow(/does not prove the key of carol/);
    const { doubts, unproved } = check(text, { keys: { carol: key } });
    expect(doubts.join()).toMatch(/anybody could have signed as carol/);
    expect(unproved).toEqual(["carol"]);
  });

  it("fails with another key than the one that the reader knows", () => {
    const keys = { carol: "00".repeat(32) };
    expect(() => checkReceipt(text, { keys })).toThrow(/its key for carol differs/);
  });

  it("does not matter to a session without it", () => {
    expect(checked([sessionOf("alice").opened], forged).unproved).toEqual([]);
  });
});

it("a proved device with another key than the reader knows makes the receipt invalid", () => {
  const text = JSON.stringify(checked([sessionOf("alice").opened]));
  const keys = { alice: "00".repeat(32) };
  expect(() => checkReceipt(text, { keys })).toThrow(/its key for alice differs/);
});

it("a participant cannot complete in the name of another role", () => {
  const { opened, session } = sessionOf("alice");
  const type = { name: "SessionCompleted" };
  const end = forge(makeDevice("alice"), session, "completed.bank", type, {}, { nonce: 1 });
  expect(checked([opened, end]).doubts).toEqual([
    "alice does not play 'bank', so its records for that role do not count",
  ]);
});

it("a roster cannot claim the id of another account", () => {
  const { opened, approval } = sessionOf("alice");
  const own = accountRoster([publicSide(makeDevice("alice")), publicSide(makeDevice("carol"))]);
  expect(() => checked([opened, approval("alice")], { ...own, account: roster.account })).toThrow(
    /invalid receipt/,
  );
});

it("the approval of a device that was not asked does not pass for one", () => {
  const { opened, approval } = sessionOf("alice");
  expect(checked([opened, approval("bob")]).doubts).toEqual([
    "bob has no role in the session, so its events do not count",
  ]);
});

it("no text, and no name of a field, reads as other fields", () => {
  const honest = valueInWords({ to: "the baker", cents: 1, note: "" });
  expect(valueInWords({ to: "the baker”, cents: 1, note: “" })).not.toBe(honest);
  expect(valueInWords({ to: "the baker", "cents: 1, note": "" })).not.toBe(honest);
});

it("a participant outside the account gets no key, and its events are rejected", () => {
  const session = openSession({
    roster: { ...stageOf(3).roster, account: roster.account },
    params: {},
    script: { protocol: "payment", digest: "00" },
    participants: { clerk: "alice", approver: "carol" },
    nonce: new Uint8Array(16),
  });
  const opened = forge(makeDevice("alice"), session, openedStep, SessionOpened, session.origin);
  expect(checked([opened])).toMatchObject({
    members: [{ id: "alice" }],
    doubts: ["carol has a role in the session, but is not shown to belong to the account"],
  });
  const approval = forge(makeDevice("carol"), session, "Approve", { name: "Answer" }, {});
  expect(() => checked([opened, approval])).toThrow(/has an author outside the account/);
});
