/**
 * Finds a loop in which a pause separates a side effect from its commit point (AURA1431). In
 * `rec Month { Charge . Sleep . Invoice . Month }`, where `Invoice` commits, a cancellation on the
 * last day of a month refunds that month. A bounded loop that commits only afterwards, or never, refunds every month.
 */
import { isCommitPoint } from "../../dsl/check/commits.ts";
import { isDated } from "../../dsl/model/dates.ts";
import { allSteps, canBeMissing, isEventStep, partsOf } from "../../dsl/model/global.ts";
import type { Callee, GlobalStep, Rec, Steps } from "../../dsl/model/global.ts";
import { canOutlast } from "../../dsl/model/length.ts";
import { isRace } from "../../dsl/model/races.ts";
import { UNTIL_CANCELLED } from "../../dsl/model/stream.ts";
import { movesAmong, stepsBeforeAgain } from "./commits.ts";
import { follow, hasEffect, movesOf, withFacts } from "./flow.ts";
import type { Facts, Move } from "./flow.ts";
import type { Risk } from "./risks.ts";

/** The length above which the wait for an optional message counts as a sleep. */
const LONG_SILENCE = "1d";

/** The length above which a sleep is a period of a subscription, and not a pause before another attempt. */
const LONG_SLEEP = "12h";

/** The length above which a required message's own deadline is such a period, and not the time for an answer. */
const LONG_DEADLINE = "14d";

/** Returns at most one risk for each loop. A callee's loops are checked with the callee. */
export function lateCommitRisks(global: Callee): readonly Risk[] {
  const moves = movesOf(global);
  const loops = allSteps(global.steps).filter((step) => step.verb === "rec");
  const risks = loops.toReversed().flatMap((loop) => {
    const repeated = stepsBeforeAgain(loop.steps, [loop.label], false);
    return movesAmong(repeated, moves)
      .filter(({ step }) => hasEffect(step) && !isCommitPoint(step))
      .flatMap((effect) => {
        const late = effect.roles
          .map((role) => lateCommit(moves, effect, role, loop))
          .find(Boolean);
        const found = late ?? sleepUncommitted(moves, effect, loop, repeated);
        return found === undefined ? [] : { ...found, effect, loop };
      });
  });
  return risks
    .filter((risk) => risk === risks.find(({ effect }) => effect === risk.effect))
    .filter((risk, _, all) => risk === all.find(({ loop }) => loop === risk.loop))
    .map(({ loop, effect: { step }, pause, commit }) => ({
      code: "AURA1431",
      step: loop,
      what:
        commit === undefined
          ? `the loop pauses at '${pause}' and repeats without a commit point, so a cancellation or failure undoes or reports '${step.label}' of earlier iterations too`
          : `'${pause}' comes between '${step.label}' and its commit point '${commit}', so a cancellation or failure there undoes or reports '${step.label}', however late it comes`,
      todo: `Commit right after '${step.label}', before '${pause}', with a required message of a single-device role outside any race`,
      ...(commit === undefined && {
        unless: "the iterations are attempts or reminders, or are meant to be undone together",
      }),
    }));
}

interface Late {
  readonly pause: string;
  readonly commit?: string;
}

/**
 * Returns a long sleep of a bounded loop that repeats `effect` before any commit point. Without such a sleep, the
 * iterations form one transaction, as the bookings of a trip do. `commitRisks` covers streams.
 */
function sleepUncommitted(
  moves: readonly Move[],
  effect: Move,
  loop: Rec<unknown>,
  repeated: Steps<unknown>,
): Late | undefined {
  if (loop.atMost === UNTIL_CANCELLED) return undefined;
  const reached = movesBeforeCommit(moves, effect);
  const sleep = movesAmong(repeated, moves).find(
    (move) => move !== effect && reached.has(move) && isLong(move.step) && !areRivals(move, effect),
  );
  return sleep && reached.has(effect) ? { pause: sleep.step.label } : undefined;
}

