/**
 * Queries about races: parallel blocks of which only the first to end counts. These queries are not
 * in `global.ts`, because all exports of that file are public.
 */
import { allSteps } from "./global.ts";
import type { Branch, GlobalStep, Race, Steps } from "./global.ts";
import { everyone } from "./role.ts";

export function isRace<Code>(step: GlobalStep<Code>): step is Race<Code> {
  return step.verb === "parallel" && step.first !== undefined;
}

/** Returns the outermost race among `steps` that has `step` in one of its blocks. */
export function raceAround<Code>(
  step: GlobalStep<Code>,
  steps: Steps<Code>,
): Race<Code> | undefined {
  return allSteps(steps)
    .filter(isRace)
    .find((race) => race !== step && allSteps([race]).includes(step));
}

/** Returns the advice for a loop that cannot stay in a block of `race`. */
export function raceInsideAdvice(loop: GlobalStep<unknown>, race = "the race"): string {
  const hasWait = allSteps([loop]).some(({ verb }) => verb === "wait");
  return `Put ${race} inside the loop, around ${hasWait ? "its" : "a new"} wait`;
}

/**
 * Returns the block's first step, or the first step of each branch if the block opens with a
 * choice.
 */
export function openingSteps<Code>({ steps: [first] }: Branch<Code>): readonly GlobalStep<Code>[] {
  if (first === undefined) return [];
  return first.verb === "choice" ? first.branches.flatMap(openingSteps) : [first];
}

/**
 * Returns the block's opening messages that have the option `interrupts`. Such a message has no
 * deadline of its own, and may be sent for as long as another block of the race can end.
 */
export function interruptsOf<Code>(block: Branch<Code>): readonly GlobalStep<Code>[] {
  return openingSteps(block).filter((step) => "interrupts" in step);
}

/** Returns whether the block opens with a message that has the option `interrupts`. */
export function isInterrupting(block: Branch<unknown>): boolean {
  return interruptsOf(block).length > 0;
}

/**
 * Returns whether `role` acts or waits in any of `steps`.
 * @param innerLoops the loops that lie within the steps being examined; an `again` to any other loop
 * involves every role
 */
export function takesPart<Code>(
  steps: readonly GlobalStep<Code>[],
  role: string,
  innerLoops: readonly string[],
): boolean {
  return steps.some((step) => {
    switch (step.verb) {
      case "broadcast":
        return true;
      case "send":
        return step.by === role || step.to === role;
      case "collect":
        return true;
      case "distribute":
        return step.by === role || step.to === role;
      case "local":
      case "wait":
      case "check":
        return step.at === role || step.at === everyone;
      case "choice":
        return (
          step.by === role ||
          step.by === everyone ||
          step.branches.some((branch) => takesPart(branch.steps, role, innerLoops))
        );
      case "rec":
        return takesPart(step.steps, role, [...innerLoops, step.label]);
      case "again":
        return !innerLoops.includes(step.label);
      case "parallel":
        return step.blocks.some((block) => takesPart(block.steps, role, innerLoops));
      case "call":
      case "acquire":
      case "release":
        return Object.values(step.roles).includes(role);
      case "abort":
        return true;
    }
  });
}

/**
 * Returns the roles that take part in a race, and so write or wait for the record of its winner.
 */
export function rolesIn<Code>(race: Race<Code>, roles: readonly string[]): readonly string[] {
  return roles.filter((role) => takesPart([race], role, []));
}
