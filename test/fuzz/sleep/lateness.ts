/**
 * How long a server can be away at a move. Only a deadline limits that: a person's, a client's, or a timer that someone
 * still has to beat. `overdue.ts` plays the outages in which these pass.
 */
import { SECONDS } from "./contract.ts";
import type { Play } from "./play.ts";
import { begunIn, endOf } from "./round.ts";
import type { Round } from "./round.ts";
import { latestAnswer } from "./third-role.ts";
import { timersOf } from "./timers.ts";
import type { Timer } from "./timers.ts";

/** Seconds that are left of every deadline, for the restarts of later rounds. */
const MARGIN = 300;
/** A client that has no step left tries to reach the server for 150 seconds. */
const RECONNECTING = 100;

/** Whether the move is made in the outage, or has to wait for a running server. */
export type Arrival = "during" | "after";

/** In seconds, for the play's next round. */
export function longestOutage(play: Play, arrival: Arrival): number {
  const [round] = play.ahead;
  if (round === undefined) throw new RangeError("no such round");
  const limits = [
    ofClients(play, round),
    ...ofPeople(play, round, arrival),
    ...ofTimers(play, round, arrival),
    ...ofDates(play, round),
  ];
  return Math.max(briefOutage(play), Math.min(...limits));
}

/** Seconds that fit into any round. A client that fails waits ten for the server's decision, and a slow replay takes seven. */
function briefOutage({ app, stage }: Play): number {
  const isSlow = app.story.actions.some(({ kind }) => kind === "slow state");
  return isSlow && stage.clients.length > 0 ? 0 : 5;
}

/** All that the resident play does before a date must still fit before it. The wait for the date itself can be overrun. */
function ofDates(play: Play, round: Round): number[] {
  const { dates, ahead, stage } = play;
  // An outage does not count against the server's own job, so the wait for that job's deadline follows it in full.
  const hasOwnJob = play.rounds.at(-1)?.jobs.some(({ action }) => !play.isOnClient(action));
  const from = hasOwnJob === true ? round.start : round.at;
  return dates.flatMap((date) => {
    const last = ahead.findLast(({ at }) => at < date);
    if (last === undefined) return [];
    // No round shows that a prompt expires in a race that goes on.
    const expiries = last.prompts.map(({ deadline }) => deadline).filter((each) => each < date);
    return date - stage.now() - (Math.max(last.end, ...expiries) - from) - MARGIN;
  });
}

function ofClients(play: Play, round: Round): number {
  const { stage, ahead, script, rounds } = play;
  if (stage.clients.length === 0) return Infinity;
  const timesOut = ahead.some((each, offset) =>
    isTimeout(each, script[rounds.length + offset - 1]),
  );
  const cancels = round.move.kind === "cancel" && stage.clients.includes(round.move.who);
  return timesOut || cancels
    ? 0
    : Math.min(SECONDS.within / 2 - lostByClients(play), ofClientsSteps(play));
}

/** Whether a step's deadline passes. After an outage, it would pass for a client before it does for the server. */
function isTimeout({ move, facts }: Round, before: Round | undefined): boolean {
  const { prompts = [], jobs = [] } = before ?? {};
  const isOptional = [...prompts, ...jobs].some(({ action }) => action.isOptional === true);
  return (
    (move.kind === "wait" && isOptional) || facts.some(({ text }) => text.endsWith(" Timeout"))
  );
}

/** A client takes its own steps without the server, up to its end or a timer that someone has to beat. */
function ofClientsSteps(play: Play): number {
  const { stage, ahead, script, rounds } = play;
  const count = ahead.findIndex(
    (each, offset) => offset > 0 && !(each.move.kind === "wait" && hasClientStep(play, each)),
  );
  const timers = timersOf(script).slice(rounds.length);
  const limits = ahead.slice(0, count).flatMap((round, offset) => {
    if (!hasClientStep(play, round)) return [];
    const due =
      round.move.kind === "wait" ? play.dueAt(round) - lostByClients(play) - stage.now() : 0;
    const ends = stage.clients.flatMap((client) => endOf(round.facts, client) ?? []);
    const toBeat =
      timers[offset]?.filter(({ kind }) => kind === "race" || offset === count - 1) ?? [];
    // A race may also begin and end within the round. An early answer leaves no call or prompt.
    const mayRace = round.facts.some(
      ({ action, text }) => action?.place.block === "main" || /:(?:early|late) answer/.test(text),
    );
    return [
      mayRace ? due + SECONDS.timer - MARGIN : Infinity,
      ...ends.map((end) => Math.max(due - MARGIN, end.startsWith("with ") ? RECONNECTING : 0)),
      ...toBeat.map(({ seconds }) => due + seconds - MARGIN),
    ];
  });
  return Math.min(...limits);
}

