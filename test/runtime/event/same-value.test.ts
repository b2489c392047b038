import fc from "fast-check";
import { expect, test } from "vitest";

import { canonicalText, sameValue } from "../../../runtime/value/canonical.ts";

test("two records are the same value exactly if their canonical texts are equal", () => {
  const field = fc.constantFrom<unknown>(0, -0, 1, 1n, "1", Number.NaN, null, undefined, {}, [1]);
  const record = fc.dictionary(fc.constantFrom("a", "b"), field);
  fc.assert(
    fc.property(record, record, (a, b) => {
      expect(sameValue(a, b)).toBe(canonicalText(a) === canonicalText(b));
    }),
    { seed: 1, numRuns: 2000 },
  );
});
