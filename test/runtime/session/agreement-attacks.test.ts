/** Versions for different devices, silence and clocks: what they can do to the agreement at the end. */
import { describe, expect, it } from "vitest";
import type { Script, ScriptNode } from "../../../dsl/projection/script.ts";
import { childSession } from "../../../runtime/origin/child-session.ts";
import type { Session } from "../../../runtime/index.ts";
import { announce } from "../../../runtime/session/send/write.ts";
import { deliver, forge, write } from "../forge.ts";
import {
  GaveUp,
  Said,
  again,
  compute,
  gather,
  hear,
  loop,
  offer,
  say,
  scriptOf,
  select,
  sessionOf,
  sleep,
} from "../scripts.ts";
import { pass, stageOf, untilOver } from "../stage.ts";
import type { Ending, Stage } from "../stage.ts";

const participants = { leader: "alice", crowd: ["bob", "carol"] };
const votes = gather("Vote", "crowd", "all");

function within<Node extends ScriptNode>(count: number, node: Node): Node {
  return { ...node, within: count };
}

function call(callee: Script, roles: Readonly<Record<string, string>>): ScriptNode {
  const script = { ...callee, protocol: "sub" };
  return { instruction: "RunSubProtocol", label: "Sub", script, roles, params: () => ({}) };
}

function nestedIn(session: Session, callee: Script): Session {
  const roles = { leader: "leader", crowd: "crowd" };
  const script = { ...callee, protocol: "sub" };
  return childSession(session, { label: "Sub", iteration: 0, script, params: {}, roles });
}

/** The devices hear each other at once, until all have ended. */
async function untilAllHear(stage: Stage, devices: readonly string[], ...sessions: Session[]) {
  const ledgers = devices.map((device) => stage.ledger(device));
  while (stage.running() > 0) {
    await stage.settle();
    for (const session of sessions)
      for (const from of ledgers) for (const to of ledgers) deliver(from, to, session);
    await stage.settle();
  }
}

/** What each returned, or the code of its error. */
async function endsOf(ends: readonly Promise<Ending>[]): Promise<readonly unknown[]> {
  return (await Promise.all(ends)).map((end) => ("result" in end ? end.result : end.code));
}

describe("who tells two devices different things", () => {
  it("in a nested session is found out at the end of the one around it, even if it gives that up", async () => {
    const stage = stageOf(3, "own");
    const said = { leader: say("Price", "7"), crowd: hear("Price", "leader") };
    const callee = {
      leader: scriptOf("leader", said.leader),
      crowd: scriptOf("crowd", said.crowd),
    };
    const roles = { leader: "leader", crowd: "crowd" };
    const leader = scriptOf("leader", call(callee.leader, roles));
    const crowd = scriptOf("crowd", call(callee.crowd, roles));
    const session = sessionOf(stage.roster, participants);
    const [nested, alice] = [nestedIn(session, callee.leader), stage.device("alice")];
    const play = { script: crowd, scripts: { leader, crowd }, session };
    const ends = participants.crowd.map((device) => stage.play({ ...play, device }));
    await stage.settle();
    const bye = { reason: "bye", blamed: [] };
    for (const [device, text] of [
      ["bob", "7"],
      ["carol", "9"],
    ] as const) {
      const ledger = stage.ledger(device);
      ledger.append(forge(alice, nested, "Price", Said, { text }).bytes);
      ledger.append(forge(alice, session, "aborted.leader", GaveUp, bye).bytes);
    }
    await untilAllHear(stage, participants.crowd, session, nested);
    expect(await endsOf(ends)).toEqual(["Rejected", "Rejected"]);
  });

  it("which branch it takes is found out, and blamed", async () => {
    const stage = stageOf(3, "own");
    const result = compute("Result", ({ Pay }: { Pay?: unknown }) =>
      Pay === undefined ? "keep" : "pay",
    );
    const told = { Pay: [say("Pay", "")], Keep: [say("Keep", "")] };
    const heard = { Pay: [hear("Pay", "leader")], Keep: [hear("Keep", "leader")] };
    const leader = scriptOf(
      "leader",
      select(told, () => "Pay"),
      result,
    );
    const crowd = scriptOf("crowd", offer("leader", heard), result);
    const session = sessionOf(stage.roster, participants);
    for (const [device, step] of [
      ["bob", "Pay"],
      ["carol", "Keep"],
    ] as const) {
      const event = forge(stage.device("alice"), session, step, Said, { text: "" });
      stage.ledger(device).append(event.bytes);
    }
    const play = { script: crowd, scripts: { leader, crowd }, session };
    const ends = participants.crowd.map((device) => stage.play({ ...play, device }));
    await untilAllHear(stage, participants.crowd, session);
    const errors = await Promise.all(ends);
    expect(errors).toMatchObject([{ code: "Rejected" }, { code: "Rejected" }]);
    const blamed = errors.flatMap((error) => ("blamed" in error ? error.blamed : []));
    expect(new Set(blamed.map(({ device }) => device))).toEqual(new Set(["alice"]));
  });

  it("how many turns a loop has is found out", async () => {
    const stage = stageOf(3, "own");
    const told = { More: [say("More", ""), again("X")], Stop: [say("Stop", "")] };
    const heard = { More: [hear("More", "leader"), again("X")], Stop: [hear("Stop", "leader")] };
    const leader = scriptOf(
      "leader",
      loop(
        "X",
        5,
        select(told, () => "Stop"),
      ),
    );
    const crowd = scriptOf("crowd", loop("X", 5, offer("leader", heard)));
    const session = sessionOf(stage.roster, participants);
    const at = (step: string, fields = {}) =>
      forge(stage.device("alice"), session, step, Said, { text: "" }, fields);
    const more = at("More");
    stage.ledger("bob").append(more.bytes);
    stage.ledger("bob").append(at("Stop", { nonce: 1, parents: [more.hash] }).bytes);
    stage.ledger("carol").append(at("Stop").bytes);
    const play = { script: crowd, scripts: { leader, crowd }, session };
    const ends = participants.crowd.map((device) => stage.play({ ...play, device }));
    await untilAllHear(stage, participants.crowd, session);
    expect(await endsOf(ends)).toEqual(["Rejected", "Rejected"]);
  });
});

