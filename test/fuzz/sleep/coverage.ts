/** The situations that a sample of stories must reach. They are read from the rounds that were played. */
import { FAMILY } from "../hosts/contract.ts";
import type { Fact } from "./application.ts";
import { SECONDS } from "./contract.ts";
import type { Dated } from "./contract.ts";
import type { Play } from "./play.ts";
import type { Move, Round } from "./round.ts";
import type { Action } from "./story.ts";

type Situation = (round: Round, before: Round) => boolean;

const MOVES: readonly Move["kind"][] = [
  "answer",
  "finish",
  "cancel",
  "leave",
  "reassign",
  "branch answer",
  "reload",
  "close",
  "reopen",
  "keyed answer",
  "early answer",
  "repeated answer",
  "late answer",
];
const FACTS: readonly Fact["kind"][] = ["retries", "undoes", "orphans", "saves"];
const DISTURBANCES = [
  "evicted: pages",
  "cached: resumed",
  "overtaken: resumed",
  "overtaken: outdated",
  "closed: closed",
  "killed: killed",
  "crashed: crashed",
  "interrupted: killed",
  "interrupted: closed",
  "moved: switched",
  "moved: handed",
  "stalled: stalled",
  "late: down",
  "fleet killed: killed",
  "fleet late: down",
];

const SITUATIONS: Readonly<Record<string, Situation>> = {
  "a choice": (round) =>
    begins(round, ({ branches, place }) => branches !== undefined && place.isInLoop !== true),
  "a second iteration": (round) => mentions(round, "'("),
  "a loop's last choice": ({ prompts }) => prompts.some(({ branches }) => branches?.length === 1),
  "a member's reassignment": ({ move }) => move.kind === "reassign" && move.who.startsWith("guest"),
  "a reassignment in a race": ({ move, prompts }) =>
    move.kind === "reassign" && prompts.some(({ action }) => isRacing(action)),
  "a long outage at a reassignment": (round) => isLate(round) && round.move.kind === "reassign",
  "a crash at an answer to a branch": ({ move, notes }) =>
    move.kind === "branch answer" && notes.some((note) => note.startsWith("crashed")),
  "a call": (round) => begins(round, ({ place }) => place.call !== undefined),
  "a family on the server": ({ prompts }) =>
    prompts.some(({ action, user }) => action.by === FAMILY && user !== undefined),
  "an early answer that is taken": (round) => mentions(round, ":early answer"),
  "state on the device": (round, before) =>
    begins(before, ({ kind }) => kind === "state") && mentions(round, "device="),
  "slow state on the device": (round, before) =>
    begins(before, ({ kind }) => kind === "slow state") && mentions(round, "device="),
  "a wait": (round, before) =>
    round.move.kind === "wait" &&
    [...before.prompts, ...before.jobs].length === 0 &&
    !begins(before, ({ pause }) => pause !== undefined),
  "an optional step that is left out": ({ move }, { prompts }) =>
    move.kind === "wait" && prompts.some(({ action }) => action.isOptional === true),
  "a cancellation at an optional step": ({ move }, { prompts }) =>
    move.kind === "cancel" && prompts.some(({ action }) => action.isOptional === true),
  "a timer that beats a prompt, before a job": (round, { prompts }) =>
    timerWins(round) && round.jobs.length > 0 && prompts.some(({ action }) => isRacing(action)),
  "a timer that beats a job": (round, { jobs }) =>
    timerWins(round) && jobs.some(({ action }) => isRacing(action)),
  "an outage over a timer and then a pause": (round, before) =>
    timerWins(round) &&
    round.at - round.start > SECONDS.longPause &&
    begins(before, ({ pause }) => pause === SECONDS.longPause),
  "an outage over a pause and then a timer": (round, before) =>
    timerWins(round) &&
    round.at - round.start > SECONDS.timer &&
    begins(before, (action) => isRacing(action) && action.pause === SECONDS.shortPause),
  "a prompt that opens after a long outage": (round) =>
    isLate(round, 2 * SECONDS.within) && round.facts.some(({ kind }) => kind === "asks"),
  "a long outage at a cancellation": (round) => isLate(round) && round.move.kind === "cancel",
  "a long outage at a departure": (round) => isLate(round) && round.move.kind === "leave",
  "a long outage at an early answer": (round) =>
    isLate(round) && round.move.kind === "early answer",
  "a long outage at a client's answer": (round, { prompts }) =>
    isLate(round) &&
    round.move.kind === "answer" &&
    prompts.every(({ user }) => user === undefined),
  "a long outage at an abandoned job": (round) =>
    isLate(round) && round.move.kind === "finish" && round.move.isUnwanted === true,
  "a long outage in a race that stays open": (round, before) =>
    isLate(round) &&
    [before, round].every(({ prompts }) => prompts.some(({ action }) => isRacing(action))),
};

