/**
 * Finds deadlines that can expire although no device is faulty, because the sender may still be
 * sleeping or waiting (C11, AURA1602). For example, p sleeps for an hour and then sends to q, who
 * waits for only a minute. The check walks the steps with `Lags`, which bounds how many epochs
 * (seconds, by default) each role can be behind each other role.
 */
import { numberOf } from "../model/code.ts";
import { delaysIn } from "../delay/delays.ts";
import type { Delays } from "../delay/delays.ts";
import {
  allSteps,
  calleesIn,
  collectorsOf,
  ownerOf,
  partsOf,
  receiversOf,
  rolesAt,
} from "../model/global.ts";
import type {
  Abort,
  Acquire,
  Call,
  EventStep,
  GlobalStep,
  GlobalType,
  Rec,
  Release,
  Steps,
} from "../model/global.ts";
import { isRace, rolesIn } from "../model/races.ts";
import { earliestEnds } from "./earliest.ts";
import { Lags } from "./lags.ts";
import { problemAt } from "./problem.ts";
import type { Problem } from "./problem.ts";

/** The context of the walk within one choreography: the one being checked, or a callee. */
interface WalkContext {
  readonly roles: readonly string[];
  /** Maps each role of this choreography to the role that plays it in the outermost one. */
  readonly players: Readonly<Record<string, string>>;
  /**
   * How far the roles can lag behind each other at the `again` steps of each enclosing loop, by the
   * loop's label.
   */
  readonly agains: Map<string, Lags>;
  /** The callee's name. Absent for the outermost choreography. */
  readonly name?: string;
  /**
   * Returns the extra epochs that the role `player` waits, beyond the header's `within`, to allow
   * for earlier steps. `path` holds the labels of the enclosing calls and of the step.
   */
  readonly delayAt: (path: readonly string[], player: string) => number;
}

/**
 * Returns a problem for each deadline that is too short even without faults. It reports only
 * certain cases: amounts that are not literals count as 0, and messages as instantaneous.
 */
export function checkLateness<Code>(
  global: Pick<GlobalType<Code>, "roles" | "steps">,
  delays: Delays<Code> = delaysIn(global),
): readonly Problem<Code>[] {
  const roles = Object.keys(global.roles);
  const players = Object.fromEntries(roles.map((role) => [role, role]));
  const found: Found<Code> = new Map();
  const delayAt: WalkContext["delayAt"] = (path, player) => delays.at(path, player).literal();
  const hasToOnly = [global.steps, ...calleesIn(global.steps).map(({ steps }) => steps)]
    .flatMap((steps) => allSteps<unknown>(steps))
    .some((step) => "toOnly" in step);
  for (const follows of hasToOnly ? (["selected", "all"] as const) : (["all"] as const)) {
    const context = { roles, players, agains: new Map(), delayAt };
    new TimeWalk(follows, found).sequence(global.steps, Lags.none(roles), context);
  }
  return [...found.values()].map(({ problem }) => problem);
}

/**
 * The worst problem found for each step, so that a loop body that is walked repeatedly is reported
 * once. `late` is the author's lag in epochs.
 */
type Found<Code> = Map<
  GlobalStep<Code>,
  { readonly late: number; readonly problem: Problem<Code> }
>;

/**
 * The members of a family whose timing a walk tracks. A send with `toOnly` makes one member wait,
 * while the others run ahead. The `"selected"` walk assumes that every `toOnly` picks the same
 * member, and checks the deadlines of those sends. The `"all"` walk covers the other members too,
 * and skips those deadlines.
 */
type TrackedMembers = "selected" | "all";

/**
 * A step with `failover` can take this many times its `within`: once for the event, and twice for
 * the vote on whether it counts.
 */
const FAILOVER_WITHIN_FACTOR = 3;

/**
 * Follows the steps in order, updates how far each role can lag behind each other, and collects in
 * `found` the deadlines that are shorter than their author's lag.
 */
class TimeWalk<Code> {
  readonly found: Found<Code>;
  readonly #follows: TrackedMembers;

  constructor(follows: TrackedMembers, found: Found<Code> = new Map()) {
    this.#follows = follows;
    this.found = found;
  }

  /**
   * Returns the lags (how far each role can be behind each other) after `steps`, or `undefined` if
   * no path reaches their end.
   */
  sequence(steps: Steps<Code>, lags: Lags, context: WalkContext): Lags | undefined {
    let now: Lags | undefined = lags;
    for (const step of steps) now = now === undefined ? undefined : this.#after(step, now, context);
    return now;
  }

