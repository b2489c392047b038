/**
 * Finds the steps that are prompts (their action is `ask`, so they wait for a person), and the
 * schema that each answer must fit. With these, any process can validate an answer without running
 * the role. It also finds the `once` steps.
 */
import { isPassed } from "../../../dsl/model/contract.ts";
import { allNodes, isEventWrite } from "../../../dsl/projection/script.ts";
import type { Script, ScriptNode } from "../../../dsl/projection/script.ts";
import { getOrMake } from "../../../runtime/get-or-make.ts";
import { scriptFacts } from "../../../runtime/interpreter/script-facts.ts";
import { isAsk } from "../../../runtime/session/actions/asking.ts";
import type { Expected } from "../../../runtime/session/actions/check-answer.ts";
import { takesOptionalAction } from "../../../runtime/session/actions/empty-message.ts";
import { versionsOf } from "../../../runtime/session/open/versions.ts";
import { secretFields } from "../../../runtime/value/secret-fields.ts";
import type { SecretFields } from "../../../runtime/value/secret-fields.ts";

/**
 * The expected answers, by the prompt's `step`. A label can occur in several branches, with a
 * different schema in each.
 */
type AskedSteps = ReadonlyMap<string, readonly Expected[]>;

const cache = new WeakMap<Script, AskedSteps>();

/**
 * Returns the steps that may be prompts, with their expected answers. Besides steps whose action is
 * `ask`, that includes those whose action the application supplies later, since it may supply
 * `ask`.
 */
export function askedSteps(script: Script): AskedSteps {
  return getOrMake(cache, script, () => {
    const steps = new Map<string, Expected[]>();
    for (const { step, node } of stepsIn(script).filter(mayBePrompt))
      getOrMake(steps, step, () => []).push(expectedAt(node));
    return steps;
  });
}

/** Returns the fields of a step's answer that are marked secret in any version of the protocol. */
export function askedSecrets(served: Parameters<typeof versionsOf>[0], step: string): SecretFields {
  return versionsOf(served)
    .flatMap(({ scripts }) => Object.values(scripts))
    .flatMap((script) => askedSteps(script).get(step) ?? [])
    .flatMap(({ writes }) => secretFields(writes?.event.schema));
}

const boundCache = new WeakMap<Script, readonly string[]>();

/**
 * Returns the steps that certainly are prompts, in a script into which the application's actions
 * have been bound.
 */
export function promptedSteps(bound: Script): readonly string[] {
  return getOrMake(boundCache, bound, () => [
    ...new Set(stepsIn(bound).flatMap(({ step, node }) => (isPrompt(node) ? step : []))),
  ]);
}

/** Returns a `local` step of a bound script that is a prompt, but has no schema for its answer. */
export function uncheckedPrompt(bound: Script): string | undefined {
  return stepsIn(bound).find(({ node }) => lacksSchema(node) && isPrompt(node))?.step;
}

/** Returns true if passing `ask` as one of the script's actions could make such a step. */
export function mayHaveUncheckedPrompt(script: Script): boolean {
  return stepsIn(script).some((found) => lacksSchema(found.node) && mayBePrompt(found));
}

function lacksSchema(node: ScriptNode): boolean {
  return node.instruction === "Compute" && node.schema === undefined;
}

function isPrompt(node: ScriptNode): boolean {
  return Object.values(node).some(isAsk);
}

function mayBePrompt({ node, script }: FoundStep): boolean {
  return (
    isPrompt(node) || Object.values(node).some(isPassed) || takesOptionalAction(node, [script])
  );
}

const loopCache = new WeakMap<Script, ReadonlySet<string>>();

/**
 * Returns the steps inside a loop, also through a call. It omits interrupts, which are meant for
 * whichever iteration is running.
 */
export function loopedSteps(script: Script): ReadonlySet<string> {
  return getOrMake(loopCache, script, () => {
    const { nodes } = scriptFacts(script);
    const looped = new Set(allNodes(nodes.filter(({ instruction }) => instruction === "Loop")));
    const steps = nodes.flatMap((node) => {
      if (node.instruction !== "RunSubProtocol")
        return looped.has(node) && !("interrupts" in node) ? (node.label ?? []) : [];
      const inner = looped.has(node)
        ? stepsIn(node.script).flatMap((each) => ("interrupts" in each.node ? [] : each.step))
        : [...loopedSteps(node.script)];
      return inner.map((step) => `${node.label}.${step}`);
    });
    return new Set(steps);
  });
}

/** A step of a script or of one of its calls. */
export interface FoundStep {
  /** The step's label, after those of the calls around it. */
  readonly step: string;
  readonly node: ScriptNode;
  /** The script that has the node, which is the callee's for a step in a call. */
  readonly script: Script;
}

/**
 * Returns the steps that have a side effect.
 * @param passedUndos the labels of the steps for which a client passes an `undo`
 */
export function onceSteps(
  script: Script,
  passedUndos: readonly string[] = [],
): readonly FoundStep[] {
  return stepsIn(script).filter(
    ({ node }) => "once" in node || (isEventWrite(node) && passedUndos.includes(node.label)),
  );
}

function stepsIn(script: Script, prefix = ""): readonly FoundStep[] {
  return scriptFacts(script).nodes.flatMap((node) => {
    const step = `${prefix}${node.label}`;
    return node.instruction === "RunSubProtocol"
      ? stepsIn(node.script, `${step}.`)
      : { step, node, script };
  });
}

function expectedAt(node: ScriptNode): Expected {
  if (node.instruction === "Branch") return { branches: Object.keys(node.branches) };
  if (node.instruction === "Compute") return { schema: node.schema };
  if (!isEventWrite(node)) return {};
  return { writes: { event: node.event, isSealed: node.sealedTo !== undefined } };
}
