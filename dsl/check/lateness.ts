/** Waits that are too short though nobody is at fault (C11), over all turns, calls and blocks. */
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

/** A choreography whose steps are walked: the one that is checked, or one that it calls. */
interface Played {
  readonly roles: readonly string[];
  /** Its role → the role that plays it in what is checked. */
  readonly players: Readonly<Record<string, string>>;
  /** What was known where each recursion that is around goes again. */
  readonly agains: Map<string, Lags>;
  /** The name of what is called. */
  readonly name?: string;
  /** What a role adds to the head's `within` at the step that these labels lead to. */
  readonly delayAt: (path: readonly string[], player: string) => number;
}

/**
 * The waits that are too short though nobody is faulty. Only what is certain is told: spans that
 * are not written as numbers count as nothing, and messages as immediate.
 */
export function checkLateness<Code>(
  global: Pick<GlobalType<Code>, "roles" | "steps">,
  delays: Delays<Code> = delaysIn(global),
): readonly Problem<Code>[] {
  const roles = Object.keys(global.roles);
  const players = Object.fromEntries(roles.map((role) => [role, role]));
  const found: Found<Code> = new Map();
  const delayAt: Played["delayAt"] = (path, player) => delays.at(path, player).literal();
  const selects = [global.steps, ...calleesIn(global.steps).map(({ steps }) => steps)]
    .flatMap((steps) => allSteps<unknown>(steps))
    .some((step) => "toOnly" in step);
  for (const follows of selects ? (["selected", "all"] as const) : (["all"] as const)) {
    const played = { roles, players, agains: new Map(), delayAt };
    new TimeWalk(follows, found).sequence(global.steps, Lags.none(roles), played);
  }
  return [...found.values()].map(({ problem }) => problem);
}

/** By step, at its latest: a body that is walked again says it once. */
type Found<Code> = Map<
  GlobalStep<Code>,
  { readonly late: number; readonly problem: Problem<Code> }
>;

/**
 * The members that a walk follows. Every `toOnly` may select the same member, who then keeps pace with its senders, so
 * only the `"selected"` walk judges those steps. The other members run ahead.
 */
type Follows = "selected" | "all";

/** A failover fails after this many times its `within`. */
const FAILOVER_SPANS = 3;

class TimeWalk<Code> {
  readonly found: Found<Code>;
  readonly #follows: Follows;

  constructor(follows: Follows, found: Found<Code> = new Map()) {
    this.#follows = follows;
    this.found = found;
  }

  /** How far the roles are apart after `steps`; `undefined` where no way comes to their end. */
  sequence(steps: Steps<Code>, lags: Lags, played: Played): Lags | undefined {
    let now: Lags | undefined = lags;
    for (const step of steps) now = now === undefined ? undefined : this.#after(step, now, played);
    return now;
  }

