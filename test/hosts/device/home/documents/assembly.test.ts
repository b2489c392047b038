/** Uploads of several devices that interleave in one log. */
import { expect, it } from "vitest";
import { Assembly } from "../../../../../hosts/device/documents/assembly.ts";

function piece(author: string, index: number, count: number, length = 1) {
  const data = new Uint8Array(length).fill(index);
  return { version: 2, author, upload: "u", index, count, length, data } as const;
}

it("completes uploads that interleave, and is idle only between them", () => {
  const assembly = new Assembly();
  const pieces = [piece("a", 0, 2), piece("b", 0, 2), piece("a", 1, 2), piece("b", 1, 2)];
  expect(pieces.map((one) => [assembly.add(one), assembly.isIdle])).toEqual([
    [undefined, false],
    [undefined, false],
    [Uint8Array.of(0, 1), false],
    [Uint8Array.of(0, 1), true],
  ]);
});

it("drops an upload that lacks a piece, or whose beginning a truncation may have taken", () => {
  const assembly = new Assembly();
  assembly.add(piece("a", 0, 3));
  expect([assembly.add(piece("a", 2, 3)), assembly.isIdle]).toEqual([undefined, true]);
  assembly.add(piece("a", 0, 2));
  for (let sent = 0; sent < 5; sent += 1) assembly.add(piece("b", 0, 1, 250_000));
  expect([assembly.isIdle, assembly.add(piece("a", 1, 2))]).toEqual([true, undefined]);
});
