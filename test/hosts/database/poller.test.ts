/** How soon polling finds a write, and how much it reads. */
import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";
import { VersionPoller } from "../../../hosts/database/postgres-poller.ts";
import { virtualClock } from "../../../runtime/index.ts";

function polling(length: number, isNotified = false) {
  const clock = virtualClock();
  const state = { queries: 0, keys: 0, stored: 0, heard: 0, isDown: false };
  const poller = new VersionPoller({
    clock,
    version: "",
    isNotified: () => isNotified,
    keys: () => Array.from({ length }, (_, n) => ["shop", `${n}`] as const),
    onVersion: (_, name, version) => void (name === "0" && (state.heard = version)),
    query: async (_, [, names]) => {
      state.queries += 1;
      if (state.isDown || !Array.isArray(names)) throw new Error("down");
      state.keys += names.length;
      return [{ versions: names.map((name) => (name === "0" ? state.stored : 0)) }];
    },
  });
  onTestFinished(() => poller.close());
  const pass = async (milliseconds: number) => {
    for (let left = milliseconds; left > 0; left -= 5)
      await nextTurn().then(() => clock.advance(5));
    await nextTurn();
    return state;
  };
  return { poller, state, pass };
}

test.each([
  [0, false, 0],
  [50, false, 20],
  [50, true, 2],
])(
  "%i quiet keys (notified: %s) take %i queries in two seconds",
  async (keys, isNotified, count) => {
    expect((await polling(keys, isNotified).pass(2000)).queries).toBe(count);
  },
);

test("among many quiet keys, each answer on an active one is found within 20 ms", async () => {
  const { poller, state, pass } = polling(10_000);
  await pass(150);
  poller.touch(["shop", "0"]);
  for (state.stored = 1; state.stored < 140; state.stored += 1)
    expect((await pass(20)).heard).toBe(state.stored);
  expect(state.keys).toBeLessThan(31_000);
});

test("a database that fails is asked once a second", async () => {
  const { state, pass } = polling(1);
  Object.assign(state, { isDown: true, stored: 1 });
  expect((await pass(2000)).queries).toBe(2);
  state.isDown = false;
  expect((await pass(200)).heard).toBe(1);
});