/** Returns a commit point in `loop` that makes the effect of `role` final only after a pause. */
function lateCommit(
  moves: readonly Move[],
  effect: Move,
  role: string,
  loop: GlobalStep<unknown>,
): Late | undefined {
  let late: Late | undefined;
  follow(moves, {
    origin: effect,
    start: informedBy(effect, role),
    after: (move, facts) => {
      if (!commits(move, facts)) return withPauses(move, effect, withMessage(move, facts));
      const pause = pauseOf(move, facts);
      if (pause !== undefined && move.within.includes(loop))
        late ??= { pause, commit: move.step.label };
      return undefined;
    },
  });
  return late;
}

/** Returns the moves that can be reached after `effect`, while no commit point has made it final. */
export function movesBeforeCommit(moves: readonly Move[], effect: Move): ReadonlySet<Move> {
  const reached = new Set<Move>();
  for (const role of isCommitPoint(effect.step) ? [] : effect.roles)
    follow(moves, {
      origin: effect,
      start: informedBy(effect, role),
      after: (move, facts) => {
        if (commits(move, facts)) return undefined;
        reached.add(move);
        return withMessage(move, facts);
      },
    });
  return reached;
}

/** The fact that a role's later steps causally follow the effect. */
const informed = (role: string): string => `informed ${role}`;

/** The start of the fact that a role has paused, or waited for a role that has. The pause's label follows. */
const paused = (role: string): string => `paused ${role} `;

function informedBy({ receivers }: Move, role: string): Facts {
  return new Set([role, ...receivers].map(informed));
}

function commits({ step, roles }: Move, facts: Facts): boolean {
  return isCommitPoint(step) && roles.some((role) => facts.has(informed(role)));
}

function withMessage({ roles, receivers }: Move, facts: Facts): Facts {
  const isInformed = roles.some((role) => facts.has(informed(role)));
  return isInformed ? withFacts(facts, receivers.map(informed)) : facts;
}

function withPauses(move: Move, effect: Move, facts: Facts): Facts {
  const { step, roles, receivers } = move;
  // A race that the effect's own block wins has not kept it waiting.
  const isOwnPause = isPause(step) && !effect.within.includes(step);
  const pause = pauseOf(move, facts) ?? (isOwnPause ? step.label : undefined);
  if (pause === undefined) return facts;
  const delayed = isOwnPause ? [...roles, ...receivers] : receivers;
  const fresh = delayed.filter((role) => pauseOf({ roles: [role] }, facts) === undefined);
  return withFacts(
    facts,
    fresh.map((role) => paused(role) + pause),
  );
}

function pauseOf({ roles }: Pick<Move, "roles">, facts: Facts): string | undefined {
  const starts = roles.map(paused);
  return [...facts].flatMap((fact) =>
    starts.filter((start) => fact.startsWith(start)).map((start) => fact.slice(start.length)),
  )[0];
}

/** A wait for vetoes is no such pause, since a veto is meant to undo the steps before it. */
function isPause(step: GlobalStep<unknown>): boolean {
  if (step.verb === "wait") return step.vetoedBy === undefined;
  if (!isEventStep(step)) return isRace(step);
  return canBeMissing(step) && (isDated(step) || canOutlast([step], LONG_SILENCE));
}

/** Returns true for moves in different blocks of a race, where a sleep is the other's deadline. */
function areRivals(one: Move, other: Move): boolean {
  const blockOf = ({ step, within }: Move, race: GlobalStep<unknown>): number =>
    partsOf(race).findIndex(({ steps }) => [step, ...within].some((each) => steps.includes(each)));
  return one.within.some(
    (each) =>
      isRace(each) && other.within.includes(each) && blockOf(one, each) !== blockOf(other, each),
  );
}

/** Returns true for a step that can make an iteration a period of a subscription. A race counts by its steps. */
function isLong(step: GlobalStep<unknown>): boolean {
  if (step.verb === "wait")
    return isPause(step) && (isDated(step) || canOutlast([step], LONG_SLEEP));
  if (!isEventStep(step)) return false;
  return (
    isPause(step) ||
    (!step.isHeadWithin && !isDated(step) && !step.interrupts && canOutlast([step], LONG_DEADLINE))
  );
}
