/**
 * Checks that shared functions, the ones that every device runs, are deterministic and read only
 * values that are equal on all devices (AURA1807). This needs their source text, so only the
 * generator can do it.
 *
 * No message carries such a function's result, so devices would diverge if it differed. For
 * example, a choice by `everyone` that decides by `Date.now()` could send two devices down
 * different branches. A function's *context* is its argument, which holds fields such as `params`,
 * and the values of earlier steps under their labels.
 */
import type { SourceFile } from "ts-morph";
import { isDated } from "../../dsl/model/dates.ts";
import { allSteps, ownerOf } from "../../dsl/model/global.ts";
import type { GlobalStep, Steps } from "../../dsl/model/global.ts";
import { agreedBy, knowledgeIn } from "../../dsl/model/knowledge.ts";
import type { KnownFacts } from "../../dsl/model/knowledge.ts";
import { everyone } from "../../dsl/model/role.ts";
import type { SourceProblem } from "../problem.ts";
import type { SourceChoreography } from "../read/choreography.ts";
import { localTimeAt } from "../reach/ambient.ts";
import { findNondeterminism } from "../reach/determinism.ts";
import type { Nondeterminism } from "../reach/determinism.ts";
import { graphOf } from "../reach/graph.ts";
import { readsOf } from "../read/reads.ts";
import { expressionOf, placeOfNode } from "../read/source.ts";
import type { SourceCode } from "../read/source.ts";
import { isCode } from "../read/option-text.ts";
import { failoverAdvice, nondeterminismAdvice, readAdvice } from "./read-advice.ts";

/**
 * The context fields that any shared function may read, besides the values of *agreed* steps, which
 * are the same on every device.
 */
const commonFields = [
  "params",
  "keys",
  "session",
  "participants",
  "turn",
  "last",
  "idempotencyKey",
];
/**
 * The context fields that differ between devices. A shared function may read them only with
 * `unblinds`, by which its author declares that a private blinding cancels out of the result.
 */
const perDeviceFields = ["self", "device", "entropy", "signal", "account", "epoch"];

const timeZoneAdvice = "Use the getUTC and setUTC methods";
const exemption =
  "if it cannot affect the result, as with a cache or a logger, mark its declaration /** @deterministic */";

/**
 * The options that hold a timeout or a count. A function in one of them may read only
 * `amountFields`.
 */
const amountOptions = new Set(["within", "epochs", "atLeast", "atMost"]);
const amountFields: ReadonlySet<string> = new Set(["params", "participants", "keys", "turn"]);

/**
 * Returns a problem for each shared function of the choreography whose result could differ between
 * devices.
 */
export function checkActions(
  { global, exportName, places }: SourceChoreography,
  file: SourceFile,
): readonly SourceProblem[] {
  const { before } = knowledgeIn(global);
  return allSteps(global.steps).flatMap((step) => {
    const given = readableNames(step, before.get(step) ?? new Map(), Object.keys(global.roles));
    const all = [
      ...commonCode(step).map((code) => ({
        code,
        given: isDated(step) && code === step.until ? fieldsForDate(given) : given,
      })),
      ...amountFunctions(step).map((code) => ({ code, given: amountFields })),
    ];
    return all.flatMap(({ code, given: known }): readonly SourceProblem[] => {
      const divergence = findDivergence(code, known, file, exportName);
      if (divergence === undefined) return [];
      const place = placeOfNode(divergence.node);
      const stepPlace = places.get(step);
      const isInOtherFile = stepPlace !== undefined && stepPlace.file !== place.file;
      const what = `this function must give the same result on every device, but ${divergence.what}`;
      const { read, node } = divergence;
      const remedy =
        localTimeAt(node.parent) !== undefined
          ? timeZoneAdvice
          : known === amountFields
            ? `Compute it from params, participants${global.keys ? ", keys" : ""} and turn only`
            : adviceFor(read, step, known === given, global.steps);
      return [
        {
          ...({ code: "AURA1807", protocol: global.name, step: step.label, what } as const),
          todo:
            isInOtherFile && divergence.isExemptible === true ? `${remedy}; ${exemption}` : remedy,
          places: [place, ...(isInOtherFile ? [stepPlace] : [])],
        },
      ];
    });
  });
}

/**
 * Returns the advice for a shared function of `step`.
 * @param read the name that it may not read, or `undefined` if it reaches nondeterministic code
 * @param mayFailOver false for a date, which is not advised to read a step with `failover`
 */
