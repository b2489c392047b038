/** How long a server can be away in a round, so that nothing but time may change. `overdue.ts` plays the longer outages. */
import { SECONDS } from "./contract.ts";
import type { Play } from "./play.ts";
import type { Round } from "./round.ts";
import { clientOf } from "./story.ts";

/** Seconds that are left of every deadline, for the restarts of later rounds. */
const MARGIN = 300;

/** Seconds that fit into any round. A client that fails waits ten for the server's decision, and a slow replay takes seven. */
export function briefOutage({ app, stage }: Play): number {
  const isSlow = app.story.actions.some(({ kind }) => kind === "slow state");
  return isSlow && stage.clients.length > 0 ? 0 : 5;
}

/**
 * The longest outage, in seconds, in which no person's or client's deadline passes, and no timer overtakes an action.
 *
 * @param ahead the resident play, from this round on
 */
export function longestOutage(play: Play, ahead: readonly Round[]): number {
  const [round] = ahead;
  if (round === undefined || !canBeLate(play, round)) return 0;
  const { stage, downtime } = play;
  const timesOut = ahead.some(({ facts }) => facts.some(({ text }) => text.endsWith(" Timeout")));
  const spare = timesOut ? 0 : SECONDS.within / 2 - downtime;
  const ofClients = stage.clients.length === 0 ? Infinity : spare;
  const answered = "task" in round.move ? round.move.task?.name : undefined;
  const ofPeople = play.prompts
    .filter(({ name }) => name !== answered)
    .map(({ name, deadline }) => {
      const closing = ahead.find(({ prompts }) => !prompts.some((each) => each.name === name));
      return deadline - stage.now() - ((closing?.at ?? Infinity) - round.start) - MARGIN;
    });
  return Math.max(0, Math.min(ofClients, ...ofPeople));
}

/**
 * Timers keep running in an outage. So a race can rightly have another winner if the outage cuts off the job that would
 * win it, or delays a step after which the race stays open. A client that fails waits only seconds for the server.
 */
function canBeLate({ prompts, app, stage }: Play, { move, facts }: Round): boolean {
  const begun = facts.filter(({ kind }) => kind === "calls" || kind === "asks");
  const endsRace = begun.some(({ action }) => action?.place.block === undefined);
  // The session has gone on without an optional job, and an outage would reach into later rounds.
  if (begun.length === 0 && [...app.jobs.values()].some(({ action }) => action.isOptional === true))
    return false;
  if (move.kind !== "wait") {
    const action = "task" in move ? move.task?.action : undefined;
    if (action === undefined || clientOf(app.story, action.by) !== undefined) return false;
    return (
      action.place.block === undefined ||
      (endsRace && move.kind !== "finish" && stage.clients.length === 0)
    );
  }
  if (endsRace && stage.clients.length === 0) return true;
  // A client's own timers would take it into later rounds.
  if (facts.some(({ action }) => clientOf(app.story, action?.by ?? "") !== undefined)) return false;
  const mayBePausing = prompts.length === 0 && app.jobs.size === 0;
  return !facts.some(({ kind, action }) => {
    const { block, hasRivalTimer } = action?.place ?? {};
    if (block === "main") return kind === "retries";
    return block === "timer" && kind === "calls" && (hasRivalTimer === true || mayBePausing);
  });
}
