/** Bursts of messages to a `Repo`. */
import { expect, it } from "vitest";
import { MESSAGES_PER_TURN, PacedPort } from "../../../../hosts/automerge/documents/paced-port.ts";

function burst(count: number) {
  const sent: string[] = [];
  const timers = new Set<() => void>();
  const at = (_epoch: number, callback: () => void) => {
    timers.add(callback);
    return () => void timers.delete(callback);
  };
  const inner = {
    sync: (id: string) => void sent.push(id),
    unavailable: (id: string) => void sent.push(`no ${id}`),
    broadcast: () => undefined,
    close: () => undefined,
  };
  const port = new PacedPort(inner, { epoch: () => 0, at });
  const ids = Array.from({ length: count }, (_, id) => String(id));
  for (const id of ids) port.sync(id, new Uint8Array());
  const turn = async (): Promise<void> => {
    const due = [...timers];
    timers.clear();
    for (const callback of due) callback();
    await new Promise((resolve) => setImmediate(resolve));
  };
  return { port, ids, sent, timers, turn };
}

it("sends a burst in order over several turns, and is drained a turn after the last", async () => {
  const { port, ids, sent, timers, turn } = burst(2 * MESSAGES_PER_TURN + 1);
  void port.drained().then(() => sent.push("drained"));
  for (const turns of [1, 2, 3]) {
    expect(sent).toEqual(ids.slice(0, turns * MESSAGES_PER_TURN));
    await turn();
  }
  expect([sent, timers.size]).toEqual([[...ids, "drained"], 0]);
});

it("lets a document with a second message pass the others, in its own order", async () => {
  const { port, ids, sent, turn } = burst(MESSAGES_PER_TURN + 1);
  port.unavailable("busy");
  port.sync("busy", new Uint8Array());
  await turn();
  expect(sent.slice(MESSAGES_PER_TURN)).toEqual(["no busy", "busy", ids.at(-1)]);
});

it("leaves no timer and nobody waiting when it closes", async () => {
  const { port, sent, timers } = burst(MESSAGES_PER_TURN + 1);
  const drained = port.drained();
  port.close();
  await drained;
  expect([sent.length, timers.size]).toEqual([MESSAGES_PER_TURN, 0]);
});