/** The seconds of outage that count against the clients' current waits. A wait begins after the client's own last step. */
function lostByClients(play: Play): number {
  const { stage, rounds, downtime } = play;
  if (stage.clients.length > 1) return downtime;
  const since = rounds.findLastIndex((round) =>
    begunIn(round).some(
      ({ action }) => play.isOnClient(action) && action.place.block === undefined,
    ),
  );
  return downtime - (rounds[since - 1]?.downtime ?? 0);
}

function hasClientStep(play: Play, round: Round): boolean {
  const task = "task" in round.move ? round.move.task : undefined;
  const [first] = task === undefined ? begunIn(round) : [task];
  return first !== undefined && play.isOnClient(first.action);
}

function ofPeople(play: Play, round: Round, arrival: Arrival): number[] {
  const { prompts, ahead, stage } = play;
  const { move, at } = round;
  return prompts.map((prompt) => {
    const { name, action } = prompt;
    const closing = ahead.find((later) => !later.prompts.some((each) => each.name === name));
    // The server keeps waiting for a client that has closed its page.
    const isLeftOpen = move.kind === "wait" || (move.kind === "close" && play.isOnClient(action));
    if (closing === round && !isLeftOpen && arrival === "during") return Infinity;
    const deadline = latestAnswer(play, prompt, closing);
    return deadline - stage.now() - ((closing?.at ?? Infinity) - at) - MARGIN;
  });
}

/**
 * Timers keep running in an outage. One may end in it, unless the resident play does something first that the outage
 * would put off: a further move, a client's step, a new prompt, or the repeat of a job that the outage cuts off.
 */
function ofTimers(play: Play, round: Round, arrival: Arrival): number[] {
  const { script, rounds, stage } = play;
  const timers = timersOf(script);
  const index = rounds.length;
  const { move } = round;
  return (timers[index - 1] ?? []).map((timer) => {
    const last = script.findLast(
      (later, each) =>
        timers[each - 1]?.includes(timer) === true &&
        (later.move.kind !== "wait" || later.end < timer.end),
    );
    if (last === undefined || last.end < round.end) return Infinity;
    const isPutOff =
      last !== round ||
      arrival === "after" ||
      (move.kind === "finish" && move.isUnwanted !== true) ||
      stage.clients.length > 0 ||
      (timers[index]?.includes(timer) === true && begunIn(round).length > 0);
    const end = beginningOf(play, timer) + timer.seconds;
    // A block can win by a sleep of its own, which no round shows if another sleep follows the race.
    const winning = timers[script.indexOf(last)]?.find(
      (each) => each.kind === "race" && each.since > timer.since && each.end < timer.end,
    );
    const needed = (winning?.end ?? last.at) - round.at;
    return isPutOff ? end - stage.now() - needed - MARGIN : Infinity;
  });
}

/** A timer after a client's step may have begun in an outage. */
function beginningOf(play: Play, { since }: Timer): number {
  const [played, resident] = [play.rounds[since], play.script[since]];
  if (played === undefined || resident === undefined) throw new RangeError("no such round");
  if (!hasClientStep(play, resident)) return played.at;
  if (resident.move.kind !== "wait") return played.start;
  // The timer before it may itself have begun in an outage.
  const ended = timersOf(play.script)[since - 1]?.filter(({ end }) => end <= resident.end) ?? [];
  const ends = ended.map((timer) => beginningOf(play, timer) + timer.seconds);
  return Math.min(play.dueAt(resident, since), ends.length > 0 ? Math.max(...ends) : Infinity);
}
