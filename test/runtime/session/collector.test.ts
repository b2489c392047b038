/** The collector alone: each event judged once, in time, and what its author wrote. */
import { beforeEach, describe, expect, it } from "vitest";
import { accepted, rejected } from "../../../dsl/model/action.ts";
import type { Verdict } from "../../../dsl/model/action.ts";
import { drive } from "../../../runtime/task.ts";
import { StepCollector } from "../../../runtime/session/receive/step-collector.ts";
import { validatePayload } from "../../../runtime/event/record.ts";
import type { Judge } from "../../../runtime/session/receive/step-collector.ts";
import { MemoryLedger } from "../../../runtime/index.ts";
import type { Session } from "../../../runtime/index.ts";
import { SessionMonitor } from "../../../runtime/monitor/monitor.ts";
import { CausalPast } from "../../../runtime/session/role/causal-past.ts";
import { forge, write } from "../forge.ts";
import { Said, Shouted, sessionOf } from "../scripts.ts";
import { makeDevice, stageOf } from "../stage.ts";

const { roster } = stageOf(4);
let ledger: MemoryLedger;
let session: Session;
let judged: string[];

beforeEach(() => {
  ledger = new MemoryLedger(roster);
  session = sessionOf(roster, { leader: "alice", crowd: ["bob", "carol"] });
  judged = [];
});

function collectorOf(verdict: (author: string) => Verdict = () => accepted): StepCollector {
  const judge: Judge = (_, author) => {
    judged.push(author);
    return verdict(author);
  };
  const past = new CausalPast(ledger);
  const monitor = new SessionMonitor({ session, scripts: {}, get: (hash) => ledger.get(hash) });
  const authors = ["bob", "carol"];
  const place = { session: session.id, step: "Votes", iteration: 0, event: Said };
  const read = (payload: unknown) => validatePayload(place.event, payload);
  const collector = new StepCollector({ ledger, past, monitor, ...place, authors, read, judge });
  ledger.subscribe((event) => collector.take(event), { session: session.id, step: "Votes" });
  return collector;
}

function vote(author: string, text = author, type: { readonly name: string } = Said) {
  return write(ledger, makeDevice(author), session, "Votes", type, { text });
}

describe("judging", () => {
  it("happens once an event, before and after it comes in", async () => {
    vote("bob");
    const collector = collectorOf();
    await drive(collector.judge());
    await drive(collector.judge());
    vote("carol");
    await drive(collector.judge());
    expect(judged).toEqual(["bob", "carol"]);
  });

  it("gives contributions in the order of their authors, with the event's hash", async () => {
    const [carol, bob] = [vote("carol"), vote("bob")];
    const collector = collectorOf();
    expect(collector.accepted()).toEqual([]);
    await drive(collector.judge());
    expect(collector.accepted()).toEqual([
      { author: "bob", payload: { text: "bob" }, hash: bob.hash },
      { author: "carol", payload: { text: "carol" }, hash: carol.hash },
    ]);
    expect(collector.blamed()).toEqual([]);
  });

  it("is asked only for events of the role, type and schema", async () => {
    vote("alice");
    vote("bob", "AH", Shouted);
    write(ledger, makeDevice("carol"), session, "Votes", Said, {});
    const collector = collectorOf();
    await drive(collector.judge());
    expect(judged).toEqual([]);
    expect(collector.accepted()).toEqual([]);
    const reasons = collector.blamed().map(({ device, reason }) => `${device} ${reason}`);
    expect(reasons.toSorted()).toEqual([
      "alice NotInRole",
      "bob WrongEvent",
      "carol MalformedPayload",
    ]);
  });

  it("stops counting, but keeps in mind, what was refused", async () => {
    const { hash } = vote("bob");
    const collector = collectorOf(() => rejected("Ugly", "it is ugly"));
    await drive(collector.judge());
    expect(collector.accepted()).toEqual([]);
    expect(collector.blamed()).toEqual([{ device: "bob", reason: "Ugly", evidence: [hash] }]);
  });

  it("waits for the past of an event, also where the past comes backwards", async () => {
    const parent = forge(makeDevice("alice"), session, "Ask", Said, { text: "?" });
    const parents = [parent.hash];
    const child = forge(makeDevice("alice"), session, "AskAgain", Said, { text: "?" }, { parents });
    write(
      ledger,
      makeDevice("bob"),
      session,
      "Votes",
      Said,
      { text: "b" },
      { parents: [child.hash] },
    );
    const collector = collectorOf();
    for (const event of [child, parent]) {
      await drive(collector.judge());
      expect(judged).toEqual([]);
      ledger.append(event.bytes);
    }
    await drive(collector.judge());
    expect(judged).toEqual(["bob"]);
  });
});

describe("what an author wrote", () => {
  it("is told whether or not it counts", async () => {
    vote("bob");
    vote("alice");
    const collector = collectorOf(() => rejected("Ugly", "it is ugly"));
    await drive(collector.judge());
    expect(collector.written("bob")).toEqual({ text: "bob" });
    expect(collector.written("alice")).toEqual({ text: "alice" });
  });

  it("is nothing where it wrote nothing, two things, another type or a malformed payload", () => {
    vote("alice", "AH", Shouted);
    vote("bob", "yes");
    vote("bob", "no");
    write(ledger, makeDevice("carol"), session, "Votes", Said, {});
    const collector = collectorOf();
    for (const author of ["alice", "bob", "carol", "dave"]) {
      expect(collector.written(author)).toBeUndefined();
    }
  });
});

describe("two contents of one author", () => {
  it("divide the step if the author plays the role, and never otherwise", () => {
    const collector = collectorOf();
    vote("alice", "yes");
    vote("alice", "no");
    expect(collector.blamed()).toMatchObject([{ device: "alice", reason: "Equivocation" }]);
    expect(collector.equivocators()).toEqual([]);
    vote("bob", "yes");
    vote("bob", "no");
    expect(collector.equivocators()).toMatchObject([{ device: "bob", reason: "Equivocation" }]);
  });
});