  #after(step: GlobalStep<Code>, lags: Lags, played: Played): Lags | undefined {
    switch (step.verb) {
      case "broadcast":
      case "send":
      case "collect":
      case "distribute":
        return this.#received(step, lags, played);
      case "wait": {
        const asleep = rolesAt(step.at, played.roles).map((role) => playerOf(role, played));
        return lags.sleep(asleep, numberOf(step.epochs) ?? 0);
      }
      case "rec":
        return this.#turns(step, lags, played);
      case "again":
        played.agains.set(step.label, lags.or(played.agains.get(step.label)));
        return undefined;
      case "abort":
        for (const role of played.roles) this.#judge(step, role, lags, played);
        return undefined;
      case "choice":
      case "parallel": {
        const ends = partsOf(step).flatMap((part) => this.sequence(part.steps, lags, played) ?? []);
        const end = ends.reduce<Lags | undefined>((all, each) => each.or(all), undefined);
        if (!isRace(step)) return end;
        const arbiter = playerOf(step.first, played);
        return rolesIn(step, played.roles).reduce(
          (now, role) => now?.receive(playerOf(role, played), arbiter),
          end,
        );
      }
      case "call":
      case "acquire":
      case "release":
        return this.#called(step, lags, played);
      default:
        return lags;
    }
  }

  /**
   * Every turn can begin later than the one before. Where roles still fall apart after as many turns
   * as there are pairs of them, they do so in most that are left: these are taken at once.
   */
  #turns(step: Rec<Code>, lags: Lags, played: Played): Lags | undefined {
    // The caller sets a callee's bound in the params, so only its first iteration is certain.
    const unknown = played.name === undefined ? Infinity : 1;
    const most = typeof step.atMost === "number" ? step.atMost : unknown;
    const settled = played.roles.length ** 2 + 1;
    let start = lags;
    for (let turn = 1; ; turn += 1) {
      const end = this.sequence(step.steps, start, played);
      const again = played.agains.get(step.label);
      played.agains.delete(step.label);
      if (again === undefined || turn >= most) return end;
      const next = start.or(again);
      if (next.isSame(start)) return end;
      const skipped = turn % settled === 0 ? Math.max(most - turn - settled, 0) : 0;
      start = next.grownSince(start, skipped);
      if (Number.isFinite(skipped)) turn += skipped;
    }
  }

  /** What is called takes its time, too, of those who play in it. */
  #called(
    step: Call<Code> | Acquire<Code> | Release<Code>,
    lags: Lags,
    played: Played,
  ): Lags | undefined {
    const { name, roles, steps } = step.callee;
    // What is too short in itself is told where that choreography is checked.
    if (checkLateness(step.callee).length > 0) return lags;
    const players = Object.fromEntries(
      Object.entries(step.roles).map(([theirs, ours]) => [theirs, playerOf(ours, played)]),
    );
    const inner = new TimeWalk<unknown>(this.#follows);
    const delayAt: Played["delayAt"] = (path, player) =>
      played.delayAt([step.label, ...path], player);
    const own = { roles: Object.keys(roles), players, agains: new Map(), name, delayAt };
    const end = inner.sequence(steps, lags, own);
    for (const { late, problem } of inner.found.values()) {
      if (late <= (this.found.get(step)?.late ?? 0)) continue;
      this.found.set(step, { late, problem: problemAt(step, { ...problem, also: [] }) });
    }
    if (step.verb === "call" && step.each !== undefined)
      return this.#collected({ step, by: step.each }, lags, played).or(end);
    return end ?? ("onAbort" in step ? lags : undefined);
  }

  /** A call with `each` is a wait for its family. */
  #collected(
    { step, by }: { readonly step: Call<Code>; readonly by: string },
    lags: Lags,
    played: Played,
  ): Lags {
    const collectors = collectorsOf(step);
    if (step.onTimeout === undefined) {
      for (const role of collectors) {
        this.#judge(step, role, lags, played, by);
        this.#judgeLength(step, role, lags, played);
      }
      return lags;
    }
    const waiting = collectors.map((role) => playerOf(role, played));
    return lags.sleep(waiting, numberOf(step.within) ?? 0);
  }

  /** A collector's deadline must allow for the shortest run of the callee. */
  #judgeLength(step: Call<Code>, collector: string, lags: Lags, played: Played): void {
    const role = playerOf(collector, played);
    const cast = Object.entries(step.roles);
    // A role that is ahead of the collector has begun earlier.
    const starts = cast.map(
      ([theirs, ours]) =>
        [theirs, ours === collector ? 0 : -lags.behind(role, playerOf(ours, played))] as const,
    );
    const ends = earliestEnds(step.callee.steps, new Map(starts));
    const late = Math.max(
      ...cast.map(([theirs, ours]) => (ours === collector ? (ends?.get(theirs) ?? 0) : 0)),
    );
    const within = numberOf(step.within);
    if (within === undefined || late <= Math.max(within, this.found.get(step)?.late ?? 0)) return;
    const what = `'${role}' waits ${within} epochs for '${step.label}', and each session of ${step.callee.name} takes at least ${late}`;
    const todo = `Make within more than ${late} epochs, or the waits of ${step.callee.name} shorter`;
    this.found.set(step, {
      late,
      problem: problemAt(step, { code: "AURA1602", what, todo, role }),
    });
  }

  #received(step: EventStep<Code>, lags: Lags, played: Played): Lags {
    const receivers = receiversOf(step, played.roles);
    const [author, ...waiting] = [step.by, ...receivers].map((role) => playerOf(role, played));
    if (author === undefined) return lags;
    const received = (before: Lags, roles = waiting): Lags =>
      roles.reduce((now, role) => now.receive(role, author), before);
    const spanOf = (role: string): number =>
      (numberOf(step.within) ?? 0) + played.delayAt([step.label], role);
    if ("toOnly" in step && this.#follows === "all") {
      const family = playerOf(step.to, played);
      if (step.onTimeout === undefined) return lags.receiveAtOne(family, author);
      return lags.mayTimeOut(waiting, author, spanOf).or(lags.timeOutAtOne(family, spanOf(family)));
    }
    if (step.onTimeout === "absent") {
      const after = lags.mayTimeOut(waiting, author, spanOf);
      if ("failover" in step) {
        // The other roles cannot continue without the family's votes.
        const outsiders = receivers.filter((role) => role !== step.by);
        for (const role of outsiders) this.#judge(step, role, lags, played);
        if (!("isHeadWithin" in step))
          return received(
            after,
            waiting.filter((role) => role !== author),
          );
      }
      // With the head's within, the receivers wait for as long as the author can be late.
      return "isHeadWithin" in step ? received(after) : after;
    }
    for (const role of receivers) this.#judge(step, role, lags, played);
    return received(lags);
  }

  #judge(
    step: EventStep<Code> | Abort<Code> | Call<Code>,
    receiver: string,
    lags: Lags,
    played: Played,
    author = ownerOf(step) ?? "",
  ): void {
    if ("isHeadWithin" in step || "until" in step || "interrupts" in step) return;
    const spans = "failover" in step ? FAILOVER_SPANS : 1;
    const written = numberOf(step.within);
    const within = written === undefined ? undefined : spans * written;
    const by = playerOf(author, played);
    const role = playerOf(receiver, played);
    const late = lags.behind(by, role);
    if (within === undefined || late <= Math.max(within, this.found.get(step)?.late ?? 0)) return;
    const whose = by === role ? `another '${by}'` : `'${by}'`;
    const where = played.name === undefined ? "" : ` of ${played.name}`;
    const waits = `'${role}' waits ${within} epochs for '${step.label}'${where}, and ${whose}`;
    const fault = Number.isFinite(late)
      ? {
          what: `${waits} can be ${late} epochs behind it`,
          todo: `Make within ${late} epochs or more, or the waits of '${by}' before it shorter`,
        }
      : {
          what: `${waits} falls further behind it in each iteration`,
          todo: `Send '${role}' an event in each iteration, or make within cover all iterations`,
        };
    const problem = problemAt<Code>(step, { code: "AURA1602", ...fault, role });
    this.found.set(step, { late, problem });
  }
}

function playerOf(role: string, { players }: Played): string {
  return players[role] ?? role;
}
