/** Converts a compiled choreography to the data that the explorer page displays. */
import type { Compilation } from "../../codegen/compile.ts";
import type { SourceProblem } from "../../codegen/problem.ts";
import type { SourceChoreography } from "../../codegen/read/choreography.ts";
import type { ProjectedRole, SourceCode } from "../../codegen/read/source.ts";
import { describeNode, stepsByLabel } from "../../codegen/write/describe.ts";
import { eventName } from "../../dsl/model/code.ts";
import type { SourceLocation } from "../../dsl/errors/errors.ts";
import {
  allSteps,
  canBeMissing,
  isEventStep,
  ownerOf,
  partsOf,
  receiversOf,
  rolesAt,
} from "../../dsl/model/global.ts";
import type { Branch, GlobalStep } from "../../dsl/model/global.ts";
import { isRace, rolesIn } from "../../dsl/model/races.ts";
import { knowledgeIn } from "../../dsl/model/knowledge.ts";
import type { KnownWhere } from "../../dsl/model/knowledge.ts";
import { hasDate, isUnbounded, lengthOf, lengthUntil } from "../../dsl/model/length.ts";
import type { ProjectedBody } from "../../dsl/projection/local.ts";
import { strideOf } from "../../dsl/projection/race.ts";
import { shownCall } from "./called-steps.ts";
import { commentOn } from "./comments.ts";
import type { Detail, Explored, Finding, ShownCall, ShownStep } from "./model.ts";
import { sentenceOf, timeSpan, untilText } from "./words.ts";

type Step = GlobalStep<SourceCode>;

/**
 * Builds the explorer's view of a choreography, without any runs.
 * @param about the author's description of the choreography
 */
export function explored(
  choreography: SourceChoreography,
  { locals, problems }: Pick<Compilation, "locals" | "problems">,
  about: string,
): Omit<Explored, "runs" | "doubts"> {
  const { global } = choreography;
  const own = locals.filter((local) => local.choreography === choreography);
  const reader = new ChoreographyReader(choreography, own, problems);
  const steps = reader.steps(global.steps);
  return {
    name: global.name,
    about,
    roles: Object.entries(global.roles).map(([name, kind]) => ({
      name,
      isFamily: kind === "many",
    })),
    steps,
    endsWithin: lengthOf(global),
    findings: problems.filter((problem) => !reader.placed.has(problem)).map(findingOf),
  };
}

/** Descriptions of one role's actions, by step label. */
type RoleActions = ReadonlyMap<string, readonly string[]>;

/**
 * Converts steps to their displayed form, attaching to each its description, each role's part in
 * it, and its problems.
 */
class ChoreographyReader {
  /** The problems that have been attached to a step. The rest are shown above the list of steps. */
  readonly placed = new Set<SourceProblem>();
  readonly #choreography: SourceChoreography;
  readonly #problems: readonly SourceProblem[];
  /** The values that are known before and after each step, and to which roles. */
  readonly #known: KnownWhere<SourceCode>;
  readonly #actionsByRole: ReadonlyMap<string, RoleActions>;
  /** The `id` for the next step. Numbering continues through the steps of callees. */
  #count = 0;
  /** The words for the point from which finish times are measured. */
  #start = "the start";

  constructor(
    choreography: SourceChoreography,
    locals: readonly ProjectedRole[],
    problems: readonly SourceProblem[],
  ) {
    this.#choreography = choreography;
    this.#problems = problems;
    this.#known = knowledgeIn(choreography.global);
    this.#actionsByRole = new Map(locals.map((local) => [local.role, roleActionsOf(local)]));
  }

