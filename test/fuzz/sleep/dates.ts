/** The rules for dates and interrupts. They compare a play with the dates that its contract was written for. */
import { SERVER } from "../hosts/story.ts";
import type { Fact, TimedFact } from "./application.ts";
import type { Dated } from "./contract.ts";
import { PRECISION, TOLERANCE } from "./play.ts";
import type { Play } from "./play.ts";
import { begunIn, endOf } from "./round.ts";
import type { Round } from "./round.ts";
import type { Action } from "./story.ts";
import { timersOf } from "./timers.ts";

type Invariant = (facts: readonly Fact[], play: Play) => boolean;

/** In seconds: when the server's roles were due, and when they ran. */
interface Delay {
  readonly from: number;
  readonly to: number;
}

/** The seconds after an outage in which the server's own action can still begin, although its date has passed. */
const CATCH_UP = 60;
/** The seconds that a new process may wait for the lease of a dead one. They prolong an outage. */
const TAKEOVER = 35;

export const DATE_INVARIANTS: Readonly<Record<string, Invariant>> = {
  "a dated prompt shows its date, and closes at it": (_, { rounds }) =>
    rounds.every(({ prompts, at }) =>
      prompts.every(
        ({ action: { until }, turn, deadline }) =>
          until === undefined || (timesIn(until, turn).includes(deadline) && at < deadline),
      ),
    ),

  "no step after a dated wait begins before the date": (_, { rounds }) =>
    rounds.every((round) =>
      begunIn(round).every(
        ({ action: { follows }, text }) =>
          follows === undefined || timesIn(follows, turnOf(text)).some((date) => date <= round.end),
      ),
    ),

  "without an outage, the step after a dated wait begins at the date": (_, { rounds }) =>
    rounds.every((round) => {
      const [first] = begunIn(round);
      const { follows } = first?.action ?? {};
      if (first === undefined || follows === undefined || first.kind === "retries") return true;
      const isAtDate = (date: number): boolean => date === 0 || round.at <= date + PRECISION;
      return round.downtime > 0 || timesIn(follows, turnOf(first.text)).some(isAtDate);
    }),

  "only the server's own action begins after its date, in the time that an outage has taken": (
    _,
    play,
  ) =>
    play.rounds.every((round) =>
      begunIn(round).every((fact) => {
        const { action, kind, at } = fact;
        if (action.until === undefined) return true;
        const date = dateAt(play, action, action.until, fact);
        // A client acts while the server is down, so at any time in the round.
        if (play.isOnClient(action)) return round.start < date;
        if (round.at < date) return true;
        const delay = delayOver(play, date);
        if (delay === undefined || kind === "asks") return false;
        return (
          at <= (kind === "calls" ? delay.to + TAKEOVER + CATCH_UP : ownEnd(play, delay, date))
        );
      }),
    ),

  "an interrupt has no deadline": (_, { rounds }) =>
    rounds.every(({ prompts }) =>
      prompts.every(({ action, deadline }) => action.interrupts !== true || deadline === Infinity),
    ),

  "an unsent interrupt closes at the deadline of its rival's prompt": (_, { rounds }) =>
    rounds.every((round, index) => {
      const { prompts, move, at } = round;
      const racing =
        rounds[index - 1]?.prompts.filter(({ action }) => action.place.rival === "message") ?? [];
      if (racing.length < 2 || racing.every(({ action }) => action.interrupts !== true))
        return true;
      const open = racing.filter(({ key }) => prompts.some((each) => each.key === key));
      const deadline = Math.min(...racing.map((each) => each.deadline));
      if (at < deadline - PRECISION) return move.kind !== "wait" || open.length === racing.length;
      // Only its receiver's wait closes a prompt, and a client begins that wait once it is back.
      if (hasLostClient(rounds.slice(0, index + 1), racing))
        return move.kind !== "wait" || [0, racing.length].includes(open.length);
      return open.length === 0 && at <= Math.max(deadline, backAt(rounds, round)) + TOLERANCE;
    }),
};

/** Whether a client has given up on the server since these prompts opened. */
function hasLostClient(rounds: readonly Round[], [prompt]: Round["prompts"]): boolean {
  const since = rounds.findIndex(({ prompts }) => prompts.some(({ key }) => key === prompt?.key));
  return rounds
    .slice(since)
    .flatMap(({ facts }) => facts)
    .some(({ kind, text }) => kind === "ends" && text.endsWith(" Disconnected"));
}

