/**
 * Converts the steps of a choreography to the data that is hashed for its digest (version hash).
 * When the language gains an option, only steps that use it may get an extra entry, so that
 * existing digests do not change.
 *
 * Each step becomes a list of entries, such as `["check", "Replies", "host", "Reply"]`. Their order
 * and spelling are hashed too, and so must not change. A function that only one role runs, such as
 * a message's `payload`, has no entry, so that fixing it needs no new version.
 */
import { createHash } from "node:crypto";
import type {
  Call,
  EventStep,
  GlobalStep,
  GlobalType,
  Parallel,
  Wait,
} from "../../dsl/model/global.ts";
import { everyone } from "../../dsl/model/role.ts";
import type { SourceCode } from "../read/source.ts";
import type { Tree } from "./canonical.ts";

/**
 * The functions with which one kind of digest (current, legacy or built-in) represents user code.
 */
interface CodeForms {
  /** Represents, in the digest's input, a message's event declaration with its schema. */
  readonly event: (event: SourceCode) => Tree;
  /** Represents, in the digest's input, a function that every device runs. */
  readonly action: (action: SourceCode) => Tree;
  /**
   * Represents an option's value: a timeout, a count, or a function that selects one member of a
   * role.
   */
  readonly option: (value: SourceCode | string | number) => Tree;
  /** Represents a called choreography, given its name and source file. */
  readonly callee: (name: string, file: string | undefined) => Tree;
}

export function hashOf(structure: object): string {
  return createHash("sha256").update(JSON.stringify(structure)).digest("hex");
}

/** Returns the JSON data to hash for `global`, with its user code represented by `code`. */
export function structureOf(global: GlobalType<SourceCode>, code: CodeForms): object {
  const { name, roles, session, abort, steps, result, results, keys } = global;
  return {
    name,
    roles: Object.entries(roles),
    // Equivalent spellings of the session type hash alike: `→` and `.`, `in` and `∈`, any spacing.
    session: session
      .replaceAll("→", ".")
      .replaceAll(/(\{\s*(?:(?:all|any)\s+)?\w+)\s+in\s+(?=\w)/g, "$1∈")
      .split(/\s+/)
      .join(""),
    abort: code.event(abort),
    steps: steps.map((step) => structureOfStep(step, code)),
    result,
    ...(results && { results: Object.entries(results) }),
    ...(keys && { keys }),
  };
}

function structureOfStep(step: GlobalStep<SourceCode>, code: CodeForms): Tree {
  switch (step.verb) {
    case "broadcast":
    case "send":
    case "collect":
    case "distribute":
      return structureOfEvent(step, code);
    case "local":
      return [
        ...[step.verb, step.label, step.at, step.combines ?? ""],
        ...(step.unblinds ? ["unblinds"] : []),
        ...(step.at === everyone ? [code.action(step.action)] : []),
      ];
    case "wait":
      return structureOfWait(step, code);
    case "check":
      return [step.verb, step.label, step.at, step.of];
    case "choice":
      return [
        ...[
          step.verb,
          step.label,
          step.by,
          step.branches.map((part) => structureOfBranch(part, code)),
        ],
        ...(step.by === everyone ? [code.action(step.decide)] : []),
        ...(step.only ? ["only", code.option(step.only)] : []),
      ];
    case "rec":
      return [
        step.verb,
        step.label,
        code.option(step.atMost),
        ...(step.last ?? []),
        step.steps.map((each) => structureOfStep(each, code)),
        ...(step.checkpointEvery === undefined ? [] : ["checkpointEvery", step.checkpointEvery]),
      ];
    case "again":
      return [step.verb, step.label];
    case "parallel":
      return structureOfParallel(step, code);
    case "call": {
      const { verb, label, callee, roles, params, onAbort } = step;
      const called = [
        verb,
        label,
        code.callee(callee.name, step.choreography.scripts?.file),
        Object.entries(roles),
        code.action(params),
      ];
      return [...called, ...(onAbort ? [onAbort] : []), ...eachEntries(step, code)];
    }
    case "acquire":
    case "release":
      return [
        ...[
          step.verb,
          step.label,
          step.lock,
          code.callee(step.callee.name, step.choreography.scripts?.file),
          Object.entries(step.roles),
        ],
        code.action(step.params),
      ];
    case "abort":
      return [step.verb, step.by, code.option(step.within), ...(step.isHeadWithin ? ["head"] : [])];
  }
}

function structureOfEvent(step: EventStep<SourceCode>, code: CodeForms): Tree {
  const { verb, label, by, event, within } = step;
  return [
    ...[verb, label, by],
    ...("to" in step ? [step.to] : []),
    code.event(event),
    ...("atLeast" in step ? [code.option(step.atLeast)] : []),
    code.option(within),
    ...optionalEntries(step, code),
  ];
}

function structureOfBranch(
  part: {
    readonly label: string;
    readonly steps: readonly GlobalStep<SourceCode>[];
  },
  code: CodeForms,
): Tree {
  return [part.label, part.steps.map((each) => structureOfStep(each, code))];
}

/** Returns the entries for a message's optional settings. An absent option adds nothing. */
function optionalEntries(step: EventStep<SourceCode>, code: CodeForms): readonly Tree[] {
  const { sealed, only, pins } = { sealed: undefined, only: undefined, pins: undefined, ...step };
  return [
    ...(sealed ? ["sealed"] : []),
    ...(step.isHeadWithin ? ["head"] : []),
    ...(step.onTimeout ? [step.onTimeout] : []),
    ...(only ? ["only", code.option(only)] : []),
    ...(pins === undefined ? [] : ["pins", pins]),
    ...(step.verb === "send" && step.toOnly ? ["toOnly", code.option(step.toOnly)] : []),
    ...("failover" in step ? ["failover"] : []),
    ...(step.commits ? ["commits"] : []),
    ...(step.interrupts ? ["interrupts"] : []),
    ...untilEntries(step, code),
  ];
}

function untilEntries(
  { until }: EventStep<SourceCode> | Wait<SourceCode>,
  code: CodeForms,
): readonly Tree[] {
  return until === undefined ? [] : ["until", code.action(until)];
}

/**
 * Returns the entries for a `call` that runs once per member of a role (`each`), or none for a
 * plain call. The option `inputs` is a single role's code, and so is left out.
 */
function eachEntries(step: Call<SourceCode>, code: CodeForms): readonly Tree[] {
  const { each, atLeast = 0, within = 0, onTimeout = "" } = step;
  if (each === undefined) return [];
  return ["each", each, code.option(atLeast), code.option(within), onTimeout];
}

function structureOfParallel(step: Parallel<SourceCode>, code: CodeForms): Tree {
  const { verb, label, blocks, first, margin = 0 } = step;
  const race = first === undefined ? [] : ["first", first, code.option(margin)];
  return [verb, label, blocks.map((part) => structureOfBranch(part, code)), ...race];
}

function structureOfWait(step: Wait<SourceCode>, code: CodeForms): Tree {
  const { verb, label, at, epochs } = step;
  return [
    verb,
    label,
    at,
    code.option(epochs),
    ...vetoEntries(step, code),
    ...untilEntries(step, code),
  ];
}

function vetoEntries(
  { vetoedBy, atLeast = 1 }: Wait<SourceCode>,
  code: CodeForms,
): readonly Tree[] {
  return vetoedBy === undefined ? [] : [vetoedBy, code.option(atLeast)];
}
