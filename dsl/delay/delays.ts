/**
 * Computes how much longer than the default timeout each receiver must wait for a step. That
 * timeout is the option `within` in the choreography's header. It counts from when the step's
 * author (its sender) can act, but a receiver can only count from when it begins to wait. So it
 * adds a "delay": a symbolic upper bound on how much later than itself the author can reach the
 * step. Such bounds are `Span`s, formulas that a role's script evaluates in the session. A "date"
 * is an absolute deadline, which a step's option `until` computes.
 *
 * For example, if p sends A to q and q then sends B to r, r begins to wait for B at once, while q
 * may wait a whole `within` for A. So r's delay at B is one `within`. The analysis walks the steps
 * with a `Drift`, which holds such a bound for every pair of roles.
 */
import { isDated } from "../model/dates.ts";
import {
  allSteps,
  calleesIn,
  collectorsOf,
  isEventStep,
  partsOf,
  receiversOf,
  rolesAt,
} from "../model/global.ts";
import type {
  AmountCode,
  Callee,
  Choice,
  EventStep,
  GlobalStep,
  GlobalType,
  Race,
  Rec,
  Steps,
} from "../model/global.ts";
import { interruptsOf, isInterrupting, isRace, rolesIn } from "../model/races.ts";
import { UNTIL_CANCELLED } from "../model/stream.ts";
import { Drift } from "./drift.ts";
import { afterEvent, afterFailure } from "./event.ts";
import type { TimedStep } from "./event.ts";
import { driftInLoop } from "./loop.ts";
import { inLoop, loopKey, spanOf, opaqueSpan, untilDate } from "./scope.ts";
import type { Scope } from "./scope.ts";
import { Span } from "./span.ts";

type Time<Code> = Span<AmountCode<Code>>;
type RoleDrift<Code> = Drift<AmountCode<Code>>;
/** A `call`, `acquire` or `release` step. */
type CallStep = Extract<GlobalStep<unknown>, { readonly callee: Callee }>;

/**
 * The delay that one role adds to its wait at one step. Steps with the same label in different
 * branches or iterations share one delay, because a role that does not know the branch must wait in
 * the same way in each.
 */
export interface StepDelay<Code> {
  /**
   * The labels of the calls that lead to the step, followed by its own label. For a step in a
   * callee, `span` is added to the delay that the callee computes itself.
   */
  readonly path: readonly string[];
  /** The receiver that adds this delay to its timeout. */
  readonly role: string;
  /** The time that the receiver waits in addition to the header's `within`. */
  readonly span: Time<Code>;
}

/** The result of the analysis. `all` lists the delays that this choreography's scripts must add. */
export interface Delays<Code> {
  readonly all: readonly StepDelay<Code>[];
  /**
   * Returns a role's total delay at a step, including the delays that the callees on `path` compute
   * themselves.
   */
  readonly at: (path: readonly string[], role: string) => Time<Code>;
}

/**
 * The lag at one message: how much later than its receivers the author can reach the step. The
 * generator's warnings about deadlines and dates read it.
 */
export interface StepLag {
  readonly step: EventStep<unknown>;
  readonly path: readonly string[];
  readonly author: string;
  readonly isInLoop: boolean;
  /** For each receiver, the literal part of the author's lag, in epochs of one second. */
  readonly behind: ReadonlyMap<string, number>;
  /**
   * For each receiver, the keys of the `until` dates that the author may still be sleeping or
   * waiting for.
   */
  readonly dates: ReadonlyMap<string, readonly string[]>;
}

/**
 * The context of the walk at one position: the enclosing calls, loops and races, and where results
 * are collected.
 */
