/**
 * Steps whose actions say all that they are given: a wrong fact somewhere is a wrong event later.
 *
 * A label says who knows the value: `A` all alike, `P` those whom it is for.
 */
import { notationOf } from "../../codegen/scribble/notation.ts";
import { allSteps, branchOf } from "../../dsl/model/global.ts";
import type { Branch, GlobalStep, GlobalType, Steps } from "../../dsl/model/global.ts";
import { Pinned, hashesOf } from "../../dsl/model/pinned.ts";
import { knowledgeIn } from "../../dsl/model/knowledge.ts";
import { everyone } from "../../dsl/model/role.ts";
import { present } from "../../dsl/support/defined-fields.ts";
import { GaveUp, Said } from "../runtime/scripts.ts";
import { digest, oneOf } from "./digest.ts";

export { again, parallel } from "../dsl/steps.ts";
export { valueText } from "./digest.ts";

export type Facts = Readonly<Record<string, unknown>>;
export type Act = (known: Facts) => unknown;
export type Step = GlobalStep<unknown>;
export type List = Steps<unknown>;
export type Global = GlobalType<unknown>;

/** Longer than any run takes. */
const within = 1000;

const actions = new Map<string, Act>();

/** One function a name: where a step stands in two branches, it is the same. */
function once(name: string, act: Act): Act {
  const action = actions.get(name) ?? act;
  actions.set(name, action);
  return action;
}

/** What every event says. */
export function said(label: string, by: string) {
  const text = digest(label, by);
  const payload = once(`payload ${label}`, (known) => ({ text: text(known) }));
  return { label, by, event: Said, within, payload } as const;
}

/** One tells another, or everyone. */
export function tell(label: string, by: string, to = everyone as string): Step {
  if (to === everyone) return { verb: "broadcast", ...said(label, by) };
  return { verb: "send", to, ...said(label, by) };
}

/** Names the events of a collect that count. */
export function pin(label: string, by: string, pins: string): Step {
  const payload = once(`pin ${pins}`, hashesOf(pins) as Act);
  return { verb: "broadcast", label, by, pins, event: Pinned, payload, within };
}

/** The members of the family `f`. */
const family = ["dave", "erin"] as const;

/** Selects a member of the family from what all agree on. The function has `name`, by which its source is written. */
function selector(name: string): Act {
  const select: Act = (known) => oneOf(family, name, everyone, known);
  return once(name, Object.defineProperty(select, "name", { value: name }));
}

/** One of the family writes. Steps with the same `selection` select the same member. */
export function tellAsNamed(label: string, to = everyone as string, selection = label): Step {
  return { ...tell(label, "f", to), only: selector(`only ${selection}`) } as Step;
}

/** The same `send` to the family, for one member alone. */
export function toOneMember(step: Step): Step {
  return { ...step, toOnly: selector(`toOnly ${step.label}`) } as Step;
}

export function compute(label: string, at: string): Step {
  return { verb: "local", label, at, action: once(`action ${label}`, digest(label, at)) };
}

export function abort(by: string): Step {
  return { verb: "abort", label: "abort", by, reason: "enough", within };
}

export function rec(label: string, ...steps: List): Step {
  // Each turn reads all that is known where the one before goes again.
  const { before } = knowledgeIn({ roles: {}, steps });
  const ways = allSteps(steps).filter((step) => step.verb === "again" && step.label === label);
  const known = new Set(ways.flatMap((way) => [...(before.get(way)?.keys() ?? [])]));
  const last = [...known].filter((name) => /^[AP]\d+$/.test(name));
  return { verb: "rec", label, atMost: 30, last, steps };
}

/** Any of the branches, by what is known. In the family, the member that writes the first branch decides. */
export function choice(by: string, ...branches: readonly List[]): Step {
  const named = branches.map(branchOf);
  const names = named.map(({ label }) => label);
  const label = names.join(" | ");
  const decide = once(`decide ${by} ${label}`, (known) => oneOf(names, label, by, known));
  const first = branches[0]?.[0];
  const member = by === "f" && first !== undefined && "only" in first ? { only: first.only } : {};
  return { verb: "choice", label, by, ...member, decide, branches: named };
}

/** Everybody plays the role of the same name. */
export function call(label: string, global: Global): Step {
  const { name, roles, result, results, steps } = global;
  const callee = { name, roles, steps, ...present({ result, results }) };
  const players = Object.fromEntries(Object.keys(roles).map((role) => [role, role]));
  const params = once("params", () => ({}));
  return { verb: "call", label, choreography: global, callee, roles: players, params };
}

/** These roles compute the callee's `device` from all that they know. */
export function withInputs(step: Step, roles: readonly string[]): Step {
  const inputsOf = (role: string) =>
    once(`inputs ${step.label} ${role}`, (known) => ({ text: digest(step.label, role)(known) }));
  const inputs = Object.fromEntries(roles.map((role) => [role, inputsOf(role)]));
  return step.verb === "call" && roles.length > 0 ? { ...step, inputs } : step;
}

/** A session for each member of `f`. All must complete, so that the value does not depend on the schedule. */
export function withEach(step: Step): Step {
  return step.verb === "call" ? { ...step, each: "f", atLeast: "all", within } : step;
}

/** A choreography of these steps; its notation follows from them. */
export function globalOf(
  roles: Global["roles"],
  steps: List,
  more: Partial<Pick<Global, "name" | "result" | "results">> = {},
): Global {
  const own = steps.map(ownStep);
  return { name: "fuzz", roles, session: notationOf(own), abort: GaveUp, steps: own, ...more };
}

/** Each place has a step of its own, as in what an author writes: what is known there goes by it. */
function ownStep(step: Step): Step {
  const inside = (parts: readonly Branch<unknown>[]) =>
    parts.map((part) => ({ ...part, steps: part.steps.map(ownStep) }));
  switch (step.verb) {
    case "choice":
      return { ...step, branches: inside(step.branches) };
    case "parallel":
      return { ...step, blocks: inside(step.blocks) };
    case "rec":
      return { ...step, steps: step.steps.map(ownStep) };
    default:
      return { ...step };
  }
}

/** Whether it, or one that it calls, gives its session up. */
export function givesUp({ steps }: Pick<Global, "steps">): boolean {
  return allSteps(steps).some(
    (step) => step.verb === "abort" || (step.verb === "call" && givesUp(step.callee)),
  );
}
