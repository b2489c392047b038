import bs58check from "bs58check";
import fc from "fast-check";
import { expect, it } from "vitest";
import { documentIdOf } from "../../../../agent/network/room/document-id.ts";

it("encodes as Automerge's library does, with any number of leading zeros", () => {
  const bytes = fc.uint8Array({ minLength: 16, maxLength: 16 });
  fc.assert(
    fc.property(bytes, (id) => {
      for (let zeros = 0; zeros <= id.length; zeros += 1)
        expect(documentIdOf(id.fill(0, 0, zeros))).toBe(bs58check.encode(id));
    }),
  );
});
