/**
 * Infers which messages each device was waiting for, in a run where only the sends are known, such
 * as a ledger or a counterexample. A run is a list of *moments* (single actions), and every time in
 * this file is an index into that list, or `Infinity` for "never". A *lane* is one device in one
 * role.
 *
 * `visitedSteps` follows the path that the run took through the choreography, `withEndMoments`
 * finds when each step ended, and `inferredWaits` lets each receiver wait until then. The inference
 * ignores deadlines, treats parallel blocks as sequential, does not look inside calls, and stops at
 * a choice if no branch has a send.
 */
import { waitStatus } from "../../runtime/interpreter/wait-rule.ts";
import type { Quorum } from "../../runtime/interpreter/wait-rule.ts";
import { flatSteps, nameOf } from "./model.ts";
import type { ShownRun, ShownStep, ShownWait } from "./model.ts";

/**
 * The parts of a displayed run that are known before the explorer infers what each device waited
 * for.
 */
type RecordedRun = Pick<ShownRun, "lanes" | "moments">;

/** Maps each lane to the index of the moment at which it sent a step's message. */
type SendMoments = ReadonlyMap<number, number>;

/** One iteration of a step, with the messages sent in it. */
interface StepVisit extends ShownStep {
  readonly writes: SendMoments;
}

/**
 * Returns each lane's waits. A wait is split whenever one of the awaited messages arrives, so that
 * each part lists the senders still missing.
 */
export function inferredWaits(run: RecordedRun, steps: readonly ShownStep[]): readonly ShownWait[] {
  const path = withEndMoments(visitedSteps(run, steps), run);
  return run.lanes.flatMap(({ device: self, role }, lane) => {
    const laneEnd = run.moments.findIndex(
      (moment) => moment.lane === lane && ["returned", "aborted", "fault"].includes(moment.kind),
    );
    const waits: ShownWait[] = [];
    let time = 0;
    for (const {
      label,
      kind,
      from,
      to,
      writes,
      authors,
      need,
      end,
      fails,
      hasOneReceiver,
    } of path) {
      // A lane that performs the step is occupied until it sends, or else until the step ends.
      if (from.includes(role)) time = Math.max(time, writes.get(lane) ?? end);
      if (!to.includes(role) || kind !== "message") continue;
      // If the message goes to one selected member of a role (`toOnly`), only that member waits.
      // The event's addressee shows which.
      if (
        hasOneReceiver === true &&
        ![...writes.values()].some((at) => run.moments[at]?.addressee === self)
      )
        continue;
      const stop = Math.min(end, laneEnd < 0 ? Infinity : laneEnd);
      while (time < stop) {
        const missingSenders = authors.filter(({ at }) => at > time);
        const next = Math.min(stop, ...missingSenders.map(({ at }) => at));
        const missing = missingSenders.map(({ name }) => name);
        const have = authors.length - missingSenders.length;
        const wait = { lane, from: time, step: label, at: label, missing, have, need };
        waits.push(next === Infinity ? wait : { ...wait, to: next });
        time = next;
      }
      if (fails) break;
    }
    return waits;
  });
}

/**
 * Adds to each visit:
 * - `authors`: the lanes that could send its message, each with the moments at which it sent (`at`)
 *   and aborted (`leftAt`).
 * - `need`: the number of messages that end the step. It is all of them unless the step gives a
 *   number.
 * - `end`: the moment at which enough were sent or became impossible, or at which a waiting role
 *   moved on, as after a timeout.
 * - `fails`: true if a required quorum became unreachable, and no waiting role moved on.
 *
 * The visits are processed backwards, because only a role's send in a later step shows that the
 * role has moved on.
 */
function withEndMoments(path: readonly StepVisit[], { lanes, moments }: RecordedRun) {
  const movedOnAt = new Map<string, number>();
  const earliestMoveOn = (roles: readonly string[]): number =>
    Math.min(...roles.map((role) => movedOnAt.get(role) ?? Infinity));
  const abortedAt = (lane: number): number => {
    const at = moments.findIndex((moment) => moment.lane === lane && moment.kind === "aborted");
    return at < 0 ? Infinity : at;
  };
  const backwards = path.toReversed().map((visit) => {
    // A quorum that depends on the params is unknown here, and is treated as "all". Ignore aborts
    // in that case, since the real quorum may be reachable without the lane that aborted.
    const authors = lanes.flatMap(({ device, role }, lane) =>
      visit.from.includes(role)
        ? [
            {
              device,
              role,
              name: nameOf(lanes[lane]),
              at: visit.writes.get(lane) ?? Infinity,
              leftAt: visit.need === undefined ? Infinity : abortedAt(lane),
            },
          ]
        : [],
    );
    const { isOptional = false } = visit;
    const need = typeof visit.need === "number" ? visit.need : authors.length;
    const quorumEnd = earliestEnd(
      { authors: authors.map(({ device }) => device), need, isOptional },
      authors,
    );
    // With `toOnly`, unselected members move on immediately, so their progress does not end the
    // step.
    const movedOn =
      visit.hasOneReceiver === true
        ? Infinity
        : earliestMoveOn(visit.kind === "message" ? visit.to : visit.from);
    const end = Math.min(quorumEnd.at, movedOn);
    const fails = quorumEnd.isShort && !isOptional && movedOn === Infinity;
    for (const { role, at } of authors) movedOnAt.set(role, Math.min(at, earliestMoveOn([role])));
    return { ...visit, authors, need, end, fails };
  });
  return backwards.toReversed();
}

/**
 * Returns the first moment at which a wait can end, given when each author sent or aborted.
 * `isShort` means that the quorum became unreachable.
 */
