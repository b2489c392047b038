/** The codec agrees with cborg, with which earlier releases wrote and read the same bytes. */
import * as cborg from "cborg";
import fc from "fast-check";
import { expect, it } from "vitest";
import { fromHex, toHex } from "../../../runtime/crypto/hash.ts";
import { CborReader } from "../../../runtime/value/cbor-reader.ts";
import { decode, encode, readCbor } from "../../../runtime/value/cbor.ts";

const limits = { maxBytes: 2 ** 20, maxDepth: 32 };
const edges = [0, 23, 2 ** 8, 2 ** 16, 2 ** 32].flatMap((n) => [n - 1, n, n + 1, -n - 1, -n - 2]);
const text = fc.oneof(fc.string({ maxLength: 70, size: "max" }), fc.string({ unit: "binary" }));
const values = fc.anything({
  key: fc
    .oneof(text, fc.constantFrom("a", "b", "é", "ab", "10", "9"))
    .filter((key) => key !== "__proto__"),
  values: [
    text,
    fc.maxSafeInteger(),
    fc.constantFrom(...edges, true, false, null),
    fc.constantFrom(2n ** 53n, -(2n ** 53n), 2n ** 64n - 1n, -(2n ** 64n)),
    fc.uint8Array({ maxLength: 600, size: "max" }),
  ],
});

it("writes the same bytes, and reads them back", () => {
  fc.assert(
    fc.property(values, (value) => {
      const bytes = cborg.encode(value);
      expect(toHex(encode(value))).toBe(toHex(bytes));
      expect(decode(bytes, limits)).toEqual(value);
    }),
    { numRuns: 300 },
  );
});

it.each([
  ["long lengths and unsorted keys", "b90002616201616102", { b: 1, a: 2 }],
  ["an undefined field", "a2616101626f74f7", { a: 1 }],
  ["a tag", "d8404101", Uint8Array.of(1)],
  ["a float", "82f93e0001", [null, 1]],
])("reads %s only in a relay's frames", (_, hex, value) => {
  expect(new CborReader(fromHex(hex), false).read(4)).toStrictEqual(value);
  expect(readCbor(fromHex(hex), limits).ok).toBe(false);
});

it("admits what released devices do: a tag's number as an integer, only beyond the safe range", () => {
  expect(readCbor(fromHex("db0020000000000000"), limits)).toEqual({ ok: true, value: 2n ** 53n });
  expect(readCbor(fromHex("db001fffffffffffff"), limits).ok).toBe(false);
});