  #after(step: GlobalStep<Code>, lags: Lags, context: WalkContext): Lags | undefined {
    switch (step.verb) {
      case "broadcast":
      case "send":
      case "collect":
      case "distribute":
        return this.#afterMessage(step, lags, context);
      case "wait": {
        const asleep = rolesAt(step.at, context.roles).map((role) => playerOf(role, context));
        return lags.sleep(asleep, numberOf(step.epochs) ?? 0);
      }
      case "rec":
        return this.#afterLoop(step, lags, context);
      case "again":
        context.agains.set(step.label, lags.or(context.agains.get(step.label)));
        return undefined;
      case "abort":
        for (const role of context.roles) this.#checkDeadline(step, role, lags, context);
        return undefined;
      case "choice":
      case "parallel": {
        const ends = partsOf(step).flatMap(
          (part) => this.sequence(part.steps, lags, context) ?? [],
        );
        const end = ends.reduce<Lags | undefined>((all, each) => each.or(all), undefined);
        if (!isRace(step)) return end;
        // The roles of a race wait for the arbiter to announce the winner.
        const arbiter = playerOf(step.first, context);
        return rolesIn(step, context.roles).reduce(
          (now, role) => now?.receive(playerOf(role, context), arbiter),
          end,
        );
      }
      case "call":
      case "acquire":
      case "release":
        return this.#afterCall(step, lags, context);
      default:
        return lags;
    }
  }

  /**
   * Walks a loop until its lags reach a fixed point or its bound. If they still grow after as many
   * iterations as there are pairs of roles, the growth is extrapolated over most of the remaining
   * iterations.
   */
  #afterLoop(step: Rec<Code>, lags: Lags, context: WalkContext): Lags | undefined {
    // A bound that is not a literal can be any number. In a callee, though, the caller sets it
    // through the params, so only the first iteration is certain.
    const assumedBound = context.name === undefined ? Infinity : 1;
    const maxIterations = typeof step.atMost === "number" ? step.atMost : assumedBound;
    const iterationsToSettle = context.roles.length ** 2 + 1;
    let start = lags;
    for (let turn = 1; ; turn += 1) {
      const end = this.sequence(step.steps, start, context);
      const again = context.agains.get(step.label);
      context.agains.delete(step.label);
      if (again === undefined || turn >= maxIterations) return end;
      const next = start.or(again);
      if (next.isSame(start)) return end;
      const skipped =
        turn % iterationsToSettle === 0
          ? Math.max(maxIterations - turn - iterationsToSettle, 0)
          : 0;
      start = next.grownSince(start, skipped);
      if (Number.isFinite(skipped)) turn += skipped;
    }
  }

  /**
   * Walks a callee's steps, since their time counts for the roles that take part. Problems inside
   * are reported at the call.
   */
  #afterCall(
    step: Call<Code> | Acquire<Code> | Release<Code>,
    lags: Lags,
    context: WalkContext,
  ): Lags | undefined {
    const { name, roles, steps } = step.callee;
    // A callee with timing problems of its own is reported when that choreography is checked.
    if (checkLateness(step.callee).length > 0) return lags;
    const players = Object.fromEntries(
      Object.entries(step.roles).map(([theirs, ours]) => [theirs, playerOf(ours, context)]),
    );
    const inner = new TimeWalk<unknown>(this.#follows);
    const delayAt: WalkContext["delayAt"] = (path, player) =>
      context.delayAt([step.label, ...path], player);
    const own = { roles: Object.keys(roles), players, agains: new Map(), name, delayAt };
    const end = inner.sequence(steps, lags, own);
    for (const { late, problem } of inner.found.values()) {
      if (late <= (this.found.get(step)?.late ?? 0)) continue;
      this.found.set(step, { late, problem: problemAt(step, { ...problem, also: [] }) });
    }
    if (step.verb === "call" && step.each !== undefined)
      return this.#afterCallWithEach({ step, by: step.each }, lags, context).or(end);
    return end ?? ("onAbort" in step ? lags : undefined);
  }

  /** Treats a call with `each` as a wait by the collecting roles for the family `by`. */
  #afterCallWithEach(
    { step, by }: { readonly step: Call<Code>; readonly by: string },
    lags: Lags,
    context: WalkContext,
  ): Lags {
    const collectors = collectorsOf(step);
    if (step.onTimeout === undefined) {
      for (const role of collectors) {
        this.#checkDeadline(step, role, lags, context, by);
        this.#checkCalleeLength(step, role, lags, context);
      }
      return lags;
    }
    const waiting = collectors.map((role) => playerOf(role, context));
    return lags.sleep(waiting, numberOf(step.within) ?? 0);
  }

  /** Checks that the `within` of a call with `each` allows for the shortest run of the callee. */
  #checkCalleeLength(step: Call<Code>, collector: string, lags: Lags, context: WalkContext): void {
    const role = playerOf(collector, context);
    const roleMapping = Object.entries(step.roles);
    // A role that is ahead of the collector starts the callee earlier.
    const starts = roleMapping.map(
      ([theirs, ours]) =>
        [theirs, ours === collector ? 0 : -lags.behind(role, playerOf(ours, context))] as const,
    );
    const ends = earliestEnds(step.callee.steps, new Map(starts));
    const late = Math.max(
      ...roleMapping.map(([theirs, ours]) => (ours === collector ? (ends?.get(theirs) ?? 0) : 0)),
    );
    const within = numberOf(step.within);
    if (within === undefined || late <= Math.max(within, this.found.get(step)?.late ?? 0)) return;
    const what = `'${role}' waits ${within} epochs for '${step.label}', and each session of ${step.callee.name} takes at least ${late}`;
    const todo = `Raise within above ${late} epochs, or shorten the waits of ${step.callee.name}`;
    this.found.set(step, {
      late,
      problem: problemAt(step, { code: "AURA1602", what, todo, role }),
    });
  }

  /**
   * Checks the deadline of a message step for each receiver, and returns how far each role can lag
   * behind the others after it.
   */
  #afterMessage(step: EventStep<Code>, lags: Lags, context: WalkContext): Lags {
    const receivers = receiversOf(step, context.roles);
    const [author, ...waiting] = [step.by, ...receivers].map((role) => playerOf(role, context));
    if (author === undefined) return lags;
    const received = (before: Lags, roles = waiting): Lags =>
      roles.reduce((now, role) => now.receive(role, author), before);
    const spanOf = (role: string): number =>
      (numberOf(step.within) ?? 0) + context.delayAt([step.label], role);
    // With `toOnly`, only one member of the family waits. The `"selected"` walk checks its
    // deadline.
    if ("toOnly" in step && this.#follows === "all") {
      const family = playerOf(step.to, context);
      if (step.onTimeout === undefined) return lags.receiveAtOne(family, author);
      return lags.mayTimeOut(waiting, author, spanOf).or(lags.timeOutAtOne(family, spanOf(family)));
    }
    if (step.onTimeout === "absent") {
      const after = lags.mayTimeOut(waiting, author, spanOf);
      if ("failover" in step) {
        // With `failover`, the sender's family votes on whether the event counts. The other roles
        // cannot continue without those votes, so their deadline matters although the step is
        // optional.
        const outsiders = receivers.filter((role) => role !== step.by);
        for (const role of outsiders) this.#checkDeadline(step, role, lags, context);
        if (!("isHeadWithin" in step))
          return received(
            after,
            waiting.filter((role) => role !== author),
          );
      }
      // With the header's `within`, the receivers wait for as long as the author can be late.
      return "isHeadWithin" in step ? received(after) : after;
    }
    for (const role of receivers) this.#checkDeadline(step, role, lags, context);
    return received(lags);
  }

  /**
   * Records a problem if `author` can lag behind `receiver` by more than the step's own literal
   * `within`.
   */
  #checkDeadline(
    step: EventStep<Code> | Abort<Code> | Call<Code>,
    receiver: string,
    lags: Lags,
    context: WalkContext,
    author = ownerOf(step) ?? "",
  ): void {
    // The header's `within` already allows for the author's lag, and `until` and `interrupts` have
    // no length to compare.
    if ("isHeadWithin" in step || "until" in step || "interrupts" in step) return;
    const spans = "failover" in step ? FAILOVER_WITHIN_FACTOR : 1;
    const literalWithin = numberOf(step.within);
    const within = literalWithin === undefined ? undefined : spans * literalWithin;
    const by = playerOf(author, context);
    const role = playerOf(receiver, context);
    const late = lags.behind(by, role);
    if (within === undefined || late <= Math.max(within, this.found.get(step)?.late ?? 0)) return;
    const authorText = by === role ? `another '${by}'` : `'${by}'`;
    const where = context.name === undefined ? "" : ` of ${context.name}`;
    const waits = `'${role}' waits ${within} epochs for '${step.label}'${where}, and ${authorText}`;
    const fault = Number.isFinite(late)
      ? {
          what: `${waits} can be ${late} epochs behind it`,
          todo: `Raise within to at least ${late} epochs, or shorten the earlier waits of '${by}'`,
        }
      : {
          what: `${waits} falls further behind it in each iteration`,
          todo: `Send '${role}' an empty message in each iteration, or make within cover all iterations`,
        };
    const problem = problemAt<Code>(step, { code: "AURA1602", ...fault, role });
    this.found.set(step, { late, problem });
  }
}

/** Returns the role of the outermost choreography that plays `role`. */
function playerOf(role: string, { players }: WalkContext): string {
  return players[role] ?? role;
}
