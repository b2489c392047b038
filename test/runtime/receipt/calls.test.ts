/** The steps inside a session's calls, in its receipt. */
import { readFileSync } from "node:fs";
import { beforeEach, describe, expect, it } from "vitest";
import { readRoster } from "../../../runtime/account/roster-encoding.ts";
import { fromHex } from "../../../runtime/crypto/hash.ts";
import { readEvents } from "../../../hosts/wire/ledger.ts";
import type { SignedEvent } from "../../../runtime/event/envelope.ts";
import { checkReceipt, localAgents, makeReceipt } from "../../../runtime/index.ts";
import type { Receipt } from "../../../runtime/index.ts";
import { childSession } from "../../../runtime/origin/child-session.ts";
import { receiptOf } from "../../../runtime/receipt/receipt.ts";
import { writeOpening } from "../../../runtime/session/send/write.ts";
import { sessionOn } from "../../../runtime/session/journal/opened-session.ts";
import { lodging } from "../../contracts/lodging/generated/lodging.protocol.ts";
import { write } from "../forge.ts";
import { Said } from "../scripts.ts";
import { found } from "../stage.ts";
import { lodgingActions, servedLodging } from "./lodging.ts";

const checked = (receipt: unknown): Receipt => checkReceipt(JSON.stringify(receipt));

/** A consistent receipt of only some of the signed events, as anybody can make it. */
function rebuilt({ proof }: Receipt, keeps: (event: SignedEvent) => boolean): Receipt {
  const events = readEvents(proof.events.map((hex) => fromHex(hex))).filter(keeps);
  return receiptOf({ roster: readRoster(fromHex(proof.roster)), votes: [], events });
}

/** On an account that also has a device without a role. */
async function onAccount() {
  const [guest, host, cy, di, stranger] = localAgents("guest", "host", "cy", "di", "stranger");
  const actions = lodgingActions();
  const participants = { guest: "guest", host: "host", cleaner: ["cy", "di"] };
  const run = guest.start(lodging, { participants, actions });
  const joined = [host, cy, di].map(
    async (agent) => agent.join(await agent.invitations(lodging).next(), { actions }).result,
  );
  await Promise.all([run.result, ...joined]);
  const receipt = (): Receipt => makeReceipt(guest.ledger, run.session.id);
  const completions = () => receipt().events.filter(({ step }) => step.startsWith("completed."));
  await expect.poll(completions).toHaveLength(4);
  return { guest, stranger, session: run.session, receipt };
}

describe.each([
  ["a server", () => servedLodging()],
  ["an account", async () => (await onAccount()).receipt()],
])("the receipt of a session on %s", (_, make) => {
  let receipt: Receipt;
  const sessionsOf = (path: string): readonly string[] =>
    found(receipt.calls).flatMap(({ step, session }) => (step.startsWith(path) ? session : []));

  beforeEach(async () => {
    receipt = await make();
  });

  it("has the messages of nested calls, of calls in a loop and of each member's call, in order", () => {
    const messages = receipt.events.filter(({ step }) => !/(^|\.)[a-z]/.test(step));
    const night = ["Stay.Dispute", "Stay.Appeal.Verdict"];
    const inspections = ["Inspect.Verdict", "Inspect.Verdict"];
    expect(messages.map(({ step }) => step)).toEqual([
      "Book",
      ...night,
      "More",
      ...night,
      "Leave",
      ...inspections,
      "Bill",
    ]);
    const disputes = messages.filter(({ step }) => step === "Stay.Dispute");
    expect(disputes.map(({ call = 0, says }) => [receipt.calls?.[call - 1]?.turn, says])).toEqual([
      [0, "“noisy”"],
      [1, "“noisy”"],
    ]);
    expect(receipt.events.every(({ after }, at) => after.every((each) => each <= at))).toBe(true);
  });

  it("is valid without doubts, and the same whatever the order of its proof", () => {
    expect(receipt).toMatchObject({
      version: 2,
      doubts: [],
      faults: [],
      outcome: { status: "completed" },
    });
    expect(checked(receipt)).toEqual(receipt);
    const events = readEvents(receipt.proof.events.toReversed().map((hex) => fromHex(hex)));
    const roster = readRoster(fromHex(receipt.proof.roster));
    expect(receiptOf({ roster, votes: [], events })).toEqual(receipt);
  });

  it("is invalid if a step inside a call is reworded, left out or has another signature", () => {
    const at = receipt.events.findIndex(({ step }) => step === "Stay.Dispute");
    const { events, proof } = receipt;
    const reworded = events.with(at, { ...found(events[at]), says: "“quiet”" });
    expect(() => checked({ ...receipt, events: reworded })).toThrow(/says does not match/);
    expect(() => checked({ ...receipt, events: events.toSpliced(at, 1) })).toThrow(
      /invalid receipt/,
    );
    expect(() => checked({ ...receipt, calls: undefined })).toThrow(/calls does not match/);
    const [noisy, quiet] = ["noisy", "quiet"].map((text) => Buffer.from(text).toString("hex"));
    const forged = proof.events.with(
      at,
      found(proof.events[at]).replace(found(noisy), found(quiet)),
    );
    expect(() => checked({ ...receipt, proof: { ...proof, events: forged } })).toThrow(
      /is not signed with the key/,
    );
  });

  it("has doubts if it is rebuilt without a step of a call", () => {
    const { doubts } = checked(rebuilt(receipt, ({ step }) => step !== "Dispute"));
    expect(doubts).toContainEqual(
      expect.stringMatching(/that others refer to \(in the call Stay\)/),
    );
  });

  it.each([
    ["every call", "", /lacks 2 calls of Stay that/],
    ["the nested calls", "Stay.Appeal", /lacks 1 call of Stay.Appeal that/],
    ["the members' calls", "Inspect", /lacks 2 calls of Inspect that/],
  ])("has doubts if it is rebuilt without %s", (__, path, doubt) => {
    const dropped = sessionsOf(path);
    const result = checked(rebuilt(receipt, ({ session }) => !dropped.includes(session)));
    expect(result.doubts).toContainEqual(expect.stringMatching(doubt));
    expect(checked(result)).toEqual(result);
  });
});

it("names a device that has equivocated inside a call", async () => {
  const { guest, receipt } = await onAccount();
  const stay = found(sessionOn(guest.ledger, found(receipt().calls?.[0]).session));
  write(guest.ledger, guest.device, stay, "Dispute", Said, { text: "quiet" });
  const { faults, events } = checked(receipt());
  expect(faults).toMatchObject([
    { device: "guest", what: "signed two different messages for Stay.Dispute" },
  ]);
  expect(faults[0]?.events.map((number) => events[number - 1]?.step)).toEqual([
    "Stay.Dispute",
    "Stay.Dispute",
  ]);
});

it("leaves out a call that a device without a role has made up", async () => {
  const { guest, stranger, session, receipt } = await onAccount();
  const script = { protocol: "night", digest: session.digest };
  const calling = { label: "Refund", iteration: 0, script, roles: { keeper: "host" }, params: {} };
  const madeUp = childSession(session, calling);
  writeOpening({
    session: madeUp,
    device: stranger.device,
    ledger: guest.ledger,
    time: stranger.time,
  });
  expect(guest.ledger.state.session(madeUp.id)).toBeDefined();
  expect(receipt().calls?.map(({ step }) => step)).not.toContain("Refund");
});

it("accepts a receipt of version 1, which has none of its session's calls", () => {
  const path = new URL("../../compat/fixtures/receipt-version-1.json", import.meta.url);
  const text = readFileSync(path, "utf8");
  expect(checkReceipt(text)).toEqual(JSON.parse(text));
});
