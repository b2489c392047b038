import fc from "fast-check";
import { expect, it } from "vitest";
import { withKeyId } from "../../../../hosts/device/account/secrets/data-keys.ts";
import {
  isPieceOf,
  joinPieces,
  splitKeys,
} from "../../../../hosts/device/account/secrets/pieces.ts";
import { toHex } from "../../../../runtime/crypto/hash.ts";
import { found } from "../../../runtime/stage.ts";

const GUARDIANS = ["bob", "cy", "di", "eve", "fay"];
const keys = fc
  .array(fc.uint8Array({ minLength: 32, maxLength: 32 }), { minLength: 1, maxLength: 4 })
  .map((all) => all.map(withKeyId));

it("opens the keys with any threshold of pieces, and with no fewer", () => {
  const some = fc.shuffledSubarray(GUARDIANS, { minLength: 1 });
  const property = fc.property(
    keys,
    fc.integer({ min: 1, max: 5 }),
    some,
    (batch, threshold, ids) => {
      const { split, pieces } = splitKeys(batch, { members: GUARDIANS, threshold });
      const given = new Map(ids.map((id) => [id, found(pieces[GUARDIANS.indexOf(id)])]));
      expect([...given].every(([id, piece]) => isPieceOf(split, id, piece))).toBe(true);
      expect(joinPieces(split, given)).toEqual(
        ids.length < threshold ? [] : batch.map(({ key }) => key),
      );
    },
  );
  fc.assert(property, { seed: 1, numRuns: 100 });
});

it("gives unrelated pieces for another sharing, and refuses another guardian's", () => {
  const batch = [withKeyId(new Uint8Array(32).fill(1))];
  const splits = [GUARDIANS, GUARDIANS.slice(1)].flatMap((members) =>
    [2, 3].map((threshold) => splitKeys(batch, { members, threshold })),
  );
  const all = splits.flatMap(({ pieces }) => pieces.map(toHex));
  expect(new Set(all).size).toBe(all.length);
  const { split, pieces } = found(splits[0]);
  expect(["cy", "stranger"].map((id) => isPieceOf(split, id, pieces[0]))).toEqual([false, false]);
});
