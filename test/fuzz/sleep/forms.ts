/** The ways in which a session sleeps. Each form disturbs the server around every move of the resident play. */
import type { Chance } from "../../../runtime/simulator/world/chance.ts";
import { pick } from "../hosts/contract.ts";
import { ROOM } from "../hosts/stages/served.ts";
import { SERVER } from "../hosts/story.ts";
import { longestOutage } from "./lateness.ts";
import type { Arrival } from "./lateness.ts";
import type { Play } from "./play.ts";
import type { Move } from "./round.ts";
import type { ServiceStage } from "./stages/served.ts";
import type { Stage } from "./stages/stage.ts";

interface Turn<On extends Stage> {
  readonly play: Play<On>;
  readonly move: Move;
  readonly chance: Chance;
}

/** Makes the move, with a disturbance. */
export type Form<On extends Stage> = (turn: Turn<On>) => Promise<void>;

/** Seconds by which a server is late: a little, beyond all timers and pauses, and far beyond `within`. */
const LATENESS = [10, 400, 2500, 20_000, 200_000];

export const SERVED_FORMS = {
  evicted,
  cached,
  overtaken,
  closed,
  killed,
  crashed,
  interrupted,
  moved,
  stalled,
  late,
};
export const FLEET_FORMS = { "fleet killed": killed, "fleet late": late };

/** Without a cache, a stored session leaves memory whenever it rests without a connection. */
async function evicted({ play, move }: Turn<ServiceStage>): Promise<void> {
  const { stage } = play;
  const { visitors } = stage;
  for (const client of visitors) await stage.stop(client);
  await stage.pass(visitors.length === 0 ? 0 : 5);
  for (const client of visitors) await stage.resume(client);
  await stage.pass(0);
  if (visitors.length > 0) play.note("pages reopened");
  await play.make(move);
}

/** A session without clients stays in the cache between moves that follow each other within a minute. */
async function cached({ play, move }: Turn<ServiceStage>): Promise<void> {
  await play.make(move);
  await play.stage.pass(0);
  for (const use of play.stage.cacheUses.take()) play.note(use);
}

/** Two processes take the requests in turn, and no notice of a write reaches the other's cached copy. */
async function overtaken(turn: Turn<ServiceStage>): Promise<void> {
  if (turn.chance.happens(0.7)) turn.play.stage.switchProcess();
  await cached(turn);
}

async function closed({ play, move }: Turn<ServiceStage>): Promise<void> {
  await play.stage.shutDown();
  await play.stage.resume(SERVER);
  play.note("closed");
  await play.make(move);
}

/** The move reaches the new process before or after it has woken the session by itself. */
async function killed({ play, move, chance }: Turn<Stage>): Promise<void> {
  await play.stage.stop(SERVER);
  await play.stage.resume(SERVER);
  play.note("killed");
  if (chance.happens(0.3)) await play.stage.pass(5);
  await play.make(move);
}

/** The process dies at a write, and so also between steps that follow each other at once. */
async function crashed({ play, move, chance }: Turn<ServiceStage>): Promise<void> {
  const write = pick(chance, [1, 1, 2, 2, 3, 4]);
  const isStored = chance.happens(0.5);
  play.stage.crashAt(write, isStored, () =>
    play.note(`crashed ${isStored ? "after" : "before"} write ${write}`),
  );
  await play.make(move);
}

/** The process is killed or closed inside an action, before it has come to rest. One that closes waits for a job's answer. */
async function interrupted({ play, move, chance }: Turn<ServiceStage>): Promise<void> {
  const { stage } = play;
  const how = pick(chance, ["killed", "killed", "closed"] as const);
  stage.stopInAction(pick(chance, [1, 1, 2, 3]), how, () => play.note(`${how} in an action`));
  if (move.kind === "finish" && how === "closed") stage.beginClosing();
  await play.make(move);
}

/** Two processes take the requests in turn. Now and then, one is replaced. */
async function moved({ play, move, chance }: Turn<ServiceStage>): Promise<void> {
  const { stage } = play;

  if (chance.happens(0.3)) {
    await stage.shutDown();
    await stage.resume(SERVER);
    play.note("handed over");
  } else {
    stage.switchProcess();
    play.note("switched");
  }
  await play.make(move);
}

/** To cancel a stalled session is to give it up, so that request follows the operator's retry. */
async function stalled(turn: Turn<ServiceStage>): Promise<void> {
  const { play, move } = turn;
  if (move.kind !== "cancel" || move.who !== SERVER)
    return makeWhileStalled(play, move, outageOf(turn, "during", 3500));
  await makeWhileStalled(play, { kind: "wait" }, outageOf(turn, "after", 3500));
  await play.stage.pass(0);
  await play.make(move);
}

/** No process runs at the time of the move. A request or a new page reaches the next process as soon as it has started. */
async function late(turn: Turn<Stage>): Promise<void> {
  const { play, move } = turn;
  const opensPage = move.kind === "reload" || move.kind === "reopen";
  if (!opensPage && !needsServer(play, move))
    return makeWhileDown(play, move, outageOf(turn, "during"));
  await makeWhileDown(play, { kind: "wait" }, outageOf(turn, "after"));
  await play.make(move);
}

export function needsServer(play: Play, move: Move): boolean {
  if ("who" in move) return !play.stage.clients.includes(move.who);
  if (move.kind !== "answer") return "answer" in move || move.kind === "branch answer";
  return !play.isOnClient(move.task.action);
}

/** A bad deployment gets the move, and the operator retries after the fix. */
export async function makeWhileStalled(
  play: Play<ServiceStage>,
  move: Move,
  seconds: number,
): Promise<void> {
  const { stage } = play;
  await stage.stop(SERVER);
  stage.isBroken = true;
  await stage.resume(SERVER);
  await play.make(move);
  await stage.pass(seconds);
  play.downtime += seconds;
  stage.isBroken = false;
  play.note((await stage.service.retry(ROOM)) ? `stalled for ${seconds}s` : "killed");
}

export async function makeWhileDown(play: Play, move: Move, seconds: number): Promise<void> {
  await play.stage.stop(SERVER);
  await play.make(move);
  await play.stage.pass(seconds);
  await play.stage.resume(SERVER);
  play.downtime += seconds;
  play.note(`down for ${seconds}s`);
}

function outageOf({ play, chance }: Turn<Stage>, arrival: Arrival, latest = Infinity): number {
  const { at = 0, start = 0 } = play.ahead[0] ?? {};
  return Math.min(
    at - start + Math.min(pick(chance, LATENESS), latest),
    longestOutage(play, arrival),
  );
}
