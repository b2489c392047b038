/** The relay tells a listener when notices about its peers may have been lost. */
import { expect, it, onTestFinished } from "vitest";
import { Heartbeats } from "../../../hosts/relay/heartbeats.ts";
import { virtualClock } from "../../../runtime/index.ts";
import { testWith } from "../../tools.ts";
import { clientOf, eventually, readAll, relayWith } from "./harness.ts";
import { Postgres } from "./postgres.ts";
import { proxyTo } from "./proxy.ts";

const notice = Uint8Array.of(1);

async function listenAt(url: string, address: string) {
  const [client, lengths] = [clientOf(url), new Array<number>()];
  const topic = client.topic("t", {
    address,
    notices: { busy: notice, closed: notice, silent: notice },
    onMessage: ({ length }) => void lengths.push(length),
    onConnect: () => undefined,
  });
  const sync = () => readAll(client, "t");
  await sync();
  return { topic, sync, lengths, gaps: () => lengths.filter((length) => length === 0).length };
}

testWith("PostgreSQL")("within 8 s of the end of another process", async () => {
  const server = await Postgres.create();
  onTestFinished(() => server.remove());
  const [database, time] = [await server.fresh(), virtualClock()];
  const [first, second] = [
    await relayWith({ database, time }),
    await relayWith({ database, time }),
  ];
  const [here, there] = [await listenAt(first.url, "a"), await listenAt(second.url, "b")];
  for (let beats = 1; beats <= 10; beats += 1) {
    time.advance(2);
    // Broadcasts keep their order, so the heartbeat has arrived before this.
    there.topic.publish(notice);
    await eventually(() => here.lengths.length).toBe(beats);
  }
  expect(here.gaps()).toBe(0);
  await second.close();
  time.advance(8);
  await eventually(here.gaps).toBe(1);
});

it("when its backlog makes the relay drop messages", async () => {
  const { url } = await relayWith({ time: virtualClock() });
  const proxy = await proxyTo(url);
  const [slow, sender] = [await listenAt(proxy.url, "a"), await listenAt(url, "b")];
  proxy.stall();
  for (let count = 0; count < 24; count += 1) {
    sender.topic.publish(new Uint8Array(1_000_000), "a");
    await sender.sync();
  }
  await eventually(() => (proxy.carry(4_000_000), slow.gaps())).toBe(1);
});

function processes() {
  const state = { gaps: 0, isDropping: false };
  const watcher: Heartbeats = new Heartbeats(
    { broadcast: (text) => other.receive(text) },
    () => (state.gaps += 1),
  );
  const other: Heartbeats = new Heartbeats(
    { broadcast: (text) => !state.isDropping && (queue.push(text), true) },
    () => undefined,
  );
  const queue: string[] = [];
  const beat = (times: number, beating = [watcher, other]): void => {
    for (let count = 0; count < times; count += 1) {
      for (const each of beating) each.beat();
      for (const text of queue.splice(0)) watcher.receive(text);
    }
  };
  return { state, watcher, other, beat };
}

it("when a process dies before its first regular heartbeat", () => {
  const { state, watcher, beat } = processes();
  beat(10, [watcher]);
  expect(state.gaps).toBe(1);
});

it("when another process has dropped a broadcast, or has reconnected to the database", () => {
  const { state, other, beat } = processes();
  beat(10);
  expect(state.gaps).toBe(0);
  state.isDropping = true;
  other.broadcast("a notice");
  state.isDropping = false;
  beat(10);
  expect(state.gaps).toBe(1);
  other.noteConnection();
  beat(10);
  expect(state.gaps).toBe(2);
});
