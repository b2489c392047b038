/**
 * Decides whether a stream (an unbounded loop) can run in segments, and how each role finds a
 * segment's end. A segment is a fixed number of iterations that run as a session of their own,
 * whose id every device derives from the parent session. Devices forget old segments, which keeps
 * their memory bounded. A stream that cannot be segmented still runs, but keeps all its events, and
 * the generator warns of that (AURA1430). A bounded loop with `checkpointEvery` is planned like a
 * stream, but an obstacle is then an error (AURA1414).
 */
import { allSteps, canBeMissing, goesOn, ownerOf, partsOf } from "../model/global.ts";
import type { GlobalStep, GlobalType, Rec, Steps } from "../model/global.ts";
import { stepsWithin } from "../model/nested-steps.ts";
import { isRace, raceInsideAdvice } from "../model/races.ts";
import { UNTIL_CANCELLED } from "../model/stream.ts";
import type { ProjectedBody } from "./local.ts";
import { projection } from "./project.ts";
import { MAX_EVENTS, strideOf } from "./race.ts";
import { allNodes } from "./script.ts";
import type { Stream } from "./script.ts";
import { isStep, recursionsOf } from "./iterations.ts";

/** The default number of iterations in a segment. All devices of a session must use the same value. */
const SEGMENT_LENGTH = 64;

/** The reason why a stream cannot run in segments, with advice. */
interface Obstacle<Code> {
  readonly rec: Rec<Code>;
  readonly what: string;
  readonly todo: string;
}

type Reason = Omit<Obstacle<unknown>, "rec">;

interface Plans<Code> {
  /** The segmented streams of each role. */
  readonly streams: ReadonlyMap<string, readonly Stream[]>;
  readonly obstacles: readonly Obstacle<Code>[];
}

/** A loop, with its position in the choreography. */
interface LoopSite<Code> {
  readonly rec: Rec<Code>;
  /** The steps on the path that leads to the loop. */
  readonly before: Steps<Code>;
  /**
   * The steps after the loop, up to the end of its parallel block or of the choreography. They run
   * in the last segment.
   */
  readonly after: Steps<Code>;
  /** The label of the enclosing loop, if there is one. */
  readonly outer: string | undefined;
  /** True if the loop is in a parallel block and further steps follow that parallel. */
  readonly isJoined: boolean;
  /** The kind of the parallel step around the loop, if there is one. A race takes precedence. */
  readonly within?: "race" | "parallel";
}

/** Returns the word by which messages refer to a loop. */
function nounOf({ atMost }: Rec<unknown>): string {
  return atMost === UNTIL_CANCELLED ? "stream" : "loop";
}

/** Whether a loop is meant to run in segments. */
export function isSegmented({ atMost, checkpointEvery }: Rec<unknown>): boolean {
  return atMost === UNTIL_CANCELLED || checkpointEvery !== undefined;
}

/**
 * The plans by choreography. Obstacles are dropped, so that one cache serves every type of `Code`.
 */
const planCache = new WeakMap<object, Plans<never>>();

/** The streams that a role runs in segments. */
export function streamsOf<Code>(global: GlobalType<Code>, role: string): readonly Stream[] {
  const plans = planCache.get(global) ?? { ...planStreams(global), obstacles: [] };
  planCache.set(global, plans);
  return plans.streams.get(role) ?? [];
}

/**
 * Returns each role's plan for the streams that can run in segments, and the obstacle for each of
 * the others.
 * @param isStream selects the loops to segment. The generator passes it to try out a checkpoint.
 */
export function planStreams<Code>(
  global: GlobalType<Code>,
  isStream: (rec: Rec<Code>) => boolean = isSegmented,
): Plans<Code> {
  const all = sitesIn(global.steps, { before: [], after: [], outer: undefined, isJoined: false });
  const sites = all.filter(({ rec }) => isStream(rec));
  const streams = new Map<string, readonly Stream[]>();
  const obstacles: Obstacle<Code>[] = [];
  for (const site of sites) {
    const plan = obstacleAt(site, sites) ?? planSegments(global, site);
    if ("what" in plan) obstacles.push({ rec: site.rec, ...plan });
    else for (const [role, own] of plan) streams.set(role, [...(streams.get(role) ?? []), own]);
  }
  return { streams, obstacles };
}

/**
 * Returns every loop in `steps`, at any depth, with its position. `around` is the position of
 * `steps` themselves.
 */
