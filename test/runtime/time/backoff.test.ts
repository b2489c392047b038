import { describe, expect, it } from "vitest";
import { backoff } from "../../../runtime/time/backoff.ts";

describe("backoff", () => {
  it("doubles up to the cap, and stays there when the power overflows", () => {
    const pauses = [0, 1, 2, 3, 5000].map((retries) => backoff(retries, { first: 5, max: 30 }));
    expect(pauses).toEqual([5, 10, 20, 30, 30]);
  });

  it("takes another factor", () => {
    expect(backoff(2, { first: 4, max: 100, factor: 4 })).toBe(64);
  });

  it.each([
    [0, 2000],
    [128, 3000],
    [255, 3993],
  ])("with the random byte %i, shortens a capped pause to %i", (byte, pause) => {
    expect(backoff(9, { first: 100, max: 4000, jitter: () => Uint8Array.of(byte) })).toBe(pause);
  });
});
