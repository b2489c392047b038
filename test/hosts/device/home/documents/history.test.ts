/** What a device concludes from the heads of parts, without Automerge. */
import { expect, it } from "vitest";
import { PartHistory } from "../../../../../hosts/device/documents/history.ts";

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

it("drops a chain of detached parts once the Repo has sent their changes", () => {
  const history = historyOf(1);
  for (const at of [5, 6, 7]) history.add(step(at), false);
  history.add({ ...step(7), base: ["0"] }, true);
  expect(history.detached).toEqual([]);
});

it("attaches what others have based on the relay's state, after a snapshot made offline", () => {
  const history = historyOf(100);
  history.setPosted(["9"]);
  history.add({ ...step(99), base: [], isWhole: true }, true);
  history.add({ ...step(200), base: ["9"] }, false);
  expect([history.detached, history.heads]).toEqual([[], ["99", "200"]]);
});

it("knows that earlier changes are posted while later ones are not", () => {
  const history = historyOf(3);
  history.setPosted(["1"]);
  expect(["0", "1", "2"].map((hash) => history.hasPosted([hash]))).toEqual([true, true, false]);
});
