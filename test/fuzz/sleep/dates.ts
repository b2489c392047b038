/** The rules for dates and interrupts. They compare a play with the dates that its contract was written for. */
import { SERVER } from "../hosts/story.ts";
import type { Fact } from "./application.ts";
import type { Dated } from "./contract.ts";
import { PRECISION, TOLERANCE } from "./play.ts";
import type { Play } from "./play.ts";
import { begunIn, endOf } from "./round.ts";
import type { Round } from "./round.ts";

type Invariant = (facts: readonly Fact[], play: Play) => boolean;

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

  "only the server's own action begins after its date, and only after an outage": (_, play) =>
    play.rounds.every((round) =>
      begunIn(round).every(({ action, text }) => {
        const { until, kind } = action;
        if (until === undefined) return true;
        const times = timesIn(until, turnOf(text));
        // A client acts while the server is down, so at any time in the round.
        if (play.isOnClient(action)) return times.some((date) => round.start < date);
        const isExcused = (date: number): boolean =>
          kind !== "prompt" && play.rounds.some((each) => hasOutageOver(play, each, date));
        return times.some((date) => round.at < date || isExcused(date));
      }),
    ),

  "an interrupt has no deadline": (_, { rounds }) =>
    rounds.every(({ prompts }) =>
      prompts.every(({ action, deadline }) => action.interrupts !== true || deadline === Infinity),
    ),

  // A client closes its prompts only when it hears from the server.
  "an unsent interrupt closes at the deadline of its rival's prompt": (_, { rounds, stage }) =>
    rounds.every(({ prompts, move, start, at, downtime }, index) => {
      const before = rounds[index - 1];
      const racing = before?.prompts.filter(({ action }) => action.place.rival === "message") ?? [];
      if (move.kind !== "wait" || racing.length < 2 || stage.clients.length > 0) return true;
      const open = racing.filter(({ key }) => prompts.some((each) => each.key === key));
      const deadline = Math.min(...racing.map((each) => each.deadline));
      const due = Math.max(deadline, start + downtime - (before?.downtime ?? 0));
      return open.length !== 1 && at <= due + TOLERANCE;
    }),
};

/**
 * Whether the session has ended after the date of a required message that could not be sent in time. An outage over the
 * date is no reason if only sleeps and the server's own actions lay before the message.
 */
export function hasMissedDate(play: Play): boolean {
  const { rounds, app } = play;
  const last = rounds.findIndex(({ facts }) => endOf(facts, SERVER) !== undefined);
  return app.story.actions.some(({ until, isOptional, kind }) =>
    (isOptional === true ? [] : (until?.times ?? [])).some((date) => {
      const index = rounds.findIndex(({ end }) => date <= end);
      const round = rounds[index];
      if (round === undefined || index > last) return false;
      if (kind === "prompt" || !hasOutageOver(play, round, date)) return true;
      return rounds
        .slice(index, last)
        .some(({ prompts, jobs }) => prompts.length + jobs.length > 0);
    }),
  );
}

function hasOutageOver({ rounds }: Play, round: Round, date: number): boolean {
  const before = rounds[rounds.indexOf(round) - 1]?.downtime ?? 0;
  return round.start < date && date <= round.start + round.downtime - before;
}

/** A step in a call does not know the iteration of a loop around the call. */
function timesIn({ times, place }: Dated, turn: number): readonly number[] {
  return place.call === undefined && times.length > 1 ? times.slice(turn, turn + 1) : times;
}

function turnOf(call: string): number {
  return Number(/^[^(]*'\(/.test(call));
}
