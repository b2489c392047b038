/**
 * Finds race blocks that time out, stay open or win when the programmer would not expect it
 * (AURA1324, AURA1325, AURA1328). A race runs blocks concurrently, and one role, its arbiter,
 * records which ended first. A block loses if a required message times out.
 * A first message with `interrupts` has no deadline of its own, and stays open while another block
 * can end. A block's "rivals" are the other blocks that do not start with such a message.
 */
import { amountText, numberOf, sameCode } from "../../dsl/model/code.ts";
import { allSteps, calleesIn, canBeMissing, isEventStep, partsOf } from "../../dsl/model/global.ts";
import type {
  Branch,
  EventStep,
  GlobalStep,
  GlobalType,
  Race,
  Steps,
} from "../../dsl/model/global.ts";
import { canOutlast } from "../../dsl/model/length.ts";
import { isInterrupting, isRace, openingSteps, takesPart } from "../../dsl/model/races.ts";
import type { Risk } from "./risks.ts";

type Block = Branch<unknown>;

export function raceRisks(global: GlobalType<unknown>): readonly Risk[] {
  return blocksIn(global).flatMap(([block, rivals, race]) => earlyTimeouts(block, rivals, race));
}

export function raceWarnings(global: GlobalType<unknown>): readonly Risk[] {
  return blocksIn(global).flatMap(([block, rivals, race]) => [
    ...openingSteps(block).flatMap((step) => lateTimeout(step, block, rivals, race)),
    ...optionalEnd(block),
  ]);
}

function blocksIn({
  steps,
}: GlobalType<unknown>): readonly (readonly [Block, rivals: readonly Block[], Race<unknown>])[] {
  return allSteps(steps)
    .filter(isRace)
    .flatMap((race) =>
      race.blocks.map((block) => {
        const rivals = race.blocks.filter((other) => other !== block && !isInterrupting(other));
        return [block, rivals, race] as const;
      }),
    );
}

/**
 * Finds a block's first message that has only the choreography's default `within`, although a rival
 * can last longer. For example, a `Cancel` block would lose by timeout while the work that it
 * should cancel still runs. An explicit `within` is assumed to be intended.
 */
function earlyTimeouts(
  block: Block,
  rivals: readonly Block[],
  race: Race<unknown>,
): readonly Risk[] {
  return firstSteps(block.steps).flatMap((step): Risk | [] => {
    if (!isEventStep(step) || step.isHeadWithin !== true || canBeMissing(step)) return [];
    if (isPolled(step, block)) return [];
    // Refuse only if this block looks like an interruption: it has one step, or fewer than the rival,
    // or the rival sleeps beyond its deadline.
    const rival = rivals.find(
      (other) =>
        canOutlast(withoutReactions(other.steps), step.within) &&
        (stepCount(block) === 1 ||
          stepCount(block) < stepCount(other) ||
          hasLongerSleep(other, step)),
    );
    if (rival === undefined) return [];
    const own = "a within of its own";
    return {
      code: "AURA1324",
      step,
      what: `its block loses after the header's within of ${amountText(step.within)}, although the block '${rival.label}' can last longer`,
      todo:
        openingSteps(block).includes(step) && canInterrupt(block, race)
          ? `Give it interrupts: true, which keeps it open while another block can end, or ${own}`
          : `Give it ${own}`,
    };
  });
}

/**
 * Finds a block's first message whose explicit, long deadline keeps the race open after a rival has
 * timed out midway. For example, the session would wait a day for a `Cancel` although the order has
 * already failed.
 */
function lateTimeout(
  step: GlobalStep<unknown>,
  block: Block,
  rivals: readonly Block[],
  race: Race<unknown>,
): readonly Risk[] {
  if (!isEventStep(step) || canBeMissing(step)) return [];
  if ((step.isHeadWithin ?? step.interrupts) !== undefined) return [];
  const missed = rivals
    .filter((other) => stepCount(block) <= stepCount(other))
    .flatMap((other) => midwayTimeoutSteps(other, race.first))
    .find((each) => mayEndBefore(each, step));
  if (missed === undefined) return [];
  return [
    {
      code: "AURA1328",
      step,
      what: `its deadline keeps the race open after '${missed.label}' has timed out`,
      todo: canInterrupt(block, race)
        ? `Write interrupts: true in place of ${step.until === undefined ? "within" : "until"}, so that it closes with the other blocks`
        : `Shorten its deadline, or begin the block with an interrupt to '${race.first}'`,
    },
  ];
}

