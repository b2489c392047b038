/**
 * Checks how functions read threshold keys: only those that the header declares (AURA1842), and a
 * `share` only in a role's own action (AURA1841). The compiler refuses both, but not in JavaScript
 * or through `any`. The runtime refuses the reads that the source does not show.
 */
import type { ts } from "ts-morph";
import { keysOption } from "../../dsl/check/keys.ts";
import { nearest } from "../../dsl/check/problem.ts";
import { allSteps, ownerOf } from "../../dsl/model/global.ts";
import type { GlobalStep } from "../../dsl/model/global.ts";
import { everyone } from "../../dsl/model/role.ts";
import type { SourceProblem } from "../problem.ts";
import type { SourceChoreography } from "../read/choreography.ts";
import { isCode } from "../read/option-text.ts";
import { readsOf } from "../read/reads.ts";
import { expressionOf, placeOfNode } from "../read/source.ts";
import type { SourceCode } from "../read/source.ts";

/** A read that breaks a rule. */
interface WrongRead extends Pick<SourceProblem, "code" | "what" | "todo"> {
  readonly node: ts.Node;
}

/** The options that hold code, but not a function of a context. */
const withoutContext: ReadonlySet<string> = new Set(["event", "schema", "choreography", "retry"]);

/** The options whose function is a role's own action, unless the step is at `everyone`. */
const actionOptions: ReadonlySet<string> = new Set([
  "payload",
  "action",
  "decide",
  "undo",
  "inputs",
]);

export function checkKeyReads({ global, places }: SourceChoreography): readonly SourceProblem[] {
  // The header's `within` belongs to many steps, and so can a helper.
  const problems = new Map<ts.Node, SourceProblem>();
  for (const step of allSteps(global.steps)) {
    for (const { node, ...fault } of wrongReadsIn(step, global.keys ?? [])) {
      if (problems.has(node)) continue;
      const place = placeOfNode(node);
      const stepPlace = places.get(step);
      const isInOtherFile = stepPlace !== undefined && stepPlace.file !== place.file;
      const where = { protocol: global.name, step: step.label };
      problems.set(node, {
        ...fault,
        ...where,
        places: [place, ...(isInOtherFile ? [stepPlace] : [])],
      });
    }
  }
  return [...problems.values()];
}

function wrongReadsIn(
  step: GlobalStep<SourceCode>,
  declared: readonly string[],
): readonly WrongRead[] {
  return functionsOf(step).flatMap(([option, code]) => {
    // The context is the second parameter of `accept`, after the payload.
    const keys = readsOf(code, option === "accept" ? 1 : 0).within("keys");
    const isOwn = actionOptions.has(option) && ownerOf(step) !== everyone;
    return [...keys.names].flatMap(([name, node]) => {
      // A helper may serve several choreographies, and test which keys it has.
      if (!declared.includes(name))
        return isInline(node, code) ? undeclared(name, node, declared) : [];
      const share = isOwn ? undefined : keys.within(name).names.get("share");
      return share === undefined ? [] : forbiddenShare(name, share, option);
    });
  });
}

function functionsOf(
  step: GlobalStep<SourceCode>,
): readonly (readonly [option: string, code: SourceCode])[] {
  const inputs = step.verb === "call" ? Object.values(step.inputs ?? {}) : [];
  return [
    ...Object.entries<unknown>({ ...step }).flatMap(([option, code]) =>
      isCode(code) && !withoutContext.has(option) ? [[option, code] as const] : [],
    ),
    ...inputs.map((code) => ["inputs", code] as const),
  ];
}

function isInline(node: ts.Node, code: SourceCode): boolean {
  const inline = expressionOf(code)?.compilerNode;
  return (
    inline?.getSourceFile() === node.getSourceFile() &&
    inline.pos <= node.pos &&
    node.end <= inline.end
  );
}

function undeclared(name: string, node: ts.Node, declared: readonly string[]): WrongRead {
  const meant = nearest(name, declared);
  return {
    code: "AURA1842",
    node,
    what: `the header does not declare the key '${name}'`,
    todo:
      meant === undefined
        ? `Write ${keysOption([...declared, name])} in the header`
        : `Write '${meant}'`,
  };
}

function forbiddenShare(name: string, node: ts.Node, option: string): WrongRead {
  return {
    code: "AURA1841",
    node,
    what: `the share of '${name}' is one device's secret, and this function is not a role's own action`,
    todo:
      option === "accept"
        ? "Check the message against the key's verifyingShare(author)"
        : "Read it in a payload or a local step of one role, and use the key's publicPackage here",
  };
}
