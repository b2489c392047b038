/** A small sample of the stories in `stories.long.test.ts`. */
import { expect, it } from "vitest";
import { UPSETS, playAll, seedsFrom } from "./run.ts";

it("ten stories keep, undo and report their effects alike on every host", async () => {
  const { failed, states } = await playAll(seedsFrom(3, 10));
  expect(failed).toEqual([]);
  expect(Object.keys(states)).toEqual(
    expect.arrayContaining(["kept", "undone", "orphaned", "final", ...UPSETS]),
  );
});
