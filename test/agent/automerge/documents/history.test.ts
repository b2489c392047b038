/** What a device concludes from the heads of parts, without Automerge. */
import { expect, it } from "vitest";
import { PartHistory } from "../../../../agent/automerge/documents/history.ts";

/** The part that leads from change `at - 1` to change `at`. */
function step(at: number) {
  const base = at === 0 ? [] : [String(at - 1)];
  return { heads: [String(at)], base, isWhole: at === 0, changes: 1, data: Uint8Array.of(at) };
}

function historyOf(length: number): PartHistory {
  const history = new PartHistory();
  for (let at = 0; at < length; at += 1) history.add(step(at), true);
  return history;
}

it("holds a part back until its base arrives", () => {
  const history = historyOf(1);
  history.add(step(2), false);
  expect(history.heads).toEqual(["0"]);
  history.add(step(1), false);
  expect([history.heads, history.detached]).toEqual([["2"], []]);
});

it("posts a part again whose base the relay has lost", () => {
  const history = historyOf(3);
  for (const at of [0, 2]) history.confirm(step(at));
  expect(history.unsent()).toMatchObject({ base: ["0"], heads: ["2"], data: Uint8Array.of(1, 2) });
  history.confirm(step(1));
  expect(history.hasUnsent).toBe(false);
});

it("keeps the parts that a snapshot does not provably cover", () => {
  const history = historyOf(3);
  history.add({ ...step(1), base: [], isWhole: true, data: Uint8Array.of(9) }, true);
  expect(history.whole()).toMatchObject({ heads: ["2"], data: Uint8Array.of(9, 2) });
});

it("joins its parts if no Repo makes a snapshot", () => {
  const history = historyOf(2000);
  history.setPosted(history.heads);
  history.add(history.dueSnapshot() ?? step(0), true);
  expect([history.parts.length, history.hasUnsent]).toEqual([1, false]);
  expect(history.whole().data).toHaveLength(2000);
});