function sitesIn<Code>(
  steps: Steps<Code>,
  around: Omit<LoopSite<Code>, "rec">,
): readonly LoopSite<Code>[] {
  return steps.flatMap((step, at) => {
    const before = [...around.before, ...steps.slice(0, at)];
    const after = goesOn(step) ? [...steps.slice(at + 1), ...around.after] : [];
    const here = { ...around, before, after };
    const inside: Omit<LoopSite<Code>, "rec"> = step.verb === "parallel"
      ? {
          ...here,
          after: [],
          isJoined: around.isJoined || after.length > 0,
          within: isRace(step) ? "race" : (around.within ?? "parallel"),
        }
      : { ...here, outer: step.verb === "rec" ? step.label : around.outer };
    const inner = partsOf(step).flatMap((part) => sitesIn(part.steps, inside));
    return step.verb === "rec" ? [{ ...here, rec: step }, ...inner] : inner;
  });
}

/**
 * Returns the reason why the stream's position prevents segments, if there is one. A segment is a
 * separate session, so its steps cannot refer to events from before it.
 */
function obstacleAt<Code>(
  site: LoopSite<Code>,
  streams: readonly LoopSite<Code>[],
): Reason | undefined {
  const { rec, after, outer, isJoined } = site;
  const before = allSteps(site.before);
  const inside = allSteps([rec, ...after]);
  const labels = new Set(inside.map(({ label }) => label));
  const others = streams.filter((other) => other !== site);
  const later = others.find((other) => allSteps(after).includes(other.rec));
  const reusedLabelStep = before.find(({ label }) => labels.has(label));
  const reader = inside.find((step) => !labels.has(referencedLabel(step) ?? step.label));
  const vetoableWait = inside.find((step) => step.verb === "wait" && step.vetoedBy !== undefined);
  const locks = before.flatMap((step) => (step.verb === "acquire" ? step.lock : []));
  const heldLock = locks.find(
    (lock) => !before.some((step) => step.verb === "release" && step.lock === lock),
  );
  // A callee in a race could not commit either, so a stream with side effects must leave the race.
  const hasEffects = stepsWithin([rec]).some((step) => "once" in step || "undo" in step);
  const isStream = rec.atMost === UNTIL_CANCELLED;
  const callAdvice = `Put the ${nounOf(rec)} into a choreography of its own, and call that`;
  if (site.within === "race") {
    const todo = isStream && hasEffects ? raceInsideAdvice(rec) : callAdvice;
    return { what: "it is inside a race", todo };
  }
  const what = [
    outer !== undefined && `it is inside 'rec ${outer}'`,
    // A role's progress through a bounded loop is read from one segment at a time.
    !isStream && site.within === "parallel" && "it is inside a parallel block",
    isJoined && "steps follow its parallel block",
    later && `the ${nounOf(later.rec)} '${later.rec.label}' follows it`,
    others.some((other) => other.rec.label === rec.label) && "several branches have it",
    reusedLabelStep && `'${reusedLabelStep.label}' is also a step before it`,
    heldLock !== undefined && `it runs under the lock '${heldLock}'`,
  ].find((reason) => typeof reason === "string");
  if (what !== undefined) return { what, todo: callAdvice };
  if (reader !== undefined)
    return {
      what: `'${reader.label}' reads the events of '${referencedLabel(reader)}', a step before it`,
      todo: `Move '${referencedLabel(reader)}' into the ${nounOf(rec)}, or '${reader.label}' before it`,
    };
  const todo = "Put that wait into a choreography of its own, and call that";
  return vetoableWait && { what: `'${vetoableWait.label}' waits for vetoes`, todo };
}

/**
 * Returns the label of the earlier step whose events `step` reads: the target of a `check`, or the
 * collect that a broadcast pins.
 */
function referencedLabel<Code>(step: GlobalStep<Code>): string | undefined {
  return step.verb === "check" ? step.of : step.verb === "broadcast" ? step.pins : undefined;
}

/**
 * Plans how each role finds the end of a segment, or returns the reason why some role cannot. A
 * role that knows where each iteration begins counts the iterations. Any other role must begin the
 * segment by waiting for a required message from a single device, its leader. If the leader leaves
 * the segment without sending that message, the message belongs to a later segment, so the role
 * moves on too.
 */