function earliestEnd(
  quorum: Quorum,
  authors: readonly { readonly at: number; readonly leftAt: number }[],
): { readonly at: number; readonly isShort: boolean } {
  const changes = authors
    .map(({ at, leftAt: abortedAt }) => Math.min(at, abortedAt))
    .filter((at) => at < Infinity);
  for (const time of [0, ...changes.toSorted((a, b) => a - b)]) {
    const counted = authors.filter(({ at }) => at <= time).length;
    const absent = authors.filter(
      ({ at, leftAt: abortedAt }) => at > time && abortedAt <= time,
    ).length;
    const status = waitStatus(quorum, { counted, uncounted: 0, absent });
    if (status !== "open") return { at: time, isShort: status === "short" };
  }
  return { at: Infinity, isShort: false };
}

/**
 * Lists the steps that take time (messages, sleeps and calls), following the branches and
 * iterations that the run took, up to the first undecided choice or race.
 * - At a choice, the taken branch is the one with the earliest send.
 * - A loop is followed up to its first iteration without sends, which is as far as the run got.
 * - In a race, only the winning block is walked, and the record of the winner is listed as a
 *   message. The iteration numbers of the other blocks' steps advance by the race's `stride`, as
 *   they do at run time.
 */
function visitedSteps({ moments }: RecordedRun, all: readonly ShownStep[]): readonly StepVisit[] {
  const slots = writesBySlot(moments);
  const iterations = new Map<string, number>();
  const writesOf = ({ label }: ShownStep): SendMoments =>
    slots.get(`${label} ${iterations.get(label) ?? 0}`) ?? new Map();
  const firstSendIn = (steps: readonly ShownStep[]): number =>
    Math.min(...messageSteps(steps).flatMap((step) => [...writesOf(step).values()]));
  const path: StepVisit[] = [];
  /**
   * Visits the steps in order.
   * @returns the step that stopped the walk, if any: an `again`, an abort or an undecided choice
   */
  const walk = (steps: readonly ShownStep[]): ShownStep | undefined =>
    steps.reduce<ShownStep | undefined>((exit, step) => exit ?? visit(step), undefined);
  const choose = (step: ShownStep): ShownStep | undefined => {
    const branches = step.parts.map(({ steps }) => steps);
    const earliest = Math.min(...branches.map(firstSendIn));
    const taken = branches.find((steps) => firstSendIn(steps) === earliest);
    if (taken !== undefined && earliest < Infinity) return walk(taken);
    const firstMessages = branches.flatMap((steps) => messageSteps(steps).slice(0, 1));
    // Show the choice as pending only if every branch has a message. A branch without one may have
    // been taken unnoticed.
    if (firstMessages.length === branches.length) path.push(undecidedChoice(step, firstMessages));
    return step;
  };
  const advanceIteration = ({ label }: ShownStep, count: number) =>
    iterations.set(label, (iterations.get(label) ?? 0) + count);
  const race = (step: ShownStep, stride: number): ShownStep | undefined => {
    const writes = writesOf(step);
    const { winner } = moments[Math.min(...writes.values())] ?? {};
    for (const { label, steps } of step.parts)
      if (label === winner) walk(steps);
      else for (const each of distinctSteps(steps)) advanceIteration(each, stride);
    path.push({ ...step, kind: "message", writes });
    advanceIteration(step, 1);
    return winner === undefined ? step : undefined;
  };
  const loop = (label: string, inside: readonly ShownStep[]): ShownStep | undefined => {
    for (;;) {
      const hasNoSends = firstSendIn(inside) === Infinity;
      const exit = walk(inside);
      if (hasNoSends || exit?.kind !== "again" || exit.label !== label) return exit;
    }
  };
  const visit = (step: ShownStep): ShownStep | undefined => {
    const inside = step.parts.flatMap(({ steps }) => steps);
    switch (step.kind) {
      case "again":
      case "abort":
        return step;
      case "choice":
        return choose(step);
      case "loop":
        return loop(step.label, inside);
      case "parallel":
        return step.stride === undefined ? walk(inside) : race(step, step.stride);
      case "message":
      case "sleeps":
      case "runs":
        path.push({ ...step, writes: writesOf(step) });
        advanceIteration(step, 1);
        return walk(inside);
      case "computes":
      case "check":
        return undefined;
    }
  };
  walk(all);
  return path;
}

/** Returns one step for each label, at any depth. */
function distinctSteps(steps: readonly ShownStep[]): Iterable<ShownStep> {
  return new Map(flatSteps(steps).map((step) => [step.label, step])).values();
}

/**
 * Represents an undecided choice as one unsent message between the roles of its branches' first
 * steps.
 */
function undecidedChoice(step: ShownStep, firstMessages: readonly ShownStep[]): StepVisit {
  const from = firstMessages.flatMap((each) => each.from);
  const to = firstMessages.flatMap((each) => each.to);
  return { ...step, kind: "message", from, to, writes: new Map() };
}

/** Groups the sends by step and iteration, under the key "LABEL ITERATION". */
function writesBySlot(moments: RecordedRun["moments"]): ReadonlyMap<string, SendMoments> {
  const slots = new Map<string, SendMoments>();
  for (const [at, { lane, slot }] of moments.entries()) {
    if (slot === undefined) continue;
    const key = `${slot.label} ${slot.turn}`;
    slots.set(key, new Map(slots.get(key)).set(lane, at));
  }
  return slots;
}

function messageSteps(steps: readonly ShownStep[]): readonly ShownStep[] {
  return flatSteps(steps).filter(({ kind }) => kind === "message");
}