interface Frame<Code> {
  readonly scope: Scope<Code>;
  readonly path: readonly string[];
  /**
   * Maps each role of the current callee to the role that plays it in the outermost choreography.
   */
  readonly players: ReadonlyMap<string, string>;
  /**
   * Returns the part of a step's delay that the enclosing callees add in their own scripts. The
   * caller adds only the rest.
   */
  readonly inherited: (path: readonly string[], role: string) => Time<Code>;
  /**
   * The drift (how far each role can lag behind each other) at each early exit: at `again` (by loop
   * label), at an abort (`ABORTED`), and where the enclosing optional call fails (`FAILED`).
   */
  readonly exits: Map<string, RoleDrift<Code>>;
  /**
   * The roles that take part in the enclosing optional call, if there is one. A call is optional if
   * the caller continues when it fails (`onAbort`, `each`). While this is set, every point at which
   * the callee can fail is recorded under `FAILED`.
   */
  readonly failing?: readonly string[];
  /**
   * Inside a race, how long a receiver can wait for a message with `interrupts`: until the blocks
   * that do not interrupt have ended.
   */
  readonly interruptible?: Time<Code>;
  /**
   * Collects the extra time that each step's receivers must wait. It is `undefined` in walks that
   * only measure, such as the search for a loop's bound.
   */
  readonly found: Map<string, StepDelay<Code>> | undefined;
  /**
   * Collects, for each message, how much later than its receivers the author can reach it. Used
   * only if `found` is set too.
   */
  readonly lags?: StepLag[];
}

const FAILED = "(failed)";
const ABORTED = "(aborted)";
/**
 * Pseudo-roles that take no steps. They keep the time at which a race began, so that the length of
 * its blocks can be measured.
 */
const START = "(start)";
const BLOCKS_START = "(start of the blocks)";

/** The epochs that an arbiter has to record the winner, if the header has no `within`. */
const RACE_MARGIN = 60;

/** Computes the delays of a well-formed choreography. */
export function delaysIn<Code>(global: Pick<GlobalType<Code>, "roles" | "steps">): Delays<Code> {
  return new DelayWalk<Code>().run(global, topLevelScope(global.steps));
}

/**
 * Returns the lag at each message of a well-formed choreography and its callees, in source order.
 */
export function lagsIn<Code>(
  global: Pick<GlobalType<Code>, "roles" | "steps">,
): readonly StepLag[] {
  const lags: StepLag[] = [];
  new DelayWalk<Code>().run(global, topLevelScope(global.steps), lags);
  return lags;
}

/**
 * Returns the scope at the top level of the choreography with these `steps`, outside any loop or
 * call.
 */
function topLevelScope<Code>(steps: Steps<Code>): Scope<Code> {
  const own = new Set<unknown>(
    allSteps(steps).flatMap((step) => Object.values<unknown>({ ...step })),
  );
  const isOwn = (amount: unknown): amount is AmountCode<Code> => own.has(amount);
  return { calls: [], steps, loops: [], maxIterations: 1, isOwn, ids: new Map() };
}

/**
 * The analysis of one choreography. Each `#after…` method takes the drift before a step and returns
 * the drift after it, or `undefined` if no path continues. Delays are recorded on the way.
 */
class DelayWalk<Code> {
  /**
   * The receivers' extra waiting times (delays) that the previous walk found. An optional step
   * lasts as long as its delay allows, which changes later delays, so the walk repeats until they
   * are stable.
   */
  #delaysSoFar: ReadonlyMap<string, StepDelay<Code>> = new Map();
  /** The delays that each callee computes for itself, cached by call step. */
  readonly #callees = new Map<CallStep, Delays<Code>>();
  /**
   * For each step and role, the function that gives the part of its delay that callees already add.
   */
  readonly #inherited = new Map<string, Frame<Code>["inherited"]>();

