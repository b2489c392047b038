/**
 * The rules of races. A race runs blocks concurrently, and one role, its arbiter, records which
 * ended first; the other blocks are stopped and undone. So the arbiter must see each block end, and
 * every block must be safe to stop.
 */
import { allSteps, calleesIn, goesOn, partsOf, roleKind } from "../model/global.ts";
import type { GlobalStep, GlobalType, Parallel, Race, Steps } from "../model/global.ts";
import {
  interruptsOf,
  isInterrupting,
  isRace,
  openingSteps,
  raceAround,
  raceInsideAdvice,
  takesPart,
} from "../model/races.ts";
import { everyone } from "../model/role.ts";
import type { Conflict } from "../projection/conflict.ts";
import { strideOf } from "../projection/race.ts";
import { problemAt } from "./problem.ts";
import type { Fault, Problem } from "./problem.ts";

export const raceRules = Object.freeze({
  AURA1320: {
    rule: "race",
    title: "A race is marked 'first' and has an arbiter.",
    explanation:
      "Write 'first ( A || B )' in the session type, and pass { first: ROLE } to parallel after " +
      "the blocks. That role records which block has ended first. Without both, the next step " +
      "waits for all blocks.",
  },
  AURA1321: {
    rule: "race",
    title: "The arbiter sees the end of every block.",
    explanation:
      "It would otherwise declare a winner that has not ended. Let it send, receive or perform " +
      "the last step on each path through a block, or move that step after the race.",
  },
  AURA1322: {
    rule: "race",
    title: "A block of a race takes no lock and commits nothing.",
    explanation:
      "A block that loses stops at any point, and its steps are undone. It would keep a lock, " +
      "and could not take back a commit point. Put those steps before or after the race. " +
      "To interrupt a loop that pays, race only the wait of each iteration, and pay after that race.",
  },
  AURA1323: {
    rule: "race",
    title: "The events of a block are read only in that block.",
    explanation:
      "Devices stop at different points of a block that loses, and its events do not count. So " +
      "no step outside it has one of its labels, or names one in check, pins or combines. After " +
      "the race, read the step's value, which is undefined if its block has lost.",
  },
  AURA1324: {
    rule: "risk",
    title: "The first message of a block stays open while the other blocks run.",
    explanation:
      "A block that times out loses. With a within of a minute in the header, a player could not " +
      "resign after the first minute of a game. Give the message interrupts: true, or a within " +
      "of its own if it is meant to close earlier.",
  },
  AURA1325: {
    rule: "warning",
    title: "A block of a race does not begin or end with an optional step.",
    explanation:
      "An optional step ends at its deadline without a value, so a Cancel that nobody sends " +
      "would win. Remove the '?' and onTimeout. If the block is meant to continue without the step, " +
      "write // @allow AURA1325 in its options.",
  },
  AURA1326: {
    rule: "race",
    title: "An interrupt begins a block of a race, and the arbiter sees it.",
    explanation:
      "A message with interrupts: true stays open while another block can end, and does not keep " +
      "the race open. So it is the first step of its block, outside any loop, and the arbiter " +
      "sends or receives it. If the block begins with a choice, every branch begins with one.",
  },
  AURA1327: {
    rule: "race",
    title: "A race has a block that does not interrupt.",
    explanation:
      "An interrupt has no deadline of its own, so a race of interrupts would time out at once. " +
      "Add a block with a wait, or give one of the messages a deadline.",
  },
  AURA1328: {
    rule: "warning",
    title: "A long deadline does not keep a race open after its other blocks have timed out.",
    explanation:
      "A race lasts until all its blocks have timed out. A Cancel with a within of 30 days keeps " +
      "a booking open for that long, although the host has missed its one day to accept. Write " +
      "interrupts: true instead. If the message is meant to outlast the other blocks, write " +
      "// @allow AURA1328 in its options.",
  },
  AURA1329: {
    rule: "risk",
    title: "An interrupt cannot win after the date at which another block ends.",
    explanation:
      "A date takes effect only once its step is reached. In first ( Pay . CheckIn || Cancel ), " +
      "a guest can cancel after check-in for as long as Pay is unanswered. Give Pay the until of " +
      "CheckIn, or move it before the race. If Pay always ends earlier, write " +
      "// @allow AURA1329 in the interrupt's options.",
  },
} as const);

