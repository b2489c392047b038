/** Devices compare what they computed before they return. */
import { describe, expect, it } from "vitest";
import { z } from "zod";
import { event } from "../../../dsl/model/event.ts";
import type { ScriptNode } from "../../../dsl/projection/script.ts";
import { checkReceipt, localAgents, makeReceipt } from "../../../runtime/index.ts";
import { fleet } from "../../../runtime/simulator/testing.ts";
import { gather, hear, protocolOf, say, scriptOf, sessionOf } from "../scripts.ts";
import { found, outcomeOf, stageOf, untilOver } from "../stage.ts";
import { agreed, crash, currentScripts, having, play } from "./play.ts";

const out = (value: unknown): ScriptNode => agreed("Out", ["Hi"], () => value);
const pair = (atA: unknown, atB: unknown) => ({
  a: [say("Hi", "x"), out(atA)],
  b: [hear("Hi", "a"), out(atB)],
});
const bothFail = { a: "Disagreement", b: "Disagreement" };
const participants = { a: "a", b: "b" };

describe("both devices fail, and nobody is blamed", () => {
  it.each([
    [102, 103],
    [5, 5n],
    [new Date(1), new Date(2)],
    [new Map([[1, 2]]), new Map([[1, 3]])],
    [new URL("plan:1"), new URL("plan:2")],
  ])("for the results %o and %o", async (atA, atB) => {
    const { results, blamed, broken } = await play(pair(atA, atB));
    expect([results, blamed]).toEqual([bothFail, []]);
    expect(broken.map(({ property }) => property)).toEqual(["agreement"]);
  });

  it("for an intermediate value", async () => {
    const { a, b } = pair(1, 2);
    expect(
      (await play({ a: [...a, say("Bye", "x")], b: [...b, hear("Bye", "a")] })).results,
    ).toEqual(bothFail);
  });

  it("for a nested session", async () => {
    const callee = currentScripts(pair(1, 2));
    const call = (role: string): ScriptNode[] => [
      {
        instruction: "RunSubProtocol",
        label: "Sub",
        script: found(callee[role]),
        roles: participants,
        params: () => ({}),
      },
    ];
    expect((await play({ a: call("a"), b: call("b") })).results).toEqual(bothFail);
  });

  it("before save is called, and the receipt says so", async () => {
    const protocol = protocolOf(currentScripts(pair(102, 103)));
    const [a, b] = localAgents("a", "b");
    const saved: unknown[] = [];
    const save = (result: unknown) => void saved.push(result);
    const runs = [
      a.start(protocol, { participants, save }),
      b.join(await b.invitations(protocol).next(), { save }),
    ];
    for (const { result } of runs)
      await expect(result).rejects.toMatchObject({ code: "Disagreement", blamed: [] });
    expect(saved).toEqual([]);
    const { doubts, faults } = checkReceipt(
      JSON.stringify(makeReceipt(a.ledger, found(runs[0]).session.id)),
    );
    expect([doubts, faults]).toEqual([["devices committed to different results: a against b"], []]);
  });
});

it("equal results return without delay, whatever their key order", async () => {
  const { results, counts } = await play(pair({ x: 1, y: 2 }, { y: 2, x: 1 }));
  expect([results, counts.epochs]).toEqual([{ a: { x: 1, y: 2 }, b: { x: 1, y: 2 } }, 0]);
});

it("a schema that parses differently on one device fails that device", async () => {
  const loud = event("Said", z.object({ text: z.string().toUpperCase() }), "device");
  const { results } = await play({
    a: [say("Hi", "x")],
    b: [having(hear("Hi", "a"), { event: loud })],
  });
  expect(results).toEqual({ a: { text: "x" }, b: "Disagreement" });
});

it("a device that was offline compares when it returns", async () => {
  expect((await play(pair(1, 2), { faults: [crash("b", 0, 30)] })).results).toEqual({
    a: 1,
    b: "Disagreement",
  });
});

it.each([true, false])(
  "one member of a quorum cannot fail the others (with a leader: %s)",
  async (hasLeader) => {
    let calls = 0;
    const v = [
      say("Hi", "x"),
      gather("Hi", "v", 2),
      agreed("Out", [], () => ((calls += 1) === 1 ? 2 : 1)),
    ];
    const { results } = await play({ v, ...(hasLeader && { a: [gather("Hi", "v", 2), out(1)] }) });
    expect(Object.values(results).filter((result) => result !== 1)).toEqual(["Disagreement"]);
  },
);

it.each([
  [1, { a: 1, b: 1 }],
  [2, bothFail],
])("a value computed from a secret is compared without a public hash", async (atB, expected) => {
  const { results, events } = await play({
    a: [having(say("Hi", "1234"), { sealedTo: "b" }), out(1)],
    b: [having(hear("Hi", "a"), { sealed: true }), out(atB)],
  });
  expect(results).toEqual(expected);
  const records = events.filter(({ type }) => type === "SessionConfirmed");
  expect(records.map(({ payload }) => Object.keys(payload as object).join())).toEqual([
    "role,sealed",
    "role,sealed",
  ]);
});

it("a session under a format 1 digest writes no commitment", async () => {
  const stage = stageOf(2);
  const session = sessionOf(stage.roster, { a: "alice", b: "bob" });
  const script = {
    ...found(currentScripts(pair(1, 1))["a"]),
    digest: "11".repeat(32),
    legacyDigest: session.digest,
  };
  const ending = stage.play({ script, session, device: "alice" });
  await untilOver(stage);
  expect(outcomeOf(await ending).result).toBe(1);
  expect(
    stage
      .ledger("alice")
      .events({ session: session.id })
      .map(({ type }) => type),
  ).toEqual(["Said", "SessionCompleted"]);
});

it("fleet.play compares the results of format 1 scripts too", async () => {
  const { a, b } = pair(102, 103);
  const protocol = protocolOf({ a: scriptOf("a", ...a), b: scriptOf("b", ...b) });
  await expect(fleet("a", "b").play(protocol, { participants })).rejects.toMatchObject({
    code: "Disagreement",
  });
});