  /**
   * Walks the steps until the delays are stable, and returns them. If `lags` is given, one more
   * walk fills it.
   */
  run(
    { roles, steps }: Pick<Callee, "roles" | "steps">,
    scope: Scope<Code>,
    lags?: StepLag[],
  ): Delays<Code> {
    const timed = [steps, ...calleesIn(steps).map((callee) => callee.steps)]
      .flatMap((each) => allSteps(each))
      .filter(
        (step) => "isHeadWithin" in step || isRace(step) || "onAbort" in step || "each" in step,
      );
    // At the top level, each role plays itself.
    const players = new Map(Object.keys(roles).map((role) => [role, role]));
    const start = { scope, path: [], players, inherited: (): Time<Code> => Span.of(0) };
    // `timed` lists the steps that get a delay, and the optional calls. Its length limits the
    // rounds.
    const hasOptionalSteps = timed.some(
      (step) => "onTimeout" in step || "onAbort" in step || "each" in step,
    );
    // Only a step with the header's `within`, or a race, gets a delay.
    let needsRound = timed.some((step) => "isHeadWithin" in step || isRace(step));
    for (let round = 0; needsRound; round += 1) {
      const found = new Map(this.#delaysSoFar);
      const frame = { ...start, exits: new Map(), found };
      this.#sequence(steps, new Drift(roles), frame);
      const grown = [...found].filter(
        ([key, { span }]) => !span.isAtMost(this.#delaysSoFar.get(key)?.span ?? Span.of(0)),
      );
      // Optional steps in a loop can lengthen each other without bound. Mark the delays that still
      // grow as not computable.
      if (round > timed.length)
        for (const [key, delay] of grown) found.set(key, { ...delay, span: opaqueSpan(key) });
      needsRound = hasOptionalSteps && grown.length > 0 && round <= timed.length;
      this.#delaysSoFar = found;
    }
    if (lags !== undefined)
      this.#sequence(steps, new Drift(roles), {
        ...start,
        exits: new Map(),
        found: new Map(),
        lags,
      });
    return {
      all: [...this.#delaysSoFar.values()],
      at: (path, role) => this.#delayAt(path, role),
    };
  }

  #delayAt(path: readonly string[], role: string): Time<Code> {
    const key = keyOf(path, role);
    const own = this.#delaysSoFar.get(key)?.span ?? Span.of(0);
    return withDelay(own, this.#inherited.get(key)?.(path, role) ?? Span.of(0));
  }

  /**
   * Returns the drift (how much later each role can be than each other) after `steps`, or
   * `undefined` if no path reaches their end.
   */
  #sequence(
    steps: Steps<unknown>,
    drift: RoleDrift<Code>,
    frame: Frame<Code>,
  ): RoleDrift<Code> | undefined {
    let now: RoleDrift<Code> | undefined = drift;
    for (const step of steps) now &&= this.#after(step, now, frame);
    return now;
  }

