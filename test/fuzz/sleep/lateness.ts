/**
 * How long a server can be away at a move. Only a deadline limits that: a person's, a client's, or a timer that someone
 * still has to beat. `overdue.ts` plays the outages in which these pass.
 */
import { SECONDS } from "./contract.ts";
import type { Play } from "./play.ts";
import { begunIn, endOf } from "./round.ts";
import type { Round } from "./round.ts";
import { timersOf } from "./timers.ts";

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
  ];
  return Math.max(briefOutage(play), Math.min(...limits));
}

/** Seconds that fit into any round. A client that fails waits ten for the server's decision, and a slow replay takes seven. */
function briefOutage({ app, stage }: Play): number {
  const isSlow = app.story.actions.some(({ kind }) => kind === "slow state");
  return isSlow && stage.clients.length > 0 ? 0 : 5;
}

function ofClients(play: Play, round: Round): number {
  const { stage, ahead, downtime } = play;
  if (stage.clients.length === 0) return Infinity;
  const timesOut = ahead.some(({ facts }) => facts.some(({ text }) => text.endsWith(" Timeout")));
  if (timesOut || failsOnClient(play, round)) return 0;
  const mayReturn =
    stage.clients.some((client) => endOf(round.facts, client) !== undefined) &&
    hasClientStep(play, round);
  return Math.min(mayReturn ? RECONNECTING : Infinity, SECONDS.within / 2 - downtime);
}

function failsOnClient(play: Play, round: Round): boolean {
  const { move, facts } = round;
  const { clients } = play.stage;
  if (move.kind === "cancel") return clients.includes(move.who);
  const fails = clients.some((client) => endOf(facts, client)?.startsWith("with ") === false);
  return fails && hasClientStep(play, round);
}

function hasClientStep(play: Play, round: Round): boolean {
  const task = "task" in round.move ? round.move.task : undefined;
  const [first] = task === undefined ? begunIn(round) : [task];
  return first !== undefined && play.isOnClient(first.action);
}

function ofPeople({ prompts, ahead, stage }: Play, round: Round, arrival: Arrival): number[] {
  const { move, at } = round;
  return prompts.map(({ name, deadline }) => {
    const closing = ahead.find((later) => !later.prompts.some((each) => each.name === name));
    if (closing === round && move.kind !== "wait" && arrival === "during") return Infinity;
    return deadline - stage.now() - ((closing?.at ?? Infinity) - at) - MARGIN;
  });
}

/**
 * Timers keep running in an outage. One may end in it, unless the resident play does something first that the outage
 * would put off: a further move, a client's step, a new prompt, or the repeat of a job that the outage cuts off.
 */
function ofTimers({ script, rounds, stage }: Play, round: Round, arrival: Arrival): number[] {
  const timers = timersOf(script);
  const index = rounds.length;
  const { move } = round;
  return (timers[index - 1] ?? []).map((timer) => {
    const last = script.findLast(
      ({ end }, each) => timers[each - 1]?.includes(timer) === true && end < timer.end,
    );
    if (last === undefined || last.end < round.end) return Infinity;
    const isPutOff =
      last !== round ||
      arrival === "after" ||
      (move.kind === "finish" && move.isUnwanted !== true) ||
      (stage.clients.length > 0 && move.kind !== "wait") ||
      (timers[index]?.includes(timer) === true && begunIn(round).length > 0);
    const end = (rounds[timer.since]?.at ?? 0) + timer.seconds;
    return isPutOff ? end - stage.now() - (last.at - round.at) - MARGIN : Infinity;
  });
}