/**
 * Returns an error unless a parallel has an arbiter exactly when the session type marks it as a
 * race.
 * @param isMarked whether the session type has `first` here
 */
export function arbiterFault<Code>(
  { label, first }: Parallel<Code>,
  isMarked: boolean,
): Fault<Code> | undefined {
  if (isMarked === (first !== undefined)) return undefined;
  const [what, todo] = isMarked
    ? [`the race '${label}' has no arbiter`, "Pass '{ first: ROLE }' after the blocks"]
    : [`'${label}' is not a race in the session`, "Write 'first' before its '('"];
  return { code: "AURA1320", what, todo };
}

export function checkRaces<Code>(global: GlobalType<Code>): readonly Problem<Code>[] {
  const { steps } = global;
  const races = allSteps(steps)
    .filter(isRace)
    .filter(({ first }) => roleKind(first, global) === "one");
  const problems = races.flatMap((race) => [
    ...unseenEndings(race),
    ...unusableInterrupts(race),
    // A step that leaves an inner race would still be in the outer one.
    ...(raceAround(race, steps) === undefined ? unstoppableSteps(race) : []),
    ...readOutside(race, steps),
  ]);
  // Report a step only once, even if it is in nested races.
  return [
    ...new Map(problems.map((problem) => [problem.at, problem])).values(),
    ...misplacedInterrupts(steps),
  ];
}

function misplacedInterrupts<Code>(steps: Steps<Code>): readonly Problem<Code>[] {
  const all = allSteps(steps);
  const allowedInterrupts = new Set(
    all.filter(isRace).flatMap(({ blocks }) => blocks.flatMap(interruptsOf)),
  );
  return all
    .filter((step) => "interrupts" in step && !allowedInterrupts.has(step))
    .map((step) =>
      problemAt(step, {
        code: "AURA1326",
        what: "only the first message of a race's block can interrupt",
        todo: "Move interrupts there, or leave it out",
      }),
    );
}

/**
 * Checks the interrupts of a race, which are messages without a deadline of their own. At least one
 * block must begin without one, and the arbiter must see each.
 */
function unusableInterrupts<Code>(race: Race<Code>): readonly Problem<Code>[] {
  const { label, first: role, blocks } = race;
  if (blocks.every(isInterrupting)) {
    const what = `every block of '${label}' interrupts, so nothing keeps the race open`;
    return [
      problemAt(race, {
        code: "AURA1327",
        what,
        todo: "Give one of them a deadline in place of interrupts",
      }),
    ];
  }
  return blocks
    .filter(isInterrupting)
    .flatMap(openingSteps)
    .flatMap((step) => {
      const [what, todo] =
        "interrupts" in step
          ? [
              `'${role}' cannot see '${step.label}', which interrupts its race`,
              `Move interrupts to a new first message to '${role}', or broadcast this one, which every role then reads`,
            ]
          : [
              `'${step.label}' does not interrupt, although another branch of its choice does`,
              "Give it interrupts: true too",
            ];
      const isUsable = "interrupts" in step && takesPart([step], role, []);
      return isUsable ? [] : problemAt(step, { code: "AURA1326", what, todo, also: [race] });
    });
}

/** Reports each step that ends a race's block without the race's arbiter taking part in it. */
function unseenEndings<Code>(race: Race<Code>): readonly Problem<Code>[] {
  const { first: role, blocks } = race;
  return blocks.flatMap(({ label, steps }) =>
    lastSteps(steps)
      .filter((step) => !takesPart([step], role, []))
      .map((step) =>
        problemAt(step, {
          code: "AURA1321",
          what: `'${role}' cannot see '${step.label}', which ends the block '${label}'`,
          todo: `End the block with a message to '${role}'`,
          role,
          also: [race],
        }),
      ),
  );
}

/** Returns the steps that can come last on a path that reaches the end of `steps`. */
function lastSteps<Code>(steps: Steps<Code>): Steps<Code> {
  const last = steps.at(-1);
  if (last === undefined || !goesOn(last)) return [];
  return partsOf(last).length === 0
    ? [last]
    : partsOf(last).flatMap((part) => lastSteps(part.steps));
}

/**
 * Reports the steps of a race that use a lock or commit, which a losing block could not take back.
 */
