/**
 * Finds the steps that are prompts (their action is `ask`, so they wait for a person), and the
 * schema that each answer must fit. With these, any process can validate an answer without running
 * the role.
 */
import { isPassed } from "../../../dsl/model/contract.ts";
import { isEventWrite } from "../../../dsl/projection/script.ts";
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
    for (const [step, expected] of stepsIn(script, "", mayBePrompt))
      getOrMake(steps, step, () => []).push(expected);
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
  return getOrMake(boundCache, bound, () => [...new Map(stepsIn(bound, "", isPrompt)).keys()]);
}

function isPrompt(node: ScriptNode): boolean {
  return Object.values(node).some(isAsk);
}

function mayBePrompt(node: ScriptNode, script: Script): boolean {
  return (
    isPrompt(node) || Object.values(node).some(isPassed) || takesOptionalAction(node, [script])
  );
}

/**
 * Lists the matching steps of a script and of its calls, each with its dotted path and the answer
 * that it expects.
 */
function stepsIn(
  script: Script,
  prefix: string,
  isWanted: typeof mayBePrompt,
): readonly (readonly [string, Expected])[] {
  return scriptFacts(script).nodes.flatMap((node) => {
    const step = `${prefix}${node.label}`;
    if (node.instruction === "RunSubProtocol") return stepsIn(node.script, `${step}.`, isWanted);
    if (!isWanted(node, script)) return [];
    if (node.instruction === "Branch") return [[step, { branches: Object.keys(node.branches) }]];
    if (!isEventWrite(node)) return [[step, {}]];
    return [[step, { writes: { event: node.event, isSealed: node.sealedTo !== undefined } }]];
  });
}