/**
 * Whether the session has timed out at a required message whose date had passed. That must not happen to a prompt with an
 * early answer from before the date. The server's own action must begin in the catch-up after an outage, and get its time.
 */
export function hasMissedDate(play: Play): boolean {
  const { rounds, app } = play;
  const end = rounds
    .flatMap(({ facts }) => facts)
    .find((fact) => endOf([fact], SERVER) !== undefined);
  const { actions } = app.story;
  // A role that is at a `local` step when the date of its next message passes fails at that step.
  const at = actions.findIndex(({ label }) => label === end?.step);
  const action = actions.find((each, index) => at >= 0 && index >= at && each.isLocal !== true);
  if (end === undefined || action?.until === undefined || action.isOptional === true) return false;
  const date = dateAt(play, action, action.until, end);
  if (end.at + PRECISION < date) return false;
  if (action.kind === "prompt") return !hasEarlyAnswer(play, action, date);
  const delay = delayOver(play, date);
  if (delay === undefined || followsUnaskedPrompt(play, action)) return true;
  const hasBegun = rounds
    .flatMap(begunIn)
    .some((each) => each.action === action && each.at >= delay.to);
  return end.at > delay.to + (hasBegun ? date - delay.from - TAKEOVER : CATCH_UP);
}

/** A person's `local` step gets no catch-up, so past the date its prompt never opens, and the action after it cannot begin. */
function followsUnaskedPrompt({ rounds, app }: Play, action: Action): boolean {
  const before = app.story.actions.slice(0, app.story.actions.indexOf(action));
  const begun = new Set(rounds.flatMap(begunIn).map((each) => each.action));
  return before
    .slice(before.findLastIndex(({ isLocal }) => isLocal !== true) + 1)
    .some((each) => each.kind === "prompt" && !begun.has(each));
}

/** Only a loop's first iteration takes an early answer. */
function hasEarlyAnswer({ rounds }: Play, { label, until }: Action, date: number): boolean {
  return (
    date === until?.times[0] &&
    rounds.some(
      ({ move, start }) =>
        move.kind === "early answer" && move.answer.step === label && start < date,
    )
  );
}

/** The latest end of the time that the server's own action gets for a delay over its date. No later delay counts against it either. */
function ownEnd(play: Play, first: Delay, date: number): number {
  return delaysOf(play)
    .filter(({ to }) => to >= first.to)
    .reduce((end, { from, to }) => (from < end ? end + to - from + TAKEOVER : end), date);
}

/** The outage in which the server's roles were due before this date, and ran only after it. */
function delayOver(play: Play, date: number): Delay | undefined {
  return delaysOf(play).find(({ from, to }) => from < date && date <= to);
}

/** The part of each outage in which the server's roles were due. */
function delaysOf({ rounds, dates }: Play): readonly Delay[] {
  const timers = timersOf(rounds);
  return rounds.flatMap((round, index) => {
    const before = rounds[index - 1];
    if (before === undefined) return [];
    const { move, start } = round;
    const hasInput = before.jobs.length > 0 || "task" in move || "answer" in move || "who" in move;
    const due = Math.min(
      hasInput ? start : Infinity,
      ...(timers[index - 1] ?? []).map(({ end }) => end),
      ...before.prompts.map(({ deadline }) => deadline),
      ...dates.filter((each) => each > start),
    );
    const delay = { from: Math.max(start, due), to: backAt(rounds, round) };
    return delay.from < delay.to ? [delay] : [];
  });
}

/** The end of the round's outage, or its start if it has none. */
export function backAt(rounds: readonly Round[], round: Round): number {
  return round.start + round.downtime - (rounds[rounds.indexOf(round) - 1]?.downtime ?? 0);
}

/** The date in the iteration that the action's loop has at this fact. A loop's first choice ends its first iteration. */
export function dateAt(
  { rounds, app }: Play,
  action: Action,
  { times }: Dated,
  fact: TimedFact,
): number {
  const { actions } = app.story;
  const choice = actions.slice(actions.indexOf(action)).find(({ repeats }) => repeats === true);
  const facts = rounds.flatMap((round) => round.facts);
  const isSecond = facts.slice(0, facts.indexOf(fact)).some((each) => each.action === choice);
  return times.at(isSecond ? -1 : 0) ?? 0;
}

/** A step in a call does not know the iteration of a loop around the call. */
function timesIn({ times, place }: Dated, turn: number): readonly number[] {
  return place.call === undefined && times.length > 1 ? times.slice(turn, turn + 1) : times;
}

function turnOf(call: string): number {
  return Number(/^[^(]*'\(/.test(call));
}
