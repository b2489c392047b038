/** A callee receives a sealed value as params, and the ledger does not. */
import { expect, it } from "vitest";
import { choreography, everyone, type } from "../../../dsl/index.ts";
import { readRecord } from "../../../runtime/event/record.ts";
import { openSession } from "../../../runtime/index.ts";
import { childSession } from "../../../runtime/origin/child-session.ts";
import { SessionMonitor } from "../../../runtime/monitor/monitor.ts";
import { announce } from "../../../runtime/session/send/write.ts";
import { found, outcomeOf, sealingKeysOf, stageOf } from "../stage.ts";
import { ab, play, project, said } from "./play.ts";
import type { Played } from "./play.ts";

const secret = "hunter2";
const key = { by: "a", to: "b", ...said, payload: () => ({ text: secret }), sealed: true } as const;
const withText = { ...ab, params: type<{ readonly text: string }>() } as const;
const roles = { a: "a", b: "b" } as const;
const echo = choreography("echo", { ...withText, session: "Hi . Echo" })
  .broadcast("Hi", { by: "b", ...said, within: ({ params }) => params.text.length })
  .local("Echo", { at: everyone, action: ({ params }) => params.text })
  .returns("Echo");
const callEcho = { choreography: echo, roles } as const;
const forward = choreography("forward", { ...withText, session: "Inner" })
  .call("Inner", { ...callEcho, params: ({ params }) => params })
  .returns("Inner");
const exchange = choreography("exchange", { ...ab, session: "Key" })
  .send("Key", key)
  .returns("Key");
const sent = choreography("sent", { ...ab, session: "Key . Copy . Sub" })
  .send("Key", key)
  .local("Copy", { at: everyone, action: ({ Key }) => Key.text });
const direct = sent.call("Sub", { ...callEcho, params: ({ Key }) => Key }).returns("Sub");

const publishes = ({ written }: Played, text: string): boolean =>
  written("opened").some(({ bytes }) => Buffer.from(bytes).includes(text));

it.each([
  ["directly", direct],
  [
    "through a local step",
    sent.call("Sub", { ...callEcho, params: ({ Copy }) => ({ text: Copy }) }).returns("Sub"),
  ],
  [
    "through two calls",
    sent.call("Sub", { choreography: forward, roles, params: ({ Key }) => Key }).returns("Sub"),
  ],
  [
    "as the result of a call",
    choreography("returned", { ...ab, session: "Got . Sub" })
      .call("Got", { choreography: exchange, roles, params: () => ({}) })
      .call("Sub", { ...callEcho, params: ({ Got }) => Got })
      .returns("Sub"),
  ],
])("withholds a value passed %s", async (_, program) => {
  const played = await play(program);
  expect(played.ends.map(({ result, error }) => error ?? result)).toEqual([secret, secret]);
  expect(publishes(played, secret)).toBe(false);
});

it("publishes params that read nothing sealed", async () => {
  const program = sent
    .call("Sub", { ...callEcho, params: () => ({ text: "plain" }) })
    .returns("Sub");
  expect(publishes(await play(program), "plain")).toBe(true);
});

it("lets no third party find fault with the callee's events for lack of params", async () => {
  const { world, written } = await play(direct);
  const { ledger } = world.device("a");
  const events = ledger.events({ session: found(written("Hi")[0]).session });
  const [session] = events
    .map(readRecord)
    .flatMap((each) => (each.kind === "opened" ? [each.session] : []));
  const monitor = new SessionMonitor({
    session: found(session),
    scripts: project(echo),
    lacksParams: true,
    get: (hash) => ledger.get(hash),
  });
  for (const event of events) expect(monitor.judge(event).status).toBe("conforms");
});

it("resumes a call that version 0.1 has stored with its params", async () => {
  const stage = stageOf(2);
  const scripts = project(direct);
  const participants = { a: "alice", b: "bob" };
  const session = openSession({
    roster: stage.roster,
    script: found(scripts["a"]),
    params: {},
    participants,
    nonce: new Uint8Array(16),
    sealingKeys: sealingKeysOf(stage),
  });
  const call = { label: "Sub", iteration: 0, roles, params: { text: secret } };
  const child = childSession(session, { ...call, script: found(project(echo)["a"]) });
  const ledger = stage.ledger("bob");
  announce({ session: child, device: stage.device("bob"), ledger, time: stage.clock });
  await stage.settle();
  const endings = Object.entries(participants).map(([role, device]) =>
    stage.play({ session, scripts, script: found(scripts[role]), device }),
  );
  for (const ending of await Promise.all(endings)) expect(outcomeOf(ending).result).toBe(secret);
  expect(ledger.events({ session: child.id, step: "Hi" })).toHaveLength(1);
});

it.each(["a", "b"])("withholds it again when %s restarts inside the call", async (device) => {
  const slow = choreography("slow", { ...withText, session: "Nap . Inner" })
    .wait("Nap", { at: everyone, epochs: 5 })
    .call("Inner", { ...callEcho, params: ({ params }) => params })
    .returns("Inner");
  const program = sent
    .call("Sub", { choreography: slow, roles, params: ({ Key }) => Key })
    .returns("Sub");
  const played = await play(program, {
    faults: async (world) => {
      await world.advanceTime(2);
      world.crash(device);
      world.restart(device);
    },
  });
  expect(played.ends.map(({ result, error }) => error ?? result)).toEqual([secret, secret]);
  expect(publishes(played, secret)).toBe(false);
});

it("withholds it under the rules of an application's scripts", async () => {
  const stage = stageOf(2);
  const current = Object.entries(project(direct)).map(
    ([role, script]) => [role, { ...script, format: 2 as const }] as const,
  );
  const scripts = Object.fromEntries(current);
  const participants = { a: "alice", b: "bob" };
  const spec = { roster: stage.roster, script: found(scripts["a"]), params: {}, participants };
  const session = openSession({
    ...spec,
    nonce: new Uint8Array(16),
    sealingKeys: sealingKeysOf(stage),
  });
  const endings = Object.entries(participants).map(([role, device]) =>
    stage.play({ session, scripts, script: found(scripts[role]), device }),
  );
  for (const ending of await Promise.all(endings)) expect(outcomeOf(ending).result).toBe(secret);
  const ledger = stage.ledger("bob");
  const events = ledger.sessions().flatMap((id) => ledger.events({ session: id }));
  expect(events.filter(({ bytes }) => Buffer.from(bytes).includes(secret))).toEqual([]);
});