/** Returns whether AURA1326 allows `interrupts` on the block's first messages. */
function canInterrupt(block: Block, { first }: Race<unknown>): boolean {
  return openingSteps(block).every((step) => isEventStep(step) && takesPart([step], first, []));
}

/**
 * Returns the required messages of `block` that can time out before its last step. The arbiter's
 * later messages are immediate reactions, so they are left out.
 */
function midwayTimeoutSteps(block: Block, arbiter: string): readonly EventStep<unknown>[] {
  const steps = withCalleeSteps(block.steps).filter((step) => partsOf(step).length === 0);
  const firsts = firstSteps(block.steps);
  return steps
    .slice(0, -1)
    .filter(isEventStep)
    .filter((step) => step.by !== arbiter || firsts.includes(step))
    .filter((step) => !canBeMissing(step) && !step.interrupts && !isPolled(step, block));
}

/**
 * Returns whether the deadline of `early` may be shorter than that of `late`. Dates and computed
 * deadlines may be, unless their code is the same.
 */
function mayEndBefore(early: EventStep<unknown>, late: EventStep<unknown>): boolean {
  if (sameCode(early.until ?? early.within, late.until ?? late.within)) return false;
  const [short, long] = [early, late].map((step) =>
    step.until === undefined ? numberOf(step.within) : undefined,
  );
  return short === undefined || long === undefined || short < long;
}

/**
 * Drops the steps that take no time: an abort, and a message that directly follows its sender's
 * sleep.
 */
function withoutReactions(steps: Steps<unknown>): Steps<unknown> {
  return steps.filter((step, at) => {
    const before = steps[at - 1];
    const isReaction = isEventStep(step) && before?.verb === "wait" && before.at === step.by;
    return !isReaction && step.verb !== "abort";
  });
}

/**
 * Returns whether `step` is in a loop that also sleeps, as in polling. Such a message is assumed to
 * be sent promptly, with a new deadline in each iteration, so its timeout is not a risk.
 */
function isPolled(step: GlobalStep<unknown>, block: Block): boolean {
  return withCalleeSteps(block.steps)
    .filter(({ verb }) => verb === "rec")
    .map((loop) => withCalleeSteps([loop]))
    .some((steps) => steps.includes(step) && steps.some(({ verb }) => verb === "wait"));
}

function hasLongerSleep({ steps }: Block, { within }: EventStep<unknown>): boolean {
  const sleeps = withCalleeSteps(steps).filter(({ verb }) => verb === "wait");
  return sleeps.some((sleep) => canOutlast([sleep], within));
}

/**
 * Returns the number of messages and sleeps in a block, or `Infinity` if it loops. The alternative
 * first steps of an opening choice count as one.
 */
function stepCount(block: Block): number {
  const all = withCalleeSteps(block.steps);
  if (all.some(({ verb }) => verb === "again")) return Infinity;
  const alternatives = Math.max(0, openingSteps(block).length - 1);
  return all.filter((step) => isEventStep(step) || step.verb === "wait").length - alternatives;
}

/** Returns `steps` with their nested steps and those of their callees. */
function withCalleeSteps(steps: Steps<unknown>): Steps<unknown> {
  return allSteps(steps).flatMap((step) => [
    step,
    ...("callee" in step ? calleesIn([step]).flatMap((callee) => allSteps(callee.steps)) : []),
  ]);
}

function firstSteps([first]: Steps<unknown>): Steps<unknown> {
  return first === undefined
    ? []
    : [first, ...partsOf(first).flatMap((part) => firstSteps(part.steps))];
}

/**
 * Finds an optional first or last step of a block, whose timeout would let the block win without
 * that message.
 */
function optionalEnd({ steps }: Block): readonly Risk[] {
  // Assume that a later choice handles a missing first message.
  const hasChoice = allSteps(steps).some(({ verb }) => verb === "choice");
  return steps
    .filter((step) => canBeMissing(step) && !("atLeast" in step))
    .filter((step) => step === steps.at(-1) || (step === steps[0] && !hasChoice))
    .map((step) => ({
      code: "AURA1325",
      step,
      what: "the step is optional, so its block can win the race without it",
      todo: "If its block should lose without it, make it required. Otherwise write // @allow AURA1325 in its options",
    }));
}
