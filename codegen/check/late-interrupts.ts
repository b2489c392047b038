/**
 * Finds an interrupt that can win its race after the date at which a rival block should end
 * (AURA1329). A date takes effect only once its step is reached. So in
 * `first ( Pay . CheckIn || Cancel )`, `Cancel` stays open after check-in while `Pay` is unanswered.
 */
import { isDated } from "../../dsl/model/dates.ts";
import type { DatedStep } from "../../dsl/model/dates.ts";
import { allSteps, isEventStep, ownerOf } from "../../dsl/model/global.ts";
import type { GlobalStep, GlobalType, Race, Steps } from "../../dsl/model/global.ts";
import { interruptsOf, isInterrupting, isRace, takesPart } from "../../dsl/model/races.ts";
import { everyone } from "../../dsl/model/role.ts";
import { graphOf } from "../reach/graph.ts";
import { keyOf } from "../reach/syntax.ts";
import { isCode } from "../read/option-text.ts";
import { readsOf } from "../read/reads.ts";
import { expressionOf } from "../read/source.ts";
import { functionOf, returnsOf } from "../read/text-samples.ts";
import type { Risk } from "./risks.ts";

type Step = GlobalStep<unknown>;

/** A step of a block, or of a choreography that the block calls. */
interface Placed {
  readonly step: Step;
  /** Maps a role of the step's choreography to the race's role that plays it. */
  readonly player: (role: string) => string;
  /** True if the step's role has yet to be asked which branch it takes. */
  readonly followsDecision?: boolean;
}

/** A date at which a block may end, with an earlier step that can outlast it. */
interface BlockEnd {
  readonly date: DatedStep<unknown>;
  /** The roles whose steps follow the date without a pause. */
  readonly roles: readonly string[];
  readonly slow: Step | undefined;
}

interface Progress {
  /** The steps so far that can take time. */
  readonly earlier: readonly Placed[];
  readonly ends: readonly BlockEnd[];
}

export function lateInterruptRisks({ steps }: GlobalType<unknown>): readonly Risk[] {
  return allSteps(steps).filter(isRace).flatMap(risksOf);
}

function risksOf({ blocks, first }: Race<unknown>): readonly Risk[] {
  const rivals = blocks
    .filter((block) => !isInterrupting(block))
    .map(({ steps }) => walk(steps, { earlier: [], ends: [] }, first, { player: (role) => role }));
  // Another block may end the race at that date.
  const isCovered = ({ date }: BlockEnd): boolean =>
    rivals.some(
      ({ ends }) =>
        ends.length > 0 &&
        ends.every((end) => !end.slow && end.date.verb === "wait" && endsBy(end.date, date)),
    );
  const { date, slow } =
    rivals.flatMap(({ ends }) => ends).find((end) => end.slow !== undefined && !isCovered(end)) ??
    {};
  if (date === undefined || slow === undefined) return [];
  const todo = isEventStep(slow)
    ? `Give '${slow.label}' the until of '${date.label}', or move it before the race`
    : `Move '${slow.label}' before the race`;
  const what = `it can still win after the date of '${date.label}', because '${slow.label}' can last beyond that date`;
  return blocks
    .flatMap((block) => interruptsOf(block).slice(0, 1))
    .map((step) => ({ code: "AURA1329", step, what, todo }));
}

function walk(
  steps: Steps<unknown>,
  from: Progress,
  arbiter: string,
  place: Omit<Placed, "step">,
): Progress {
  return steps.reduce((before, step, at): Progress => {
    const { player, followsDecision = false } = place;
    const inner = (body: Steps<unknown>, start = before, more = {}): Progress =>
      walk(body, start, arbiter, { player, ...more });
    if (step.verb === "again") return { ...before, ends: [] };
    if (step.verb === "rec") return inner(step.steps);
    if (step.verb === "choice") {
      const decision = { followsDecision: isPassed(step.decide) };
      return merged(step.branches.map((branch) => inner(branch.steps, before, decision)));
    }
    if (step.verb === "parallel") {
      const alone = step.blocks.map((block) => inner(block.steps));
      if (isRace(step)) return merged(alone);
      // Parallel blocks end together, so each can outlast the dates of the others.
      const others = (index: number) => merged([before, ...alone.toSpliced(index, 1)]).earlier;
      return merged(
        step.blocks.map((block, index) =>
          inner(block.steps, { ...before, earlier: others(index) }),
        ),
      );
    }
    if ("callee" in step)
      return inner(step.callee.steps, before, {
        player: (role: string) => player(step.roles[role] ?? ""),
      });
    return after({ step, player, followsDecision: followsDecision && at === 0 }, before, arbiter);
  }, from);
}

