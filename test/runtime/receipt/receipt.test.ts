/** Receipts of sessions, honest and not, and of those that somebody has changed. */
import fc from "fast-check";
import { beforeAll, describe, expect, it } from "vitest";
import { AnswerRequest } from "../../fixtures/protocols/approvals/events.ts";
import { constitutionOf, plainConstitution } from "../../../runtime/account/constitution.ts";
import { receiptOf } from "../../../runtime/receipt/receipt.ts";
import { keysIn } from "./keys.ts";
import { MemoryLedger, checkReceipt, makeReceipt } from "../../../runtime/index.ts";
import type { Constitution, Receipt } from "../../../runtime/index.ts";
import { teamOf } from "../../hosts/device/team.ts";
import { leaksOf } from "../../protocols/leaks.ts";
import { seedOfRun } from "../../seed.ts";
import { write } from "../forge.ts";
import { found, makeDevice } from "../stage.ts";
import { payment } from "./scene.ts";
import type { Payment } from "./scene.ts";

const seed = seedOfRun();
let scene: Payment;
let honest: Receipt;
let cheated: Receipt;

beforeAll(async () => {
  scene = await payment();
  const { ledger, session, device } = scene;
  honest = makeReceipt(ledger, session.id);
  write(ledger, device("tablet"), session, "Approve", AnswerRequest, { yes: false });
  cheated = makeReceipt(ledger, session.id);
});

const asText = (receipt: unknown) => JSON.stringify(receipt);
const refusalOf = (receipt: unknown): string => {
  try {
    checkReceipt(asText(receipt));
    return "";
  } catch (error) {
    return error instanceof Error ? error.message : "no error";
  }
};

describe("the receipt of a payment", () => {
  it("says who agreed to what, and in which order", () => {
    const said = honest.events.map(({ author, step, says }) => `${author} ${step}: ${says}`);
    expect(said.slice(0, 3)).toEqual([
      "laptop computed.session-key: stores the session's key, encrypted",
      "laptop opened: opens the session",
      "laptop Request: to: “the baker”, cents: 1250",
    ]);
    expect(said.slice(3, 5).toSorted()).toEqual([
      "phone Approve: yes: true",
      "tablet Approve: yes: true",
    ]);
    expect(said).toContain("laptop Release: approvedBy: [“phone”, “tablet”]");
    expect(honest.outcome).toEqual({ status: "completed", by: ["laptop"] });
    expect(honest.faults).toEqual([]);
    expect(honest.doubts).toEqual([]);
    for (const [at, { after, missing }] of honest.events.entries()) {
      expect(after.every((number) => number <= at)).toBe(true);
      expect(missing).toBe(0);
    }
  });

  it("leads from the account's id to the keys of all who take part", () => {
    expect(honest.history).toEqual([
      { height: 0, says: "the account begins with laptop, phone, tablet", votedBy: [] },
      { height: 1, says: "watch joins", votedBy: ["laptop", "phone", "tablet"] },
    ]);
    expect(honest.members.map(({ id }) => id)).toEqual(["laptop", "phone", "tablet", "watch"]);
  });

  it("names a device that has said two things, with both", () => {
    const [fault] = cheated.faults;
    expect(fault).toMatchObject({
      device: "tablet",
      what: "signed two different messages for Approve",
      saidBy: [],
    });
    const shown = fault?.events.map((number) => cheated.events[number - 1]);
    expect(shown?.map((event) => event?.says).toSorted()).toEqual(["yes: false", "yes: true"]);
  });

  it("is the same again for whoever checks it", () => {
    for (const receipt of [honest, cheated]) expect(checkReceipt(asText(receipt))).toEqual(receipt);
  });
});

it("each session of an account has one, without a secret; one that was called names its caller", async () => {
  const names = ["laptop", "phone"];
  const secrets: Record<string, Uint8Array> = {};
  const saved = (secret: Uint8Array): void => {
    secrets[`the one saved at ${Object.keys(secrets).length}`] = secret;
  };
  const { members, until } = await teamOf(names, () => ({}), { saved });
  const { account, ledger } = found(members[0]);
  await until(account.makeKey("dkd", { members: names, threshold: 2 }));
  await until(account.reshare("dkd", { members: names }, names));
  await until(account.derive({ application: "mail", context: "ada@example.org" }, names));
  const receipts = ledger.state.sessions().map(({ id }) => makeReceipt(ledger, id));
  expect(Object.keys(secrets).length).toBeGreaterThan(10);
  expect(leaksOf(receipts, secrets)).toEqual([]);
  expect(asText(receipts)).not.toContain("ada@example.org");
  for (const receipt of receipts) {
    const doubts = receipt.calledBy === undefined ? [] : [expect.stringContaining("only a call")];
    expect(checkReceipt(asText(receipt))).toEqual({ ...receipt, doubts });
  }
  const caller = found(receipts.find(({ protocol }) => protocol === "protected-resharing"));
  const called = receipts.filter(({ calledBy }) => calledBy === caller.session);
  expect(called.map(({ protocol }) => protocol).toSorted()).toEqual([
    "give-lock",
    "resharing",
    "take-lock",
  ]);
});

