/** Invitations: each once, none to what a device takes part in, and a "no" that the others hear at once. */
import { beforeEach, describe, expect, it, vi } from "vitest";
import { auction } from "../../fixtures/protocols/auction/generated/auction.protocol.ts";
import { DeviceAgent } from "../../../runtime/index.ts";
import { integer, record, text } from "../../../runtime/schema.ts";
import { found, stageOf } from "../stage.ts";
import type { Stage } from "../stage.ts";
import { FORMAT_SESSION } from "../../../runtime/format.ts";

let stage: Stage;
let agents: Map<string, DeviceAgent>;

beforeEach(() => {
  stage = stageOf(3);
  agents = new Map(stage.devices.map(({ id }) => [id, startedAgent(id)]));
});

/** A device that has just started. */
function startedAgent(id: string): DeviceAgent {
  return new DeviceAgent({ device: stage.device(id), ledger: stage.ledger(id), time: stage.clock });
}

const agentOf = (id: string) => found(agents.get(id));

const brings = { limit: 20, address: "20 Main Street" };
const sell = (item: string, bidder = ["bob", "carol"]) =>
  agentOf("alice").start(auction, {
    params: { item, least: 10 },
    participants: { seller: "alice", bidder },
    inputs: brings,
  });

it("come one after the other, each once, though none is answered", async () => {
  const runs = [sell("a clock"), sell("a chair")];
  const invitations = agentOf("bob").invitations(auction);
  const items = [await invitations.next(), await invitations.next()].map(
    ({ session }) => session.params.item,
  );
  expect(items.toSorted()).toEqual(["a chair", "a clock"]);
  const third = invitations.next();
  runs.push(sell("a table"));
  expect((await third).session.params.item).toBe("a table");
  expect(invitations.now()).toHaveLength(3);
  for (const run of runs) run.cancel();
});

it("do not come to who takes part: it started the session, or has joined it", async () => {
  const run = sell("a clock", ["alice", "bob"]);
  expect(agentOf("alice").invitations(auction).now()).toEqual([]);
  const invitation = await agentOf("bob").invitations(auction).next();
  const joined = agentOf("bob").join(invitation, { inputs: brings });
  expect(agentOf("bob").invitations(auction).now()).toEqual([]);
  expect(() => agentOf("bob").join(invitation, { inputs: brings })).toThrow(
    "bob is already taking part in the session",
  );
  expect(await joined.result).toEqual(await run.result);
});

it("are found without reading again what past sessions were: an account has thousands", async () => {
  const [bob, first] = [agentOf("bob"), sell("a clock", ["bob"])];
  const past = await bob.invitations(auction).next();
  await Promise.all([first.result, bob.join(past, { inputs: brings }).result]);
  const read = vi.spyOn(stage.ledger("bob"), "events");
  const next = bob.invitations(auction).next();
  const run = sell("a chair");
  const { session } = await next;
  expect(read).toHaveBeenCalledWith({ session: session.id, step: "opened" });
  expect(read).not.toHaveBeenCalledWith({ session: past.session.id, step: "opened" });
  run.cancel();
});

it("come again after a restart, to go on with what was begun", async () => {
  sell("a clock", ["alice", "bob"]);
  const restarted = startedAgent("alice");
  const [invitation, ...more] = restarted.invitations(auction).now();
  if (invitation === undefined) throw new Error("alice cannot go on");
  expect([invitation.from, invitation.roles, more]).toEqual(["alice", ["bidder", "seller"], []]);
  const goingOn = restarted.join(invitation, { inputs: brings });
  const bob = agentOf("bob").join(await agentOf("bob").invitations(auction).next(), {
    inputs: { ...brings, limit: 30 },
  });
  expect(await goingOn.result).toEqual(await bob.result);
});

it("can be declined, and nobody waits", async () => {
  const run = sell("a clock");
  const invitations = agentOf("carol").invitations(auction);
  agentOf("carol").decline(await invitations.next(), "I have a clock");
  await expect(run.result).rejects.toMatchObject({
    code: "Aborted",
    what: expect.stringContaining("I have a clock"),
  });
  expect(invitations.now()).toEqual([]);
});

it("a result that nobody reads harms nobody, and is there for who asks later", async () => {
  const unhandled: unknown[] = [];
  const hear = (error: unknown) => void unhandled.push(error);
  process.on("unhandledRejection", hear);
  const run = sell("a clock");
  const joined = agentOf("bob").join(await agentOf("bob").invitations(auction).next(), {
    inputs: brings,
  });
  run.cancel("sold elsewhere");
  for (let turn = 0; turn < 20; turn += 1) await new Promise((resolve) => setImmediate(resolve));
  process.off("unhandledRejection", hear);
  expect(unhandled).toEqual([]);
  await expect(joined.result).rejects.toMatchObject({ code: "Aborted" });
});

describe("parameters with a schema", () => {
  const checked = { ...auction, params: record({ item: text(), least: integer({ max: 99 }) }) };
  const participants = { seller: "alice", bidder: ["bob", "carol"] };

  it("are checked before a session is started", () => {
    const start = (params: object) => () =>
      agentOf("alice").start(checked, { participants, inputs: brings, ...params } as never);
    const fault = "invalid parameters: its schema refuses the field 'item'";
    expect(start({})).toThrow(fault);
    expect(start({ params: { item: 7, least: 10 } })).toThrow(fault);
    expect(stage.ledger("alice").sessions()).toEqual([FORMAT_SESSION]);
  });

  it("of another device are no invitation where they do not fit, and it hears why", async () => {
    const params = { item: "a clock", least: 100 };
    const run = agentOf("alice").start(auction, { params, participants, inputs: brings });
    const invitations = agentOf("bob").invitations(checked);
    expect(invitations.now()).toEqual([]);
    const coming = invitations.next();
    const why = "invalid parameters: its schema refuses the field 'least'";
    await expect(run.result).rejects.toThrow(why);
    sell("a chair");
    expect((await coming).session.params.item).toBe("a chair");
  });
});

it("end at once when they are no longer wanted", async () => {
  const wanted = new AbortController();
  const coming = agentOf("bob").invitations(auction).until(wanted.signal).next();
  wanted.abort();
  expect(await coming).toEqual({ done: true, value: undefined });
});