  steps(steps: readonly Step[]): readonly ShownStep[] {
    return steps.map((step) => this.#step(step));
  }

  #step(step: Step): ShownStep {
    const { global } = this.#choreography;
    const id = this.#count;
    this.#count += 1;
    return {
      id,
      label: step.label,
      kind: kinds[step.verb],
      ...this.#sendersAndReceivers(step),
      ...(isEventStep(step) && quorumShown(step)),
      ...(isRace(step) && { stride: strideOf(step) }),
      says: sentenceOf(step, global.roles),
      about: commentOn(mainCodeOf(step)),
      does: this.#rolePartsAt(step.label),
      details: this.#details(step),
      findings: this.#findings(step),
      parts: partsOf(step).map((part) => ({
        label: part.label,
        wrong: this.#ambiguityNotes(part),
        steps: this.steps(part.steps),
      })),
      ...("callee" in step && { called: this.#describeCall(step) }),
    };
  }

  /**
   * Describes a call, with the callee's steps if their source is available. The steps behind
   * `acquire` and `release` are not shown.
   */
  #describeCall({
    verb,
    label,
    roles,
    callee,
  }: Extract<Step, { readonly callee: unknown }>): ShownCall {
    const { steps: inside } = callee;
    if (verb !== "call" || !isFromSource(inside)) return shownCall(label, roles, []);
    const global = { ...this.#choreography.global, ...callee, steps: inside };
    const reader = new ChoreographyReader({ ...this.#choreography, global }, [], []);
    reader.#count = this.#count;
    reader.#start = "the start of the call";
    const steps = reader.steps(global.steps);
    this.#count = reader.#count;
    return shownCall(label, roles, steps);
  }

  /** Returns the roles that perform a step, and those that receive its message. */
  #sendersAndReceivers(step: Step): Pick<ShownStep, "from" | "to"> {
    const roles = Object.keys(this.#choreography.global.roles);
    if (isEventStep(step)) return { from: [step.by], to: receiversOf(step, roles) };
    if (isRace(step))
      return { from: [step.first], to: rolesIn(step, roles).filter((role) => role !== step.first) };
    if ("callee" in step) {
      const playing = Object.values(step.roles);
      return { from: roles.filter((role) => playing.includes(role)), to: [] };
    }
    const owner = ownerOf(step);
    const from = owner === undefined ? roles : rolesAt(owner, roles);
    return { from, to: step.verb === "abort" ? roles.filter((role) => role !== step.by) : [] };
  }

  /** Returns a description of each role's part in the step with this label. */
  #rolePartsAt(label: string): Readonly<Record<string, string>> {
    return Object.fromEntries(
      [...this.#actionsByRole].flatMap(([role, doing]) => {
        const texts = doing.get(label);
        return texts === undefined ? [] : [[role, texts.join(", then ")]];
      }),
    );
  }

  /**
   * Returns the named facts that the details panel shows for a step, omitting those that do not
   * apply.
   */
  #details(step: Step): readonly Detail[] {
    const { global } = this.#choreography;
    const fact = this.#known.after.get(step)?.get(step.label);
    const detail = (name: string, text: string | undefined) =>
      text === undefined || text === "" ? [] : [{ name, text }];
    const isRaced = allSteps(allSteps(global.steps).filter(isRace)).includes(step);
    const isTimed = isEventStep(step) || step.verb === "wait";
    return [
      ...detail("Event on the ledger", isEventStep(step) ? eventName(step.event) : undefined),
      ...detail("Action", passedActionText(step)),
      ...detail("If the session fails", "undo" in step ? "the step is undone" : undefined),
      ...detail(
        "Commit point",
        "commits" in step ? "this step and those that it follows are final" : undefined,
      ),
      ...detail("Known to", fact?.audience.join(", ")),
      ...detail("Agreement", fact && agreementText(fact.view)),
      ...detail("Validated by", isEventStep(step) ? acceptRuleText(step) : undefined),
      ...detail(
        "Times out",
        isEventStep(step) ? timeoutText(step, isRaced) : callTimeoutText(step),
      ),
      ...detail(
        "Latest finish",
        isTimed ? latestFinishText(lengthUntil(global, step), this.#start) : undefined,
      ),
    ];
  }

  /**
   * Returns the problems to show at this step, and marks them as placed: those whose main position
   * is the step, and those whose only position is one of its branches or blocks.
   */
  #findings(step: Step): readonly Finding[] {
    const found = this.#problems.filter(({ places: [first, ...others] }) => {
      const isAtOwnPart = others.length === 0 && this.#isAt(first, partsOf(step));
      return isAtOwnPart || this.#isAt(first, [step]);
    });
    for (const problem of found) this.placed.add(problem);
    return found.map(findingOf);
  }

  /**
   * If a role cannot tell this branch from another, describes what the role does in this one. Such
   * a problem lists the branches as its related positions, and has the role's local type for each
   * in `locals`.
   */
  #ambiguityNotes(part: Branch<SourceCode>): readonly string[] {
    return this.#problems.flatMap(({ role, locals = {}, places: [, ...others] }) => {
      if (!others.some((place) => this.#isAt(place, [part]))) return [];
      const local = locals[part.label];
      return local === undefined ? [] : [`here, ${role ?? "a role"} does this: ${local}`];
    });
  }

  #isAt(place: SourceLocation, parts: readonly object[]): boolean {
    const { places } = this.#choreography;
    return parts.some((part) => isSame(places.get(part), place));
  }
}