function adviceFor(
  read: string | undefined,
  step: GlobalStep<SourceCode>,
  mayFailOver: boolean,
  steps: Steps<SourceCode>,
): string {
  if (read === undefined || ["entropy", "epoch", "signal"].includes(read))
    return nondeterminismAdvice;
  return (mayFailOver ? failoverAdvice(read, steps) : undefined) ?? readAdvice(read, steps, step);
}

/**
 * Returns a step's timeout and count functions. They must give the same result on every device, or
 * honest devices would blame each other.
 */
function amountFunctions(step: GlobalStep<SourceCode>): readonly SourceCode[] {
  return Object.entries<unknown>({ ...step }).flatMap(([name, value]) =>
    amountOptions.has(name) && isCode(value) ? value : [],
  );
}

/**
 * Returns the functions of a step that every device runs, and whose results must agree: its
 * `sharedFunctions` and its `until`, but not its timeouts and counts.
 */
export function commonCode(step: GlobalStep<SourceCode>): readonly SourceCode[] {
  return [...sharedFunctions(step), ...(isDated(step) ? [step.until] : [])];
}

/**
 * Removes the context fields that an `until` function, which computes a deadline's date, does not
 * get. The date belongs to no single action call, and a monitor that plays no role must compute it
 * too.
 */
function fieldsForDate(given: ReadonlySet<string>): ReadonlySet<string> {
  return new Set([...given].filter((name) => !["session", "idempotencyKey"].includes(name)));
}

/**
 * Returns a step's member selectors (`only`, `toOnly`), a call's `params`, or the action or
 * decision that everyone computes.
 */
function sharedFunctions(step: GlobalStep<SourceCode>): readonly SourceCode[] {
  switch (step.verb) {
    case "broadcast":
      return step.only === undefined ? [] : [step.only];
    case "send":
      return [step.only ?? [], step.toOnly ?? []].flat();
    case "local":
      return ownerOf(step) === everyone ? [step.action] : [];
    case "choice":
      return ownerOf(step) === everyone ? [step.decide] : [step.only ?? []].flat();
    case "call":
    case "acquire":
    case "release":
      return [step.params];
    default:
      return [];
  }
}

/**
 * Returns the names that the shared functions of `step` may read: the common fields, the agreed
 * step values, and any collect that the step `combines`, which declares that every quorum gives the
 * same result.
 */
function readableNames(
  step: GlobalStep<SourceCode>,
  known: KnownFacts,
  roles: readonly string[],
): ReadonlySet<string> {
  const combined = step.verb === "local" ? (step.combines ?? []) : [];
  const unblinds = step.verb === "local" && step.unblinds === true;
  return new Set([
    ...commonFields,
    ...agreedBy("callee" in step ? Object.values(step.roles) : roles, known),
    ...[combined].flat(),
    ...(unblinds ? perDeviceFields : []),
    ...("each" in step ? ["member"] : []),
  ]);
}

/**
 * Returns the first reason why `code` could give different results on two devices: it reads a name
 * outside `given`, which is returned as `read`, or it reaches nondeterministic code. `isExemptible`
 * means that a "deterministic" comment can waive it.
 * @param exportName the name of the choreography's own declaration, which the message calls "it"
 */
function findDivergence(
  code: SourceCode,
  given: ReadonlySet<string>,
  file: SourceFile,
  exportName: string,
):
  | (Pick<Nondeterminism, "node" | "what"> & {
      readonly isExemptible?: true;
      readonly read?: string;
    })
  | undefined {
  const expression = expressionOf(code);
  if (expression === undefined) return undefined;
  const forbiddenRead = [...readsOf(code).names].find(([name]) => !given.has(name));
  if (forbiddenRead !== undefined) {
    const [name, node] = forbiddenRead;
    const isPerDevice = perDeviceFields.includes(name);
    const why = isPerDevice ? "differs between devices" : "is not an Agreed value here";
    return { node, read: name, what: `'${name}' ${why}` };
  }
  const found = findNondeterminism(expression.compilerNode, graphOf(file));
  if (found === undefined) return undefined;
  const { user, node, what } = found;
  return {
    node,
    isExemptible: true,
    what: `${user === undefined || user === exportName ? "it" : `'${user}'`} uses ${what}`,
  };
}
