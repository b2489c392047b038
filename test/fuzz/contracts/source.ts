/** A fuzzed program as the source of a contract. */
import type { Branch, EventStep } from "../../../dsl/model/global.ts";
import { everyone } from "../../../dsl/model/role.ts";
import { Chance } from "../../../runtime/simulator/world/chance.ts";
import type { Act, Global, List, Step } from "../steps.ts";
import { allowingRisks } from "../allow.ts";

/** How a program is written. Each choice goes by the label, so that the copies of a step are alike. */
export class Style {
  readonly seed: number;
  /** Some steps keep their function, event or deadline, and receivers add private checks. */
  readonly isMixed: boolean;

  constructor(seed: number, isMixed: boolean) {
    [this.seed, this.isMixed] = [seed, isMixed];
  }

  /** Whether the step has this as an inline choreography would. */
  keeps(part: "function" | "event" | "within", label: string): boolean {
    return this.isMixed && new Chance(this.seed, part, label).happens(0.5);
  }

  /** Whether the role `owner` passes the step's function. */
  passes(label: string, owner: string): boolean {
    return owner !== everyone && !this.keeps("function", label);
  }
}

/** Where the deadline of a message is written, unless its style keeps its own. */
type Within = "header" | "step";

/** For a file two folders below the repository's root. Its main choreography is `fuzz`. */
export function contractSource(global: Global, style: Style, within: Within = "header"): string {
  const writer = new Writer(style, within);
  writer.declare(global);
  return [
    'import { z } from "zod";',
    'import { choreography, event, everyone, many, one, type } from "../../dsl/index.ts";',
    'import { digest, oneOf } from "../../test/fuzz/digest.ts";',
    'export const Said = event("Said", z.object({ text: z.string() }), "device");',
    ...writer.declarations.map(allowingRisks),
  ].join("\n");
}

const quoted = (value: unknown): string => JSON.stringify(value);
const place = (at: string): string => (at === everyone ? "everyone" : quoted(at));

function selections(step: Step): readonly string[] {
  return Object.entries(step)
    .filter(([option]) => option === "only" || option === "toOnly")
    .map(
      ([option, select]) =>
        `${option}: (known) => oneOf(["dave", "erin"], ${quoted((select as Act).name)}, "everyone", known)`,
    );
}

class Writer {
  /** Each callee comes before its callers. */
  readonly declarations: string[] = [];
  readonly #names = new Map<Global, string>();
  readonly #style: Style;
  readonly #within: Within;

  constructor(style: Style, within: Within) {
    this.#style = style;
    this.#within = within;
  }

  /** @returns the name of its constant */
  declare(global: Global): string {
    const known = this.#names.get(global);
    if (known !== undefined) return known;
    const name = this.#names.size === 0 ? "fuzz" : `sub${this.#names.size}`;
    this.#names.set(global, name);
    const roles = Object.entries(global.roles).map(([role, kind]) => `${role}: ${kind}`);
    const head = `roles: { ${roles.join(", ")} }, session: ${quoted(global.session)}, within: 1000, device: type<{ text?: string }>(), rerun: true, sealed: false`;
    const chain = `${this.#chain(global.steps)}\n.returns(${quoted(global.results ?? global.result ?? "nothing")})`;
    this.declarations.push(`export const ${name} = choreography("${name}", { ${head} })${chain};`);
    return name;
  }

  #chain(steps: List): string {
    return steps
      .map(
        (step) => `\n.${step.verb}(${[quoted(step.label), ...this.#arguments(step)].join(", ")})`,
      )
      .join("");
  }

  #parts(parts: readonly Branch<unknown>[]): string {
    return `{${parts.map(({ label, steps }) => `\n${label}: (b) => b${this.#chain(steps)},`).join("")}\n}`;
  }

  #arguments(step: Step): readonly string[] {
    if (step.verb === "again") return [];
    if (step.verb === "parallel")
      return [
        this.#parts(step.blocks),
        ...(step.first !== undefined ? [`{ first: "${step.first}" }`] : []),
      ];
    const options = `{ ${this.#options(step).join(", ")} }`;
    return step.verb === "rec" ? [options, `(b) => b${this.#chain(step.steps)}`] : [options];
  }

  #options(step: Exclude<Step, { readonly verb: "again" | "parallel" }>): readonly string[] {
    const label = quoted(step.label);
    switch (step.verb) {
      case "local": {
        const action = `action: (known) => digest(${label}, ${quoted(step.at)})(known)`;
        const isPassed = this.#style.passes(step.label, step.at);
        return [`at: ${place(step.at)}`, isPassed ? "result: type<string>()" : action];
      }
      case "choice": {
        const names = quoted(step.branches.map((branch) => branch.label));
        const decide = `decide: (known) => oneOf(${names}, ${label}, ${quoted(step.by)}, known)`;
        const inline = this.#style.passes(step.label, step.by) ? [] : [decide];
        return [
          `by: ${place(step.by)}`,
          ...selections(step),
          ...inline,
          `branches: ${this.#parts(step.branches)}`,
        ];
      }
      case "rec": {
        const last = (step.last ?? []).map((name) => `${name}: unknown`).join("; ");
        return [`atMost: ${quoted(step.atMost)}`, `last: type<{ ${last} }>()`];
      }
      case "wait":
        return [`at: ${place(step.at)}`, `epochs: ${quoted(step.epochs)}`];
      case "abort":
        return [`by: ${quoted(step.by)}`, `reason: ${quoted(step.reason)}`];
      case "call": {
        const callee = this.declare(step.choreography as Global);
        const inputs = Object.keys(step.inputs ?? {}).map((role) =>
          this.#style.passes(step.label, role)
            ? `${role}: "passed"`
            : `${role}: (known) => ({ text: digest(${label}, "${role}")(known) })`,
        );
        return [
          `choreography: ${callee}`,
          `roles: ${quoted(step.roles)}`,
          "params: () => ({})",
          ...(inputs.length === 0 ? [] : [`inputs: { ${inputs.join(", ")} }`]),
          ...(step.each === undefined ? [] : ['each: "f", atLeast: "all", within: 1000']),
        ];
      }
      case "check":
      case "acquire":
      case "release":
        throw new TypeError(`the fuzzer makes no ${step.verb}`);
      default:
        return this.#message(step);
    }
  }

  #message(step: EventStep<unknown>): readonly string[] {
    const { label, by } = step;
    const style = this.#style;
    const plain = Object.entries(step)
      .filter(([name]) => ["by", "to", "atLeast", "onTimeout", "pins", "failover"].includes(name))
      .map(([name, value]) => `${name}: ${quoted(value)}`);
    if (this.#within === "step" || style.keeps("within", label)) plain.push("within: 1000");
    if ("pins" in step) return plain;
    const payload = `payload: (known) => ({ text: digest("${label}", "${by}")(known) })`;
    return [
      ...plain,
      ...selections(step),
      style.keeps("event", label) ? "event: Said" : "schema: z.object({ text: z.string() })",
      ...(style.passes(label, by) ? [] : [payload]),
    ];
  }
}