describe("honest devices", () => {
  it("do not wait in a nested session for a role that goes on there", async () => {
    const stage = stageOf(4);
    const news = within(30, hear("News", "a"));
    const callees = {
      a: scriptOf("a", say("News", ""), sleep("Nap", 20), say("More", "")),
      b: scriptOf("b", news),
      c: scriptOf("c", news, within(30, hear("More", "a"))),
    };
    const roles = { a: "a", b: "b", c: "c" };
    const out = hear("Out", "b");
    const scripts = {
      a: scriptOf("a", call(callees.a, roles), out),
      b: scriptOf("b", call(callees.b, roles), say("Out", "")),
      c: scriptOf("c", call(callees.c, roles), out),
      d: scriptOf("d", out),
    };
    const players = { a: "alice", b: "bob", c: "carol", d: "dave" };
    const session = sessionOf(stage.roster, players);
    const ends = (["a", "b", "c", "d"] as const).map((role) =>
      stage.play({ script: scripts[role], scripts, session, device: players[role] }),
    );
    await untilOver(stage);
    const said = { text: "" };
    expect(await endsOf(ends)).toEqual([said, said, said, said]);
  });

  it("wait no longer than the last step has, for one that is silent after its vote", async () => {
    const stage = stageOf(4);
    const last = within(5, votes);
    const ask = within(1000, hear("Ask", "leader"));
    const leader = scriptOf("leader", say("Ask", ""), last);
    const crowd = scriptOf("crowd", ask, say("Vote", ""), last);
    const devices = { leader: "alice", crowd: ["bob", "carol", "dave"] };
    const session = sessionOf(stage.roster, devices);
    const play = { scripts: { leader, crowd }, session };
    const alice = stage.play({ ...play, script: leader, device: "alice" });
    await stage.settle();
    write(stage.ledger("dave"), stage.device("dave"), session, "Vote", Said, { text: "" });
    const rest = ["bob", "carol"].map((device) => stage.play({ ...play, script: crowd, device }));
    await untilOver(stage);
    expect(await endsOf([alice, ...rest])).toMatchObject([
      { length: 3 },
      { length: 3 },
      { length: 3 },
    ]);
    expect(stage.clock.epoch()).toBe(5);
  });

  it("do not wait for one that did no more than open the session, where a quorum is enough", async () => {
    const stage = stageOf(4);
    const leader = scriptOf("leader", gather("Vote", "crowd", 2), say("End", ""));
    const crowd = scriptOf("crowd", say("Vote", ""), hear("End", "leader"));
    const devices = { leader: "alice", crowd: ["bob", "carol", "dave"] };
    const session = sessionOf(stage.roster, devices);
    announce({
      session,
      device: stage.device("dave"),
      ledger: stage.ledger("dave"),
      time: stage.clock,
    });
    const play = { scripts: { leader, crowd }, session };
    const ends = [
      stage.play({ ...play, script: leader, device: "alice" }),
      ...["bob", "carol"].map((device) => stage.play({ ...play, script: crowd, device })),
    ];
    await untilOver(stage);
    const said = { text: "" };
    expect(await endsOf(ends)).toEqual([said, said, said]);
    expect(stage.clock.epoch()).toBe(0);
  });
});

it("a clock that was ahead does not make a wait longer after a restart", async () => {
  const [before, after] = [stageOf(2), stageOf(2)];
  const session = sessionOf(before.roster, { leader: "alice", other: "bob" });
  const script = scriptOf("leader", say("First", ""), hear("Reply", "other"));
  await pass(before, 1000);
  void before.play({ script, session, device: "alice" });
  await before.settle();
  await pass(after, 11);
  deliver(before.ledger("alice"), after.ledger("alice"), session);
  const alice = after.play({ script, session, device: "alice" });
  await untilOver(after);
  expect(await endsOf([alice])).toEqual(["Timeout"]);
  expect(after.clock.epoch()).toBe(21);
});
