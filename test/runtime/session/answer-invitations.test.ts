import { setImmediate as settled } from "node:timers/promises";
import { expect, it, onTestFinished } from "vitest";
import { auction } from "../../fixtures/protocols/auction/generated/auction.protocol.ts";
import { DeviceAgent } from "../../../runtime/index.ts";
import { answerInvitations } from "../../../runtime/session/open/answer-invitations.ts";
import { stageOf } from "../stage.ts";

/** Bob answers the invitations to two auctions. */
async function setUp(answer: () => unknown, isSequential: boolean) {
  const stage = stageOf(2);
  const agentOf = (id: string): DeviceAgent =>
    new DeviceAgent({ device: stage.device(id), ledger: stage.ledger(id), time: stage.clock });
  const alice = agentOf("alice");
  const sell = async (item: string): Promise<void> => {
    const run = alice.start(auction, {
      params: { item, least: 10 },
      participants: { seller: "alice", bidder: ["bob"] },
      inputs: { limit: 20, address: "20 Main Street" },
    });
    onTestFinished(() => run.cancel());
    await settled();
  };
  const stop = new AbortController();
  const items: string[] = [];
  const errors: unknown[] = [];
  const loop = answerInvitations(agentOf("bob"), auction, {
    answer: ({ session }) => items.push(session.params.item) && answer(),
    onError: (error) => errors.push(error),
    signal: stop.signal,
    isSequential,
  });
  await sell("a clock");
  await sell("a chair");
  return { items, errors, loop, stop, sell };
}

it("answers concurrently, and stops without waiting for the answers", async () => {
  const { items, loop, stop, sell } = await setUp(() => new Promise(() => undefined), false);
  stop.abort();
  await loop;
  await sell("a table");
  expect(items).toEqual(["a clock", "a chair"]);
});

it("takes the next invitation only after a sequential answer", async () => {
  const finishers: (() => void)[] = [];
  const { items } = await setUp(() => new Promise<void>((done) => finishers.push(done)), true);
  expect(items).toEqual(["a clock"]);
  finishers[0]?.();
  await expect.poll(() => items).toEqual(["a clock", "a chair"]);
});

it.each([true, false])("reports a failed answer and continues (sequential: %s)", async (each) => {
  const error = new Error("broken");
  const fail = (): never => {
    throw error;
  };
  expect((await setUp(fail, each)).errors).toEqual([error, error]);
});