  #after(
    step: GlobalStep<unknown>,
    drift: RoleDrift<Code>,
    frame: Frame<Code>,
  ): RoleDrift<Code> | undefined {
    if (isEventStep(step) || step.verb === "abort") return this.#afterMessage(step, drift, frame);
    if ("callee" in step) return this.#afterCall(step, drift, frame);
    if (isRace(step)) return this.#afterRace(step, drift, frame);
    switch (step.verb) {
      case "wait": {
        const asleep = outerRoles(rolesAt(step.at, [...frame.players.keys()]), frame);
        return drift.sleep(asleep, maxDurationOf(step, step.epochs, frame));
      }
      case "rec":
        return this.#afterLoop(step, drift, frame);
      case "again":
        recordExit(
          frame,
          step.label,
          drift.map((_a, _b, span) => span.nextIteration(loopKey(step.label, frame.scope))),
        );
        // The loop fails here if it has no iteration left.
        if (frame.failing !== undefined) recordExit(frame, FAILED, drift);
        return undefined;
      case "choice":
      case "parallel": {
        const start = step.verb === "choice" ? this.#driftAtBranchStart(step, drift, frame) : drift;
        return partsOf(step)
          .flatMap((part) => this.#sequence(part.steps, start, frame) ?? [])
          .reduce<RoleDrift<Code> | undefined>((all, end) => end.or(all), undefined);
      }
      default:
        return drift;
    }
  }

  /**
   * Returns the drift at the start of a choice's branches. If a branch aborts without sending a
   * role any event, that role keeps waiting for another branch's message until the abort arrives.
   * Its bounds are raised to the time of the abort, so that it does not time out first.
   */
  #driftAtBranchStart(
    { branches }: Choice<unknown>,
    drift: RoleDrift<Code>,
    frame: Frame<Code>,
  ): RoleDrift<Code> {
    const roles = [...frame.players.keys()];
    return branches.reduce((start, { steps }) => {
      const informed = new Set(
        steps.filter(isEventStep).flatMap((step) => [step.by, ...receiversOf(step, roles)]),
      );
      const uninformed = outerRoles(
        roles.filter((role) => !informed.has(role)),
        frame,
      );
      if (uninformed.length === 0 || !allSteps(steps).some(({ verb }) => verb === "abort"))
        return start;
      const exits: Frame<Code>["exits"] = new Map();
      this.#sequence(steps, drift, { ...frame, exits, found: undefined });
      const aborted = exits.get(ABORTED) ?? start;
      return start.map((a, b, span) =>
        uninformed.includes(b) ? span.max(aborted.behind(a, b)) : span,
      );
    }, drift);
  }

  /**
   * Records each receiver's delay if the step uses the header's `within`, and returns the drift
   * after the message or abort.
   */
  #afterMessage(
    step: TimedStep<never>["step"],
    drift: RoleDrift<Code>,
    frame: Frame<Code>,
  ): RoleDrift<Code> | undefined {
    const roles = [...frame.players.keys()];
    const others = roles.filter((role) => role !== step.by);
    const receivers = outerRoles(step.verb === "abort" ? others : receiversOf(step, roles), frame);
    const [author = step.by] = outerRoles([step.by], frame);
    const path = [...frame.path, step.label];
    for (const role of "isHeadWithin" in step ? receivers : [])
      this.#recordDelay({ path, role, span: drift.behind(author, role) }, frame);
    if (frame.lags !== undefined && frame.found !== undefined && step.verb !== "abort") {
      const behind = new Map(receivers.map((role) => [role, drift.behind(author, role).literal()]));
      const dates = new Map(
        receivers.map((role) => [role, drift.behind(author, role).dates.map(({ key }) => key)]),
      );
      frame.lags.push({
        step,
        path,
        author,
        behind,
        dates,
        isInLoop: frame.scope.maxIterations !== 1,
      });
    }
    const within = maxDurationOf(step, step.within, frame);
    const maxWait = (role: string): Time<Code> =>
      receivers.includes(role) ? withDelay(within, this.#delayAt(path, role)) : within;
    const timed = { step, author, receivers, within, maxWait };
    if (frame.failing !== undefined)
      recordExit(frame, FAILED, afterFailure(drift, timed, frame.failing));
    if (step.verb !== "abort") return afterEvent(drift, timed);
    recordExit(
      frame,
      ABORTED,
      drift.map((_, b) => drift.behind(author, b)),
    );
    return undefined;
  }

  /**
   * Stores a delay, less the part that a callee adds itself. If the step already has one, the
   * larger is kept.
   */
  #recordDelay({ path, role, span }: StepDelay<Code>, { inherited, found }: Frame<Code>): void {
    const key = keyOf(path, role);
    this.#inherited.set(key, inherited);
    found?.set(key, {
      path,
      role,
      span: span.minus(inherited(path, role)).max(found.get(key)?.span ?? Span.of(0)),
    });
  }

  /**
   * Returns the drift after a race. When a block has ended, the arbiter broadcasts the winner, and
   * the race's other roles wait for that message from the start of the race. So their delay for it
   * includes the length of the block, which is measured here for each block.
   */
  #afterRace(
    race: Race<unknown>,
    drift: RoleDrift<Code>,
    outer: Frame<Code>,
  ): RoleDrift<Code> | undefined {
    const { label, first: by, blocks, margin = RACE_MARGIN } = race;
    const [author = by] = outerRoles([by], outer);
    const frame = { ...outer, interruptible: this.#interruptWindow(race, author, drift, outer) };
    const receivers = outerRoles(
      rolesIn(race, [...frame.players.keys()]).filter((role) => role !== by),
      frame,
    );
    const within = spanOf(margin, frame.scope);
    const measuringFrame = { ...frame, exits: new Map(), found: undefined };
    for (const block of frame.found === undefined ? [] : blocks) {
      const length = this.#sequence(block.steps, drift.withCopy(author, START), measuringFrame)
        ?.behind(author, START)
        .plus(within);
      if (length === undefined) continue;
      const path = [...frame.path, label, block.label];
      for (const role of receivers)
        this.#recordDelay({ path, role, span: drift.behind(author, role).plus(length) }, frame);
    }
    // The arbiter's announcement is no step of the choreography, so it is modelled as a broadcast
    // after each block.
    const step = {
      verb: "broadcast",
      label,
      by,
      event: label,
      payload: label,
      within: margin,
      isHeadWithin: true,
    } as const;
    const winnerMessage = { step, author, receivers, within, maxWait: () => within };
    return blocks
      .flatMap(({ steps }) => this.#sequence(steps, drift, frame) ?? [])
      .reduce<RoleDrift<Code> | undefined>(
        (all, end) => afterEvent(end, winnerMessage).or(all),
        undefined,
      );
  }

  /**
   * Returns how long the receivers of a race's interrupts can wait for them. An interrupt is a
   * message without a deadline of its own, which stays open until the other blocks have ended or
   * aborted.
   */
  #interruptWindow(
    { blocks }: Race<unknown>,
    arbiter: string,
    drift: RoleDrift<Code>,
    frame: Frame<Code>,
  ): Time<Code> {
    const others = blocks.filter((block) => !isInterrupting(block));
    if (others.length === blocks.length) return Span.of(0);
    const arbiterLag = blocks
      .flatMap(interruptsOf)
      .filter(isEventStep)
      .flatMap((step) => outerRoles(receiversOf(step, [...frame.players.keys()]), frame))
      .reduce<Time<Code>>((most, role) => most.max(drift.behind(arbiter, role)), Span.of(0));
    return others.reduce<Time<Code>>((longest, { steps }) => {
      const exits: Frame<Code>["exits"] = new Map();
      const end = this.#sequence(steps, drift.withCopy(arbiter, BLOCKS_START), {
        ...frame,
        exits,
        found: undefined,
      });
      const last = end?.or(exits.get(ABORTED)) ?? exits.get(ABORTED);
      return longest.max(
        arbiterLag.plus(last?.behind(arbiter, BLOCKS_START) ?? Span.of(UNTIL_CANCELLED)),
      );
    }, Span.of(0));
  }

  /**
   * Finds a drift (a bound on how late each role is relative to the others) that holds at the start
   * of every iteration, and walks the loop's body once from it to record the delays.
   */
  #afterLoop(
    rec: Rec<unknown>,
    drift: RoleDrift<Code>,
    frame: Frame<Code>,
  ): RoleDrift<Code> | undefined {
    const inner = { ...frame, scope: inLoop(rec, frame.scope) };
    // `atAnyPosition` replaces amounts that depend on `turn` by their maximum, because `turn`
    // refers to another loop on each side of this boundary.
    const start = driftInLoop(drift.atAnyPosition(), {
      key: [...frame.path, rec.label].join(" "),
      atMost: Span.of(inner.scope.maxIterations),
      iterate: (from) => {
        const exits: Frame<Code>["exits"] = new Map();
        this.#sequence(rec.steps, from, { ...inner, exits, found: undefined });
        return exits.get(rec.label);
      },
    });
    const end = this.#sequence(rec.steps, start, inner);
    frame.exits.delete(rec.label);
    return end?.atAnyPosition();
  }

  /**
   * Walks the callee's steps as if they were inlined, since their time counts for the roles that
   * take part. After an optional call, the drift also covers every point at which the callee can
   * fail.
   */
  #afterCall(
    step: CallStep,
    drift: RoleDrift<Code>,
    frame: Frame<Code>,
  ): RoleDrift<Code> | undefined {
    const scope = {
      ...frame.scope,
      calls: [...frame.scope.calls, step.label],
      steps: step.callee.steps,
      turns: 1,
    };
    const own = this.#callees.get(step) ?? new DelayWalk<Code>().run(step.callee, scope);
    this.#callees.set(step, own);
    const players = new Map(
      Object.entries(step.roles).map(([theirs, ours]) => [theirs, frame.players.get(ours) ?? ours]),
    );
    const roleOf = (player: string): string =>
      [...players].find(([, each]) => each === player)?.[0] ?? player;
    const isOptional = "onAbort" in step || "each" in step;
    const inner: Frame<Code> = {
      ...frame,
      scope,
      players,
      path: [...frame.path, step.label],
      // The outermost callee's delays include those of the callees inside it.
      inherited:
        frame.path.length > 0
          ? frame.inherited
          : (path, role) => own.at(path.slice(1), roleOf(role)),
      exits: new Map(),
      ...(isOptional && { failing: [...players.values()] }),
    };
    const end = this.#sequence(step.callee.steps, drift, inner);
    const failed = inner.exits.get(FAILED);
    if (failed !== undefined && !isOptional) recordExit(frame, FAILED, failed);
    const after = isOptional ? (end?.or(failed) ?? failed) : end;
    if (step.verb !== "call" || step.within === undefined) return after?.atAnyPosition();
    // With `each`, the callee runs once per member of a family. A role that collects the results
    // can wait for the call's whole `within` before it ends the remaining sessions, so every role
    // in the call can be that late.
    const collectors = outerRoles(collectorsOf(step), frame);
    const within = spanOf(step.within, frame.scope);
    const collected = drift.map((a, b, span) =>
      [...players.values()].includes(a)
        ? collectors.reduce((most, each) => most.max(drift.behind(each, b).plus(within)), span)
        : span,
    );
    return collected.or(after?.atAnyPosition());
  }
}

