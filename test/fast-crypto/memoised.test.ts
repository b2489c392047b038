import { expect, it, vi } from "vitest";
import { memoised } from "./memoised.ts";

it("computes once for equal arguments, and again if one byte or number differs", () => {
  const sum = vi.fn<(bytes: Uint8Array, more: bigint) => bigint>(
    (bytes, more) => BigInt(bytes[1] ?? 0) + more,
  );
  const cached = memoised(sum);
  const calls = [
    [2, 1n],
    [2, 1n],
    [3, 1n],
    [2, 5n],
  ] as const;
  expect(calls.map(([byte, more]) => cached(Uint8Array.of(0, byte), more))).toEqual([
    3n,
    3n,
    4n,
    7n,
  ]);
  expect(sum).toHaveBeenCalledTimes(3);
});

it("keeps its result when a caller erases the argument or the result", () => {
  const cached = memoised((bytes: Uint8Array) => bytes);
  const secret = Uint8Array.of(7);
  cached(secret).fill(0);
  secret.fill(0);
  expect(cached(Uint8Array.of(7))).toEqual(Uint8Array.of(7));
});
