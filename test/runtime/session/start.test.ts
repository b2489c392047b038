/** From a protocol to its result: sessions that devices start, and are invited to. */
import { beforeEach, expect, it } from "vitest";
import { auction as choreography } from "../../fixtures/protocols/auction/choreography.ts";
import { auction } from "../../fixtures/protocols/auction/generated/auction.protocol.ts";
import { DeviceAgent } from "../../../runtime/index.ts";
import type { Notice } from "../../../runtime/index.ts";
import { pass, stageOf } from "../stage.ts";
import type { Stage } from "../stage.ts";
import { FORMAT_SESSION } from "../../../runtime/format.ts";

let stage: Stage;

beforeEach(() => {
  stage = stageOf(4);
});

function agentOf(id: string): DeviceAgent {
  return new DeviceAgent({
    device: stage.device(id),
    ledger: stage.ledger(id),
    time: stage.clock,
  });
}

const participants = { seller: "alice", bidder: ["bob", "carol"] };
const params = { item: "a clock", least: 10 };
const brings = (limit: number) => ({ limit, address: `${limit} Main Street` });
const sell = () => agentOf("alice").start(auction, { params, participants, inputs: brings(0) });

it("is started by one, joined by those whom it invites, and ends alike for all", async () => {
  const run = sell();
  const joined = ["bob", "carol"].map((id, at) => {
    const [invitation] = agentOf(id).invitations(auction).now();
    if (invitation === undefined) throw new Error(`${id} is not invited`);
    expect(invitation).toMatchObject({ from: "alice", roles: ["bidder"], session: { params } });
    return agentOf(id).join(invitation, { inputs: brings(20 + at) }).result;
  });
  const price = { price: 21, address: "21 Main Street" };
  expect(await Promise.all([run.result, ...joined])).toEqual([price, price, price]);
  expect(agentOf("bob").invitations(auction).now()).toEqual([]);
});

it("invites only those who take part, and as soon as the session is open", async () => {
  const coming = agentOf("bob").invitations(auction)[Symbol.asyncIterator]();
  const first = coming.next();
  const run = sell();
  expect((await first).value?.session.id).toBe(run.session.id);
  await coming.return(undefined);
  expect(agentOf("dave").invitations(auction).now()).toEqual([]);
  run.cancel("the clock is broken");
  await expect(run.result).rejects.toMatchObject({ code: "Aborted" });
  expect(agentOf("bob").invitations(auction).now()).toEqual([]);
});

it("tells two sessions about the same thing apart", () => {
  const [one, other] = [sell(), sell()];
  expect(one.session.id).not.toBe(other.session.id);
  for (const run of [one, other]) {
    run.result.catch(() => undefined);
    run.cancel();
  }
});

it("says who is waited for, and until when", async () => {
  const run = sell();
  const heard: Notice[] = [];
  const reading = (async () => {
    for await (const notice of run.events()) heard.push(notice);
  })();
  await pass(stage, 25);
  await expect(run.result).rejects.toMatchObject({
    code: "Timeout",
    where: { step: "Bid" },
    missing: ["bob", "carol"],
    blamed: [],
  });
  await reading;
  expect(heard.map(({ kind, step }) => `${kind} ${step}`)).toEqual([
    "computed Offer",
    "wrote Offer",
    "waiting Bid",
    "aborted Bid",
  ]);
  expect(heard[2]).toMatchObject({ from: ["bob", "carol"], have: 0, need: 2, deadline: 20 });
});

it("refuses a version that this device does not have, and names both", () => {
  sell().result.catch(() => undefined);
  const other = { ...auction, digest: "ab".repeat(32) };
  const [invitation] = agentOf("bob").invitations(other).now();
  if (invitation === undefined) throw new Error("bob is not invited");
  expect(() => agentOf("bob").join(invitation, { inputs: brings(1) })).toThrow(
    `alice has another version of auction: ${auction.digest}, and this device has ${other.digest}`,
  );
});

it.each([
  [{ seller: "alice" }, "nobody plays 'bidder'"],
  [{ seller: "alice", bidder: [] }, "nobody plays 'bidder'"],
  [{ seller: "alice", bidder: "bob" }, "'bidder' is for a list of devices"],
  [{ seller: ["alice"], bidder: ["bob"] }, "'seller' is for one device"],
  [{ ...participants, judge: "carol" }, "the protocol has no role 'judge'"],
  [{ ...participants, bidder: ["zoe"] }, "the account has no device 'zoe'"],
  [{ seller: "bob", bidder: ["carol"] }, "alice plays no role in the session"],
])("refuses the participants %j before anybody writes", (given, what) => {
  const wrong = { params, participants: given, inputs: brings(0) } as never;
  expect(() => agentOf("alice").start(auction, wrong)).toThrow(what);
  expect(stage.ledger("alice").sessions()).toEqual([FORMAT_SESSION]);
});

it("says what is wrong to whoever was not told by the compiler", () => {
  const alice = agentOf("alice");
  const given = { params, participants, inputs: brings(0) } as never;
  const todo = "Import it from generated/auction.protocol";
  expect(() => alice.start(choreography as never, given)).toThrow(todo);
  const coming = alice.invitations(auction).next() as never;
  expect(() => alice.join(coming, {})).toThrow("Write await before next()");
});