/** Returns the longest time that a sleep or a message step can take. */
function maxDurationOf<Code>(
  step: GlobalStep<unknown>,
  amount: unknown,
  { scope, interruptible }: Frame<Code>,
): Time<Code> {
  if (isDated(step)) return untilDate(step, scope);
  return ("interrupts" in step ? interruptible : undefined) ?? spanOf(amount, scope);
}

/**
 * Adds a delay to a timeout. In `a.plus(b)`, only `b` extends the dates of `a`, so if the delay has
 * dates, both orders are tried and the larger is kept.
 */
function withDelay<Code>(span: Time<Code>, delay: Time<Code>): Time<Code> {
  return delay.dates.length === 0 ? span.plus(delay) : delay.plus(span).max(span.plus(delay));
}

/**
 * Merges `drift`, a bound on how far roles lag behind each other, into the bound that is kept for
 * the early exit `exit`.
 */
function recordExit<Code>({ exits }: Frame<Code>, exit: string, drift: RoleDrift<Code>): void {
  exits.set(exit, drift.atAnyPosition().or(exits.get(exit)));
}

/** Translates a callee's `roles` to the roles that play them in the outermost choreography. */
function outerRoles<Code>(roles: readonly string[], { players }: Frame<Code>): readonly string[] {
  return roles.map((role) => players.get(role) ?? role);
}

function keyOf(path: readonly string[], role: string): string {
  return JSON.stringify([...path, role]);
}
