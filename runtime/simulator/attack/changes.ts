/** Compares the values with which roles ended in an attacked session and in the honest one. */
import { canonicalText, hasHiddenState } from "../../value/canonical.ts";
import { Describer } from "../../value/exact.ts";
import type { End } from "../trial.ts";

/** A change is `unknown` if a function or a class instance may hide it. */
type Change = "same" | "other" | "unknown";

/** Compares one field of each of `ends` with that of the same device and role in `honest`. */
export function changeOf(
  field: "result" | "facts",
  ends: readonly End[],
  honest: readonly End[],
): Change {
  const changes = new Set(
    ends.map((end) => {
      const before = honest.find(({ device, role }) => device === end.device && role === end.role);
      return before === undefined ? "other" : compare(end[field], before[field]);
    }),
  );
  return changes.has("other") ? "other" : changes.has("unknown") ? "unknown" : "same";
}

function compare(value: unknown, before: unknown): Change {
  if (withoutHashes(canonicalText(value)) !== withoutHashes(canonicalText(before))) return "other";
  if (!hasHiddenState(value)) return "same";
  // Equal instances can have different fields, as curve points do, so this proves no difference.
  const [now, then] = [value, before].map((each) => new Describer().describe(each));
  const isSame = now?.isComplete === true && withoutHashes(now.text) === withoutHashes(then?.text);
  return isSame ? "same" : "unknown";
}

/** Removes event hashes, which depend on timing and so differ between runs. */
function withoutHashes(text = ""): string {
  return text.replaceAll(/\bhash"?: ?"[0-9a-f]{64}"/g, "");
}
