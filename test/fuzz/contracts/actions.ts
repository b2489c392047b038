/** The actions of a fuzzed contract: as functions that note what they are given, and as source that claims no more. */
import { accepted } from "../../../dsl/model/action.ts";
import { allSteps, isEventStep, receiversOf } from "../../../dsl/model/global.ts";
import type { Call } from "../../../dsl/model/global.ts";
import type { Chance } from "../../../runtime/simulator/world/chance.ts";
import type { Act, Facts, Global, Step } from "../steps.ts";
import type { Style } from "./source.ts";

/** One function that a role passes. */
interface Passed {
  /** The role, the labels of the calls around the step, its own label, and `run`, `accept` or `inputs`. */
  readonly path: readonly string[];
  readonly step: Step;
}

/** The fields that depend on the step. */
const VARYING = /^(?:[AP]\d+|turn|last|to)$/;

export class Actions {
  readonly #passed: readonly Passed[];
  /** By path, the fields that had a value in every call. */
  readonly #present = new Map<string, readonly string[]>();

  constructor(global: Global, style: Style) {
    this.#passed = Object.keys(global.roles).flatMap((role) => passedBy(global, [role], style));
  }

  /** How many of the functions were called. */
  get called(): number {
    return this.#present.size;
  }

  /** @param chance takes the decisions, to reach other branches than the program does */
  functions(chance?: Chance): object {
    return treeOf(this.#passed, ({ path, step }) => {
      if (path.at(-1) === "accept")
        return (_: unknown, known: Facts) => (this.#note(path, known), accepted);
      return (known: Facts) => {
        this.#note(path, known);
        if (step.verb !== "choice" || chance === undefined)
          return functionOf(step, path[0] ?? "")(known);
        return step.branches[chance.below(step.branches.length)]?.label;
      };
    });
  }

  /**
   * Compiles only if each function is wanted, and each field that its context's type promises had a value in every call.
   *
   * @param kept changes which fields count as present
   */
  source(kept = (_field: string) => true): string {
    const tree = treeOf(this.#passed, ({ path, step }) => {
      const fields = this.#present.get(path.join())?.filter(kept);
      const present = fields?.map((field) => `'${field}'`).join(" | ") ?? "string";
      const check = `within<${present || "never"}>(promised(known))`;
      return path.at(-1) === "accept"
        ? `@(_, known) => (${check}, accepted)@`
        : `@(known) => (${check}, ${answerOf(step)})@`;
    });
    const roles = Object.entries(tree).map(([role, entries]) => {
      const text = JSON.stringify(entries, undefined, 1).replaceAll(/"@|@"/g, "");
      return `export const ${role}: RoleActions<typeof fuzz, "${role}"> = ${text};`;
    });
    return [prelude, ...roles].join("\n");
  }

  #note(path: readonly string[], known: Facts): void {
    const before = this.#present.get(path.join()) ?? Object.keys(known);
    const present = before.filter((field) => VARYING.test(field) && known[field] !== undefined);
    this.#present.set(path.join(), present);
  }
}

const prelude = `import { accepted } from "../../dsl/index.ts";
import type { RoleActions } from "../../dsl/index.ts";
import type { fuzz } from "./generated/fuzz.protocol.ts";
type Varying = \`\${"A" | "P"}\${number}\` | "turn" | "last" | "to";
declare function promised<C>(known: C): keyof { [K in keyof C & Varying as undefined extends C[K] ? never : K]: K };
declare function within<Present>(promised: Present): void;`;

function passedBy(global: Global, around: readonly string[], style: Style): readonly Passed[] {
  const [role = ""] = around;
  const roles = Object.keys(global.roles);
  if (!roles.includes(role)) return [];
  return allSteps(global.steps).flatMap((step) => {
    const path = [...around, step.label];
    if (step.verb === "call") {
      const inner = passedBy(step.choreography as Global, path, style);
      const inputs = passesInputs(step, style).includes(role)
        ? [{ path: [...path, "inputs"], step }]
        : [];
      return [...inputs, ...(isContract(step.choreography as Global, style) ? inner : [])];
    }
    const runs = ownerIfOpen(step, style) === role;
    const checks = style.isMixed && isEventStep(step) && receiversOf(step, roles).includes(role);
    const parts = [...(runs ? ["run"] : []), ...(checks ? ["accept"] : [])];
    return parts.map((part) => ({ path: [...path, part], step }));
  });
}

/** A choreography that has all its code takes no actions, and so no private checks. */
export function isContract({ steps }: Global, style: Style): boolean {
  return allSteps(steps).some((step) =>
    step.verb === "call"
      ? isContract(step.choreography as Global, style) || passesInputs(step, style).length > 0
      : ownerIfOpen(step, style) !== undefined,
  );
}

function passesInputs({ label, inputs = {} }: Call<unknown>, style: Style): readonly string[] {
  return Object.keys(inputs).filter((role) => style.passes(label, role));
}

function ownerIfOpen(step: Step, style: Style): string | undefined {
  const hasFunction = step.verb === "choice" || (isEventStep(step) && !("pins" in step));
  const owner = step.verb === "local" ? step.at : hasFunction ? step.by : undefined;
  return owner !== undefined && style.passes(step.label, owner) ? owner : undefined;
}

function functionOf(step: Step, role: string): Act {
  if (step.verb === "call") return step.inputs?.[role] as Act;
  if (isEventStep(step)) return step.payload as Act;
  return Reflect.get(step, step.verb === "local" ? "action" : "decide") as Act;
}

function answerOf(step: Step): string {
  if (step.verb === "choice") return `'${step.branches[0]?.label}' as const`;
  return step.verb === "local" ? "''" : "{ text: '' }";
}

/** Nested objects by path. An entry with only `run` is that function. */
function treeOf(all: readonly Passed[], leaf: (passed: Passed) => unknown, depth = 0): object {
  const names = new Set(all.map(({ path }) => path[depth] ?? ""));
  const entries = [...names].map((name) => {
    const below = all.filter(({ path }) => path[depth] === name);
    const isLeaf = ({ path }: Passed) => path.length === depth + 1 || path[depth + 1] === "run";
    const [first] = below;
    return [name, first && below.every(isLeaf) ? leaf(first) : treeOf(below, leaf, depth + 1)];
  });
  return Object.fromEntries(entries) as object;
}
