/** The rules for the retry of an action that races a date. */
import { SECONDS } from "./contract.ts";
import type { DatedTimer } from "./contract.ts";
import { backAt, dateAt } from "./dates.ts";
import { PRECISION, TOLERANCE } from "./play.ts";
import type { Play } from "./play.ts";
import { begunIn, endOf } from "./round.ts";
import type { Begun } from "./round.ts";

/** The pause after a failed attempt. Its times are in seconds. */
interface RacingPause {
  readonly due: number;
  /** When the retry began, if it did. */
  readonly retriedAt: number | undefined;
  /** When the date's block ended, or would have. */
  readonly loss: number;
  /** The server plays both the action's role and the arbiter. */
  readonly isOnServer: boolean;
}

export const DATED_RETRY_INVARIANTS: Readonly<Record<string, (_: unknown, play: Play) => boolean>> =
  {
    // A client and the server learn of each other's timers only when they are connected.
    "no retry starts that was due after a date had won": (_, play) =>
      racingPauses(play).every(
        ({ due, retriedAt, loss, isOnServer }) =>
          retriedAt === undefined ||
          (isOnServer ? due <= loss + PRECISION : retriedAt <= connectedAt(play, loss) + TOLERANCE),
      ),

    "the server starts each retry that was due before a date had won": (_, play) =>
      racingPauses(play).every(
        ({ due, retriedAt, loss, isOnServer }) =>
          !isOnServer ||
          retriedAt !== undefined ||
          loss <= due + PRECISION ||
          abortedAt(play) <= connectedAt(play, due) + PRECISION,
      ),
  };

function racingPauses(play: Play): readonly RacingPause[] {
  const begun = play.rounds.flatMap(begunIn);
  const { datedTimers = [] } = play.app.story.contract;
  return begun.flatMap((call) => {
    const { kind, action, key, at } = call;
    const timer = datedTimers.find(({ race }) => race === action.place.race);
    if (kind !== "calls" || action.pause === undefined || timer === undefined) return [];
    return {
      due: at + action.pause,
      retriedAt: begun.find((each) => each.kind === "retries" && each.key === key)?.at,
      loss: lossOf(play, call, timer),
      isOnServer: !play.isOnClient(action) && !play.isOnClient({ by: timer.arbiter }),
    };
  });
}

/** A reminder that is a job ends when the director finishes it. A wait after the reminder lasts its full time, however late. */
function lossOf(play: Play, call: Begun, timer: DatedTimer): number {
  const date = dateAt(play, call.action, timer.date, call);
  const action = play.app.story.actions.find(
    ({ place }) => place.race === timer.race && place.block === "timer",
  );
  if (action === undefined || (action.kind === "instant" && !timer.waitsAgain)) return date;
  const reminder = play.rounds
    .flatMap(begunIn)
    .find((each) => each.action === action && dateAt(play, action, timer.date, each) === date);
  const finish = play.rounds.find(
    ({ move }) => move.kind === "finish" && move.task.key === reminder?.key,
  );
  const end = action.kind === "job" ? finish?.at : reminder?.at;
  return (end ?? Infinity) + (timer.waitsAgain ? SECONDS.timer : 0);
}

/** The first moment from this time on at which the server runs and no page is closed. */
function connectedAt({ rounds }: Play, time: number): number {
  let isClosed = false;
  for (const round of rounds) {
    if (round.move.kind === "close" || round.move.kind === "reopen")
      isClosed = round.move.kind === "close";
    if (!isClosed && time <= round.end) return Math.max(time, backAt(rounds, round));
  }
  return Infinity;
}

/** When someone first cancelled or left the session, or a client's deadline passed in an outage. */
function abortedAt({ rounds, stage }: Play): number {
  const times = rounds.flatMap(({ move, start, facts }) =>
    move.kind === "cancel" || move.kind === "leave"
      ? start
      : facts.flatMap((fact) =>
          stage.clients.some((client) => endOf([fact], client) === "Timeout") ? fact.at : [],
        ),
  );
  return Math.min(...times);
}