function planSegments<Code>(
  global: GlobalType<Code>,
  { rec, after }: LoopSite<Code>,
): ReadonlyMap<string, Stream> | Reason {
  const labels = new Set(allSteps([rec, ...after]).map(({ label }) => label));
  const parts = Object.keys(global.roles).flatMap((role) => {
    const body = projection(global, role).body ?? [];
    const nodes = allNodes(body).filter((node) => isStep(node) && labels.has(node.label ?? ""));
    const steps = [...new Set(nodes.flatMap(({ label }) => label ?? []))];
    const firsts = [...new Set(firstOwnLabels([rec, ...after], new Set(steps)).labels)];
    const firstSenders = nodes
      .filter(({ label }) => firsts.includes(label ?? ""))
      .map((node) =>
        node.instruction === "AwaitEvent" &&
        global.roles[node.from] === "one" &&
        (node.onTimeout ?? node.toOnly) === undefined
          ? node.from
          : undefined,
      );
    const counts = canCount(global, rec, body, steps);
    return steps.length === 0 ? [] : [{ role, steps, firsts, leaders: firstSenders, counts }];
  });
  const canAdvance = new Set(parts.flatMap(({ role, counts }) => (counts ? role : [])));
  // A role can also advance to the next segment if all its first senders can. One pass per role
  // reaches the fixed point.
  for (const _ of parts)
    for (const { role, leaders: firstSenders } of parts)
      if (firstSenders.every((leader) => canAdvance.has(leader ?? ""))) canAdvance.add(role);
  const stuck = parts.find(({ role }) => !canAdvance.has(role));
  if (stuck !== undefined)
    return {
      what: `'${stuck.role}' cannot count the iterations`,
      todo: `Send '${stuck.role}' a message in every iteration, also in the last`,
    };
  const roles = parts.map(({ role }) => role);
  const optionalSenders = new Set(allSteps(global.steps).filter(canBeMissing).map(ownerOf));
  const optional = roles.filter(
    (role) => global.roles[role] === "one" && optionalSenders.has(role),
  );
  // The stream does not wait for a single device that has an optional step. If that holds for every
  // role, the stream waits for all of them instead, because some role must set the pace.
  const hasOptional = optional.length > 0 && optional.length < roles.length;
  const shared = {
    loop: rec.label,
    length: segmentLength(rec),
    roles,
    ...(hasOptional && { optional }),
    ...(rec.atMost !== UNTIL_CANCELLED && { isBounded: true as const }),
  };
  return new Map(
    parts.map(({ role, steps, firsts, counts }) => [
      role,
      { ...shared, steps, firsts, ...(!counts && { follows: true }) },
    ]),
  );
}

/**
 * Returns the iterations per segment. Each run of a race uses up `stride` iteration numbers, so a
 * race with a long loop, such as a streamed answer, shortens the segment to keep within half of a
 * session's event limit.
 */
function segmentLength<Code>({ steps, checkpointEvery = SEGMENT_LENGTH }: Rec<Code>): number {
  const stride = Math.max(1, ...allSteps(steps).filter(isRace).map(strideOf));
  return Math.min(checkpointEvery, Math.max(2, Math.floor(MAX_EVENTS / 2 / stride)));
}

/**
 * Returns whether the role knows that an iteration has begun before it waits for that iteration's
 * first event.
 */
function canCount<Code>(
  global: GlobalType<Code>,
  rec: Rec<Code>,
  body: ProjectedBody<Code>,
  steps: readonly string[],
): boolean {
  const { atMost, begins = [] } =
    recursionsOf(global, body).find(({ label }) => label === rec.label) ?? {};
  // A wait is ambiguous if it accepts both a message that begins an iteration and one that does
  // not.
  const isAmbiguous = allNodes(body).some((node) => {
    if (node.instruction !== "Branch" || isStep(node)) return false;
    const branchLabels = Object.keys(node.branches).filter((label) => steps.includes(label));
    return new Set(branchLabels.map((label) => begins.includes(label))).size > 1;
  });
  return atMost !== undefined && !isAmbiguous;
}

/**
 * Returns the labels in `ownLabels` that can come first in `steps`. `passes` is true if some path
 * reaches the end of `steps` without any of them.
 */
function firstOwnLabels<Code>(
  steps: Steps<Code>,
  ownLabels: ReadonlySet<string>,
): { readonly labels: readonly string[]; readonly passes: boolean } {
  const labels: string[] = [];
  for (const step of steps) {
    if (ownLabels.has(step.label)) return { labels: [...labels, step.label], passes: false };
    const parts = partsOf(step).map((part) => firstOwnLabels(part.steps, ownLabels));
    labels.push(...parts.flatMap((part) => part.labels));
    const passes =
      step.verb === "choice"
        ? parts.some((part) => part.passes)
        : parts.every((part) => part.passes) && step.verb !== "again" && step.verb !== "abort";
    if (!passes) return { labels, passes };
  }
  return { labels, passes: true };
}