function merged(all: readonly Progress[]): Progress {
  return {
    earlier: [...new Set(all.flatMap(({ earlier }) => earlier))],
    ends: [...new Set(all.flatMap(({ ends }) => ends))],
  };
}

function after(placed: Placed, { earlier, ends }: Progress, arbiter: string): Progress {
  const { step, player } = placed;
  const owner = player(ownerOf(step) ?? "");
  if (isDated(step)) {
    const roles = step.verb === "wait" ? [arbiter, owner] : [arbiter];
    const end = { date: step, roles, slow: outlasting(step, earlier, roles) };
    return { earlier: [...earlier, placed], ends: [end] };
  }
  // A sleep or another role's message after a date is meant to keep the interrupt open.
  const isReaction = ({ roles }: BlockEnd): boolean =>
    step.verb !== "wait" && (!isEventStep(step) || roles.includes(owner));
  const isSlow = takesTime(placed, owner === arbiter);
  return { earlier: isSlow ? [...earlier, placed] : earlier, ends: ends.filter(isReaction) };
}

/** Returns whether a step can wait for a person, another device, a side effect or a timer. */
function takesTime({ step, followsDecision }: Placed, isArbiters: boolean): boolean {
  if (step.verb === "wait" || "once" in step) return true;
  if (!isEventStep(step)) return "action" in step && isPassed(step.action);
  return !isArbiters || followsDecision === true || ("payload" in step && isPassed(step.payload));
}

function isPassed(code: unknown): boolean {
  return isCode(code) && code.isPassed === true && code.isEmpty !== true;
}

/**
 * Returns the first earlier step that can keep one of `roles` from reaching `date` in time. The
 * steps up to one whose value the date reads do not count, since there is no date without them. Nor
 * does a sleep until another date, which the author has put in order.
 */
function outlasting(
  date: DatedStep<unknown>,
  earlier: readonly Placed[],
  roles: readonly string[],
): Step | undefined {
  const read = isCode(date.until) ? readsOf(date.until).names : new Map();
  return earlier
    .slice(earlier.findLastIndex(({ step }) => read.has(step.label)) + 1)
    .filter((placed) => holdsUp(placed, roles))
    .find(({ step }) => !isDated(step) || (step.verb !== "wait" && !endsBy(step, date)))?.step;
}

function holdsUp({ step, player }: Placed, roles: readonly string[]): boolean {
  const named = [ownerOf(step), "to" in step ? step.to : undefined].flatMap((role) => role ?? []);
  return takesPart([step], everyone, []) || named.some((role) => roles.includes(player(role)));
}

/** Returns whether the date of `early` is that of `late`, or that date minus some time. */
function endsBy(early: DatedStep<unknown>, late: DatedStep<unknown>): boolean {
  const [own, other] = [dateText(early.until), dateText(late.until)];
  const [, plus, method, cast] =
    /^newDate\((?:\+([\w.]+)|([\w.]+)\.getTime\(\)|Number\(([\w.]+)\))-[^+]+\)$/.exec(own) ?? [];
  return own === other || (plus ?? method ?? cast) === other;
}

/** Returns the expression of an `until` function, so that `(c) => c.params.end` equals `({ params }) => params.end`. */
export function dateText(until: unknown): string {
  if (!isCode(until)) return String(until);
  const code = expressionOf(until);
  const found = code && functionOf(code.compilerNode, graphOf(code.getSourceFile()));
  const [result, another] = found ? returnsOf(found) : [];
  const [parameter] = found?.parameters ?? [];
  if (result === undefined || another !== undefined) return until.text;
  const context = `${keyOf(parameter?.name)}.`;
  return result
    .getText()
    .replaceAll(/(?<![\w$.])[\w$]+\./g, (name) => (name === context ? "" : name))
    .replaceAll(/\s/g, "");
}