/** Checks that a callee's steps carry source code, which their static type does not guarantee. */
function isFromSource(steps: readonly GlobalStep<unknown>[]): steps is readonly Step[] {
  return allSteps(steps)
    .filter(isEventStep)
    .every(({ event }) => typeof event === "object" && event !== null && "text" in event);
}

const kinds = Object.freeze({
  broadcast: "message",
  send: "message",
  collect: "message",
  distribute: "message",
  local: "computes",
  wait: "sleeps",
  check: "check",
  choice: "choice",
  rec: "loop",
  again: "again",
  parallel: "parallel",
  call: "runs",
  acquire: "runs",
  release: "runs",
  abort: "abort",
} satisfies Record<Step["verb"], ShownStep["kind"]>);

/**
 * Returns the step's payload, action or decision function, whose doc comment describes the step.
 */
function mainCodeOf(step: Step): SourceCode | undefined {
  if (isEventStep(step)) return step.payload;
  if (step.verb === "local") return step.action;
  return step.verb === "choice" ? step.decide : undefined;
}

function passedActionText(step: Step): string | undefined {
  if (mainCodeOf(step)?.isPassed !== true) return undefined;
  return `${isEventStep(step) ? step.by : ownerOf(step)} passes it at run time`;
}

type EventStep = Extract<Step, { readonly event: SourceCode }>;

/**
 * Returns how many messages the step's receivers need, whether they can do without, and whether
 * only one member receives.
 */
function quorumShown(step: EventStep): Pick<ShownStep, "need" | "isOptional" | "hasOneReceiver"> {
  const need = "only" in step ? 1 : "atLeast" in step ? step.atLeast : "all";
  return {
    isOptional: canBeMissing(step),
    ...("toOnly" in step && { hasOneReceiver: true }),
    ...((typeof need === "number" || need === "all") && { need }),
  };
}

function acceptRuleText({ accept }: EventStep): string | undefined {
  if (accept === undefined) return undefined;
  const said = commentOn(accept);
  return said === "" ? accept.text.replaceAll(/\s+/g, " ") : said;
}

function timeoutText(step: EventStep, isRaced: boolean): string {
  if (step.interrupts === true) return "only when the other blocks of its race have timed out";
  const after =
    step.until === undefined
      ? `after ${timeSpan(step.within)}`
      : `it is open ${untilText(step.until)}`;
  if ("failover" in step) return `${after}; a majority can then continue without it`;
  return canBeMissing(step)
    ? `${after}; the session continues without it`
    : `${after}; ${isRaced ? "its block loses the race" : "the session aborts"}`;
}

/** Describes a call's timeout. Only a call with `each` has a deadline of its own. */
function callTimeoutText(step: Step): string | undefined {
  if (step.verb !== "call" || step.within === undefined) return undefined;
  const then = step.onTimeout === undefined ? "aborts" : "continues with the results so far";
  return `after ${timeSpan(step.within)}; the session ${then}`;
}

function latestFinishText(sum: string | undefined, start: string): string | undefined {
  if (sum === undefined) return undefined;
  if (hasDate(sum)) return "depends on a date";
  return isUnbounded(sum) ? "no limit, because of a stream" : `${timeSpan(sum)} after ${start}`;
}

function agreementText(isView: boolean): string {
  return isView
    ? "View: may differ between devices"
    : "Agreed: the same on every device that has it";
}

function findingOf({ code, what, todo }: SourceProblem): Finding {
  return { code, what, todo };
}

function isSame(one: SourceLocation | undefined, other: SourceLocation): boolean {
  return one?.file === other.file && one.line === other.line && one.column === other.column;
}

/** Describes what one role does at each step, from its projection. */
function roleActionsOf({ choreography: { global }, body }: ProjectedRole): RoleActions {
  const steps = stepsByLabel(global.steps);
  const doing = new Map<string, readonly string[]>();
  const read = (nodes: ProjectedBody<SourceCode>): void => {
    for (const node of nodes) {
      // Skip `Again`: it shares its loop's label, and the loop's description already says that it
      // repeats.
      if (node.instruction !== "Return" && node.instruction !== "Again") {
        // Strip the description's prefix, up to the first colon, and its full stop.
        const text = describeNode(node, steps)
          .replace(/^.*?: |\.$/g, "")
          .replace(/\.$/, "");
        const before = doing.get(node.label) ?? [];
        if (!before.includes(text)) doing.set(node.label, [...before, text]);
      }
      if (node.instruction === "Branch") Object.values(node.branches).forEach(read);
      if (node.instruction === "Fork") Object.values(node.blocks).forEach(read);
      if (node.instruction === "Loop") read(node.steps);
    }
  };
  read(body);
  return doing;
}
