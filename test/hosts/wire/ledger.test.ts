/** Which events a private ledger takes from the other parties. */
import { describe, expect, it } from "vitest";
import { PartyLedger, firstBatch, readEvents } from "../../../hosts/wire/ledger.ts";
import { inSeconds, secondAfter } from "../../../hosts/wire/seconds.ts";
import { SessionOpened, openedStep } from "../../../runtime/event/record.ts";
import { DeviceAgent, MemoryLedger, virtualClock } from "../../../runtime/index.ts";
import type { Device, Participants, Session } from "../../../runtime/index.ts";
import { childSession } from "../../../runtime/origin/child-session.ts";
import { rosterOf } from "../../../runtime/session/parties/roster.ts";
import { forge } from "../../runtime/forge.ts";
import { Said, scriptOf, sessionOf } from "../../runtime/scripts.ts";
import { makeDevice } from "../../runtime/stage.ts";

const [alice, bob, carol] = [makeDevice("alice"), makeDevice("bob"), makeDevice("carol")];
const parties = [alice, bob, carol].map(({ id, signing }) => ({ id, key: signing.publicKey }));
const roster = rosterOf(parties);
const everyone = { buyer: "alice", seller: "bob", arbiter: "carol" };
const session = sessionOf(roster, everyone);
const call = childSession(session, {
  label: "Call",
  script: scriptOf("buyer"),
  roles: { buyer: "buyer", seller: "seller", arbiter: "arbiter" },
  params: {},
  iteration: 0,
});
const opening = (opened: Session, author = alice) =>
  forge(author, opened, openedStep, SessionOpened, opened.origin);
const said = (author: Device, within: Session = session, text = "hello") =>
  forge(author, within, "Say", Said, { text }, { nonce: 1 });

/** Bob's ledger. */
const empty = () => new PartyLedger(parties, "bob");

it("takes an opening in which every party has a role, with the events that follow", () => {
  const party = empty();
  expect(party.receive([opening(session), said(alice)])).toBe(true);
  expect([party.session?.id, party.events.length]).toEqual([session.id, 2]);
});

it("takes another party's opening of the same session, and the events of calls", () => {
  const events = [opening(session), opening(session, carol), opening(call), said(alice, call)];
  expect(empty().receive(events)).toBe(true);
});

describe("refuses", () => {
  it("the opening of a call as the first event", () => {
    expect(empty().receive([opening(call)])).toBe(false);
  });

  it("an account's valid event", async () => {
    const ledger = new MemoryLedger(roster);
    await new DeviceAgent({ device: alice, ledger, time: virtualClock() }).offerSealingKey();
    const party = empty();
    party.receive([opening(session), ...ledger.events({ session: roster.account })]);
    expect([ledger.events({ session: roster.account }).length > 0, party.events.length]).toEqual([
      true,
      1,
    ]);
  });

  it.each<[string, Participants]>([
    ["a reader without a role", { buyer: "alice", seller: "bob" }],
    ["a stranger in a reader's place", { ...everyone, arbiter: "dave" }],
    ["a stranger beside the parties", { ...everyone, witness: "dave" }],
  ])("an opening with %s", (_, participants) => {
    const larger = [...parties, { id: "dave", key: makeDevice("dave").signing.publicKey }];
    const opened = sessionOf({ ...rosterOf(larger), account: roster.account }, participants);
    const party = empty();
    expect([party.receive([opening(opened)]), party.events]).toEqual([false, []]);
  });

  it("any other event before the opening", () => {
    expect(empty().receive([said(alice)])).toBe(false);
  });

  it.each([
    ["a second session", opening(sessionOf(roster, everyone, { again: true }), carol)],
    ["an event in this party's own name", said(bob)],
    ["a stranger's event", said(makeDevice("dave"))],
    [
      "a guardian's event",
      forge(alice, session, "Say", Said, {}, { nonce: 1, authorization: { kind: "guardian" } }),
    ],
  ])("%s", (_, event) => {
    const party = empty();
    expect([party.receive([opening(session), event]), party.events.length]).toEqual([false, 1]);
  });
});

it("restores only admitted events", () => {
  const party = empty();
  for (const bytes of [opening(session).bytes, opening(session).bytes, Uint8Array.of(1)])
    party.restore(bytes);
  expect(party.events).toHaveLength(1);
});

it("reads only well-formed events, and sends them in bounded batches", () => {
  const large = said(alice, session, "x".repeat(60_000));
  expect(readEvents([Uint8Array.of(1), large.bytes])).toHaveLength(1);
  expect([firstBatch([large]).length, firstBatch([large, large, large]).length]).toEqual([1, 2]);
});

describe("seconds", () => {
  it("never call back early on a clock with longer epochs", () => {
    const clock = virtualClock();
    const time = inSeconds({ epochMs: 5000, epoch: () => clock.epoch(), at: clock.at.bind(clock) });
    const calls: number[] = [];
    time.at(6, () => calls.push(time.epoch()));
    clock.advance(2);
    expect(calls).toEqual([10]);
  });

  it("keep the precision of a clock that has fractions", () => {
    const asked: number[] = [];
    const at = (epoch: number) => (asked.push(epoch), () => undefined);
    const time = inSeconds({ epochMs: 5000, epoch: () => 1, fraction: () => 0.5, at });
    time.at(10.5, () => undefined);
    expect([time.epoch(), time.fraction?.(), asked]).toEqual([7, 0.5, [2.1]]);
    expect([secondAfter(time, 3), secondAfter(time, 0)]).toEqual([11, 7]);
  });
});
