/**
 * Avoids blaming an honest author whose device computed different values than this one, as with
 * another library version. A *computed value* is one that each device works out for itself: the
 * result of a shared computation or of a call, or params or a payload that a schema transformed.
 * Before an event, its author writes hashes (*commitments*) of the computed values that the event
 * depends on. The receiver compares them with its own values:
 * - If the payload or the params differ, the event does not count, and nobody is blamed.
 * - If `accept` rejects the event, its author is blamed only if every computed value that `accept`
 *   read is known to be the same.
 *
 * A false commitment cannot be proved false. It spares a Byzantine author the blame, but never
 * makes an event count.
 */
import type { Verdict } from "../../../dsl/model/action.ts";
import type { Wanted } from "../../interpreter/instruction.ts";
import type { ExplainedVerdict } from "../actions/views.ts";
import { nodesOf } from "../role/computed.ts";
import type { Comparison, NamedValue } from "../role/computed.ts";
import type { RoleEnv } from "../role/role-env.ts";
import type { Hashes } from "../send/computed-record.ts";

/**
 * Returns the author's commitments, without the hash of the parsed payload if that hash is for
 * another payload than the one that arrived. An author that restarts after writing its commitments
 * may send another payload than it committed to.
 * @param wire the payload as it arrived, before parsing. It is compared with the commitment named
 * `wire`
 */
export function withoutStalePayloadHash(hashes: Hashes, wire: unknown, env: RoleEnv): Hashes {
  if (hashes["payload"] === undefined || compare(wire, hashes["wire"], env) === "same")
    return hashes;
  const { payload: _, ...others } = hashes;
  return others;
}

/**
 * Returns a verdict that ignores the event without blame, if the author's schema gave another value
 * for the payload or the params. Returns `undefined` otherwise.
 */
export function differentReading(
  payload: unknown,
  hashes: Hashes,
  env: RoleEnv,
): ExplainedVerdict | undefined {
  const { params } = env.session;
  const differs = (name: string, value: unknown): boolean =>
    name in hashes && compare(value, hashes[name], env) === "differs";
  const name = differs("payload", payload)
    ? "payload"
    : differs("params", params)
      ? "params"
      : undefined;
  if (name === undefined) return undefined;
  const explanation = `its author's schema gives another value for the ${name}`;
  return { accepted: false, explanation, differs: true };
}

/** One call of `accept`, and the values that it used. */
interface Check {
  /** The wait that the checked event is for, with the values that the role knew then. */
  readonly wanted: Wanted;
  readonly payload: unknown;
  /** True if this device's schema transformed the payload. */
  readonly isTransformed: boolean;
  /** The labels of the steps whose values `accept` read. */
  readonly reads: ReadonlySet<string>;
}

/**
 * Returns the verdict of `accept`, but turns a rejection into "does not count, no blame" if
 * `accept` read a computed value that differs from the author's, or that cannot be compared with
 * it. If it read the result of one of this role's actions that depends on a computed value, all
 * computed values are compared.
 * @param hashes the author's commitments, by the name of each value
 */
export function fairVerdict(
  verdict: Verdict,
  { wanted, payload, isTransformed, reads }: Check,
  hashes: Hashes,
  env: RoleEnv,
): Verdict | ExplainedVerdict {
  const { computed, scripts } = env;
  if (verdict.accepted || verdict.reason === undefined) return verdict;
  const readsDerived = [...reads].some((label) => computed.derived.has(label));
  const authorScript = scripts[wanted.from];
  const isKnownToAuthor = (label: string): boolean =>
    authorScript === undefined || label === "params" || nodesOf(authorScript, label).length > 0;
  const values: readonly NamedValue[] = [
    ...computed.valuesIn(wanted).filter(({ label }) => readsDerived || reads.has(label)),
    { name: "payload", label: "", value: payload },
  ];
  // Compare each value whose hash the author published, or should have published.
  const mustCompare = ({ name, label }: NamedValue): boolean =>
    name in hashes ||
    (name === "payload" ? isTransformed : computed.labels.has(label) && isKnownToAuthor(label));
  const unconfirmed = values
    .filter(mustCompare)
    .map(({ name, value }) => ({ name, result: compare(value, hashes[name], env) }))
    .filter(({ result }) => result !== "same");
  // Name a known difference in preference to a value that could not be compared.
  const worst = unconfirmed.find(({ result }) => result === "differs") ?? unconfirmed[0];
  if (worst === undefined) return verdict;
  const differs = worst.result === "differs";
  const why = differs ? "its author computed differently" : "cannot be compared with its author's";
  const explanation = `accept rejected it as ${verdict.reason} after reading '${worst.name}', which ${why}`;
  return { accepted: false, explanation, differs };
}

/**
 * Compares this device's value with the author's hash of it. The result is `same`, `differs` or
 * `unknown`.
 */
function compare(value: unknown, hash: unknown, { computed }: RoleEnv): Comparison {
  return computed.compare(computed.describer.describe(value), hash);
}