function unstoppableSteps<Code>(race: Race<Code>): readonly Problem<Code>[] {
  return allSteps([race]).flatMap((step) => {
    const called =
      "callee" in step ? calleesIn([step]).flatMap(({ steps }) => allSteps(steps)) : [];
    const found = [step, ...called].find((each) => "lock" in each || "commits" in each);
    if (found === undefined) return [];
    const what = `'${step.label}' ${"lock" in found ? "uses a lock" : "commits"} in a block that can lose its race`;
    const loop = allSteps([race]).find(
      (each) => each.verb === "rec" && allSteps(each.steps).includes(step),
    );
    const name = raceAround(
      step,
      race.blocks.flatMap(({ steps }) => steps),
    )
      ? `the outer race '${race.label}'`
      : "the race";
    const todo = loop
      ? `${raceInsideAdvice(loop, name)}, and keep this step and the side effects before it together, outside that race`
      : `Move ${"commits" in step ? "commits to a message" : "it"} before or after ${name}`;
    return problemAt(step, { code: "AURA1322", what, todo });
  });
}

/**
 * Reports the steps outside a block that reuse one of its labels or read its events, since those
 * events do not count if the block loses. The same race may be written in several branches of a
 * choice, and such copies do not count as outside.
 */
function readOutside<Code>(race: Race<Code>, all: Steps<Code>): readonly Problem<Code>[] {
  const copies = allSteps(all)
    .filter(isRace)
    .filter((other) => structuralKey(other) === structuralKey(race));
  return race.blocks.flatMap(({ label }, at) => {
    const inside = copies.flatMap(({ blocks }) => allSteps(blocks[at]?.steps ?? []));
    const labels = new Set(inside.flatMap((step) => (step.verb === "abort" ? [] : step.label)));
    return allSteps(all).flatMap((step) => {
      const name = [step.label, ...labelsReadBy(step)].find((each) => labels.has(each));
      if (name === undefined || inside.includes(step)) return [];
      const [what, todo] =
        name === step.label
          ? [`'${name}' is also a step of the race '${race.label}'`, "Rename one of them"]
          : [
              `'${step.label}' reads the events of '${name}', whose block can lose its race`,
              `Read the value of '${name}' in an action instead, or move this step into the block '${label}'`,
            ];
      return problemAt(step, { code: "AURA1323", what, todo, also: [race] });
    });
  });
}

/**
 * Returns a key that is equal for the copies of a race in several branches of a choice. It covers
 * the verbs, labels and roles, and how often a step can run in the race (`strideOf`).
 */
function structuralKey(race: Race<unknown>): string {
  return JSON.stringify(
    [strideOf(race), race],
    ["verb", "label", "first", "by", "to", "at", "steps", "branches", "blocks"],
  );
}

/**
 * Returns the label of the step whose events `step` reads through `of`, `combines` or `pins`. An
 * omitted option gives `""`.
 */
export function labelsReadBy(step: GlobalStep<unknown>): readonly string[] {
  if (step.verb === "check") return [step.of];
  if (step.verb === "local") return [step.combines ?? ""];
  return step.verb === "broadcast" ? [step.pins ?? ""] : [];
}

/**
 * Explains a `conflict`, a choice that a role cannot follow, in which the role seems to have no
 * part. An abort involves every role, so all roles take part in a race that has one, and in the
 * loops around it. Returns that race and its abort, or `undefined` if the conflict has another
 * cause.
 */
export function abortThatInvolves<Code>(
  { role, nodes }: Conflict<Code>,
  steps: Steps<Code>,
): { readonly race: Race<Code>; readonly abort: GlobalStep<Code> } | undefined {
  const involvesRole = (step: GlobalStep<Code>): boolean =>
    step.verb === "choice"
      ? step.by === everyone
      : step.verb !== "abort" &&
        partsOf(step).length === 0 &&
        takesPart([step], role, [step.label]);
  return allSteps(steps)
    .filter((step) => step.verb === "rec" || isRace(step))
    .filter((step) => nodes.some((node) => node?.label === step.label))
    .filter((step) => !allSteps([step]).some(involvesRole))
    .flatMap((step) => allSteps([step]).filter(isRace))
    .flatMap((race) =>
      allSteps([race]).flatMap((abort) => (abort.verb === "abort" ? { race, abort } : [])),
    )[0];
}
