/**
 * Keeps sealed values (those encrypted to one device) out of a call's `SessionOpened` record, which
 * normally lists its params. Every participant computes a call's params itself, so params derived
 * from a sealed value can be left off the ledger. Even a hash would let a reader test guesses. The value
 * of a role's own `local` step, which a call of that role alone can read, counts as sealed too.
 */
import type { Script, ScriptNode } from "../../../dsl/projection/script.ts";
import { callAuthor } from "../../interpreter/instruction.ts";
import type { Action, Facts } from "../../interpreter/instruction.ts";
import { scriptFacts } from "../../interpreter/script-facts.ts";
import { watchReads } from "../actions/reads.ts";
import type { RoleSecret } from "../journal/secret.ts";
import type { RoleEnv } from "../role/role-env.ts";

export class SealedParams {
  readonly #env: RoleEnv;
  #labels: ReadonlySet<string> | undefined;
  readonly #callsWithSealedParams = new Set<string>();

  /** Starts tracking which of a role's calls have params that derive from a sealed value. */
  constructor(env: RoleEnv) {
    this.#env = env;
  }

  /**
   * Wraps a call's `params` function to detect reads of sealed values. The function is
   * deterministic, so all players see the same reads.
   */
  track(call: string, params: Action): Action {
    const { script, call: site, secret } = this.#env;
    const labels = (this.#labels ??= sealedLabels(script, site?.hasSealedParams ?? false, secret));
    this.#callsWithSealedParams.delete(call);
    if (labels.size === 0) return params;
    return (context: Facts) => {
      const watched = watchReads(context, labels, () => this.#callsWithSealedParams.add(call));
      return callAuthor(params, watched);
    };
  }

  /** Checks whether the call's latest params were computed from a sealed value. */
  has(call: string): boolean {
    return this.#callsWithSealedParams.has(call);
  }
}

/**
 * Returns the context fields that hold a sealed value, or the result of a step that had access to
 * one.
 */
function sealedLabels(
  script: Script,
  hasSealedParams: boolean,
  secret: RoleSecret,
): ReadonlySet<string> {
  const labels = new Set(hasSealedParams ? ["params"] : []);
  const canReadSealed = (label: string, given: readonly string[] = [...labels]): boolean => {
    const loops = script.recursions?.filter(({ steps }) => steps.includes(label)) ?? [];
    const last = loops.flatMap(({ agreed = [] }) => agreed);
    return ["params", ...given, ...last].some((each) => labels.has(each));
  };
  const isSealed = (node: ScriptNode): boolean => {
    // A call's id depends on whether its params are withheld, so a role that 0.5 began must not change that.
    if (node.instruction === "Compute")
      return (
        (node.given === undefined && secret.hasCurrentRules) ||
        canReadSealed(node.label, node.given)
      );
    if (node.instruction !== "RunSubProtocol") return "sealed" in node || "sealedTo" in node;
    const inner = sealedLabels(node.script, canReadSealed(node.label, node.given), secret);
    return scriptFacts(node.script).nodes.some(
      ({ instruction, label = "" }) => instruction === "Return" && inner.has(label),
    );
  };
  for (let size = -1; size < labels.size;) {
    size = labels.size;
    for (const node of scriptFacts(script).nodes) if (isSealed(node)) labels.add(node.label ?? "");
  }
  return labels;
}