const DATED_SITUATIONS: Readonly<Record<string, Situation>> = {
  "a wait until a date of the params": (round) => wakes(round, ({ source }) => source === "params"),
  "a wait until a date of a message": (round) => wakes(round, ({ source }) => source === "message"),
  "a wait until a date of a second iteration": (round) =>
    wakes(round, ({ times }) => round.at >= (times[1] ?? Infinity)),
  "a wait until a date in a call": (round) => wakes(round, ({ place }) => place.call !== undefined),
  "a long outage over the date of a wait": (round) =>
    isLate(round) && wakes(round, ({ times }) => times.some((date) => covers(round, date))),
  "a long outage while a dated prompt stays open": (round, before) =>
    isLate(round) && [before, round].every((each) => isAsking(each, isDated)),
  "an optional message before its date": (round) =>
    answers(round, (action) => isDated(action) && action.isOptional === true),
  "an optional message that misses its date": ({ move }, before) =>
    move.kind === "wait" && isAsking(before, (each) => isDated(each) && each.isOptional === true),
  "a required message before its date": (round) =>
    answers(round, (action) => isDated(action) && action.isOptional !== true),
  "a required message that misses its date": (round, before) =>
    mentions(round, " Timeout") && isAsking(before, isDated),
  "a client's dated prompt": ({ prompts, notes }) =>
    notes.includes("pages reopened") &&
    prompts.some((each) => isDated(each.action) && each.user === undefined),
  "an interrupt that is sent": (round) => answers(round, isInterrupt),
  "an interrupt that a date closes": (round, before) =>
    timerWins(round) &&
    isAsking(before, (each) => isInterrupt(each) && each.place.rival === "date"),
  "an interrupt that its rival's timeout closes": (round, before) =>
    mentions(round, " Timeout") && isAsking(before, isInterrupt),
  "a reassignment of an interrupt": (round) =>
    round.move.kind === "reassign" && isAsking(round, isInterrupt),
  "a long outage while an interrupt stays open": (round, before) =>
    isLate(round) && [before, round].every((each) => isAsking(each, isInterrupt)),
};

const OVERDUE_SITUATIONS: Readonly<Record<string, Situation>> = {
  "an outage over the date of an open prompt": (round, before) =>
    isAsking(before, (action) => isOverdueIn(round, action)),
  "an outage over the date of the server's own action": (round) =>
    begins(round, (action) => action.kind === "instant" && isOverdueIn(round, action)),
};

export const DATED_COVERAGE: readonly string[] = [
  ...DISTURBANCES,
  ...Object.keys({ ...DATED_SITUATIONS, ...OVERDUE_SITUATIONS }),
];

export const COVERAGE: readonly string[] = [
  ...MOVES,
  ...FACTS,
  ...DISTURBANCES,
  ...Object.keys(SITUATIONS),
];

export function coverageOf(form: string, { rounds }: Play): readonly string[] {
  return [
    ...rounds.flatMap((round) => [
      round.move.kind,
      ...round.facts.map(({ kind }) => kind),
      ...round.notes.map((note) => `${form}: ${note.split(" ")[0]}`),
    ]),
    ...reached(rounds, { ...SITUATIONS, ...DATED_SITUATIONS }),
  ];
}

export function overdueCoverageOf({ rounds }: Play): readonly string[] {
  return reached(rounds, OVERDUE_SITUATIONS);
}

function reached(
  rounds: readonly Round[],
  situations: Readonly<Record<string, Situation>>,
): readonly string[] {
  return rounds.flatMap((round, index) => {
    const before = rounds[index - 1];
    return Object.keys(situations).filter(
      (name) => before !== undefined && situations[name]?.(round, before) === true,
    );
  });
}

function isDated({ until }: Action): boolean {
  return until !== undefined;
}

function isInterrupt({ interrupts }: Action): boolean {
  return interrupts === true;
}

function isAsking({ prompts }: Round, fits: (action: Action) => boolean): boolean {
  return prompts.some(({ action }) => fits(action));
}

function answers({ move }: Round, fits: (action: Action) => boolean): boolean {
  return "task" in move && move.task !== undefined && fits(move.task.action);
}

/** Whether the round waits for a date, and begins the step after that wait. */
function wakes(round: Round, fits: (date: Dated) => boolean): boolean {
  const isAwaited = (date: Dated): boolean => date.times[0] !== 0 && fits(date);
  return (
    round.move.kind === "wait" &&
    begins(round, ({ follows }) => follows !== undefined && isAwaited(follows))
  );
}

function covers({ start, at }: Round, date: number): boolean {
  return start < date && date + SECONDS.shortPause < at;
}

function isOverdueIn(round: Round, { until }: Action): boolean {
  return isLate(round) && until?.times.some((date) => covers(round, date)) === true;
}

function begins({ facts }: Round, fits: (action: Action) => boolean): boolean {
  return facts.some(
    ({ kind, action }) =>
      (kind === "calls" || kind === "asks") && action !== undefined && fits(action),
  );
}

function mentions({ facts }: Round, part: string): boolean {
  return facts.some(({ text }) => text.includes(part));
}

function isRacing({ place }: Action): boolean {
  return place.block === "main";
}

function timerWins(round: Round): boolean {
  return round.move.kind === "wait" && begins(round, ({ place }) => place.block === undefined);
}

function isLate({ at, start, notes }: Round, seconds: number = SECONDS.shortPause): boolean {
  return at - start > seconds && notes.some((note) => /^(?:down|stalled)/.test(note));
}