describe("a receipt that was changed", () => {
  it("does not hold, whichever field it was", () => {
    const places = leavesOf(cheated).filter(([field]) => field !== "version");
    expect(places.length).toBeGreaterThan(100);
    for (const place of places) {
      expect(refusalOf(changed(cheated, place, other)), place.join(".")).toMatch(/invalid receipt/);
      expect(refusalOf(changed(cheated, place)), place.join(".")).toMatch(/invalid receipt/);
    }
    for (const version of [undefined, 0, 1])
      expect(refusalOf({ ...cheated, version })).toMatch(/invalid receipt/);
    expect(refusalOf({ ...honest, version: 4 })).toMatch(/newer version/);
    expect(refusalOf({ ...honest, note: "paid" })).toMatch(/the field note does not match/);
  });

  it("does not hold, whichever digit of what was signed it was", () => {
    const signed = leavesOf(cheated).filter(([part]) => part === "proof");
    fc.assert(
      fc.property(
        fc.constantFrom(...signed),
        fc.nat(),
        fc.integer({ min: 1, max: 15 }),
        (...drawn) => {
          const [place, at, by] = drawn;
          const flipped = (value: unknown) => flip(String(value), at, by);
          expect(refusalOf(changed(cheated, place, flipped))).toMatch(/invalid receipt/);
        },
      ),
      { seed, numRuns: 300 },
    );
  });

  it("is told by the first thing that does not hold", () => {
    const says = changed(honest, ["events", "1", "says"], () => "to: “the butcher”");
    expect(refusalOf(says)).toMatch(/the field events 2 says does not match the signed events/);
    const event = changed(honest, ["proof", "events", "1"], (hex) => flip(String(hex), -100, 1));
    expect(refusalOf(event)).toMatch(/event \d+, of laptop, is not signed with the key of laptop/);
    const votes = { ...honest.proof, votes: honest.proof.votes.slice(1) };
    expect(refusalOf({ ...honest, proof: votes })).toMatch(/cannot authorize membership change 1/);
    expect(refusalOf("not a receipt")).toMatch(/the file is not a receipt of a supported version/);
  });

  it("says so where an event was left out that others had seen", () => {
    const { ledger, session } = scene;
    const part = new MemoryLedger(ledger.state.roster);
    part.sessionKeys.enter(session);
    const events = [ledger.account, session.id].flatMap((id) => ledger.events({ session: id }));
    for (const { bytes, step } of events) if (step !== "Request") part.append(bytes);
    const receipt = checkReceipt(asText(makeReceipt(part, session.id)));
    const without = receipt.events.filter(({ missing }) => missing > 0).map(({ step }) => step);
    expect(without).toContain("Approve");
    expect(receipt.doubts).toEqual([expect.stringContaining("that others refer to")]);
  });

  it("cannot have another key for a device, and says where nobody voted for a new one", () => {
    const { ledger, session } = scene;
    const { roster } = ledger.state;
    const events = ledger.events({ session: session.id });
    const first = found(ledger.state.past(roster.account));
    const thief = makeDevice("phone").signing.publicKey;
    const stolen = first.members.map((one) =>
      one.id === "phone" ? { ...one, signingKey: thief } : one,
    );
    const under = (change: Partial<Constitution>) => {
      const constitution = constitutionOf({ ...plainConstitution(roster.constitution), ...change });
      return receiptOf({
        roster: { ...roster, constitution, earlier: [first] },
        votes: [],
        events,
      });
    };
    expect(() => under({ members: stolen })).toThrow(/phone has another signing key in it/);
    // Nor where it is said that there was much between the two.
    const later = { height: 9, previous: "00".repeat(32) };
    expect(() => under({ ...later, members: stolen })).toThrow(
      /phone has a changed or missing signing key/,
    );
    expect(under(later).doubts).toHaveLength(1);
    const byHand = under({});
    expect(byHand.doubts).toEqual([
      expect.stringMatching(/^the receipt has no votes for the change "watch joins"/),
    ]);
    expect(checkReceipt(asText(byHand), { keys: keysIn(byHand) })).toEqual(byHand);
  });
});

type Place = readonly string[];

function leavesOf(value: unknown, place: Place = []): readonly Place[] {
  if (typeof value !== "object" || value === null) return [place];
  return Object.entries(value).flatMap(([key, each]) => leavesOf(each, [...place, key]));
}

/** A copy with another value in one place; with none there, where none is given. */
function changed(value: unknown, [key, ...rest]: Place, to?: (old: unknown) => unknown): unknown {
  if (key === undefined) return to?.(value);
  const entries = Object.entries(value ?? {}).flatMap(([name, each]: [string, unknown]) => {
    if (name !== key) return [[name, each] as const];
    const next = changed(each, rest, to);
    return next === undefined ? [] : [[name, next] as const];
  });
  return Array.isArray(value) ? entries.map(([, each]) => each) : Object.fromEntries(entries);
}

function other(value: unknown): unknown {
  return typeof value === "number" ? value + 1 : `${String(value)}0`;
}

/** One hexadecimal digit is another. */
function flip(digits: string, at: number, by: number): string {
  const index = (at + digits.length) % digits.length;
  const digit = (Number.parseInt(digits.charAt(index), 16) ^ by).toString(16);
  return digits.slice(0, index) + digit + digits.slice(index + 1);
}
