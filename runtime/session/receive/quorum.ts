/** Waiting for a quorum: until enough count, until enough cannot come any more, or too long. */
import { ProtocolError } from "../../../dsl/errors.ts";
import type { Contribution } from "../../../dsl/action.ts";
import type { Blame, ErrorPlace } from "../../../dsl/errors.ts";
import type { Collector } from "./step-collector.ts";
import type { Ledger } from "../../ledger/ledger.ts";
import type { DueOrder, TimeSource } from "../../time/time-source.ts";
import type { Task, WakeCondition } from "../../task.ts";

/** What every wait in a session looks at. */
export interface SessionWait {
  readonly ledger: Ledger;
  /** The session, and those around it: an abort of any of them ends the wait. */
  readonly sessions: readonly string[];
  readonly time: TimeSource;
  /** Who gave the session up, and whether that ends it for a wait that can do without, or not. */
  readonly aborts: (isOptional?: boolean) => Aborts;
  /** Each fires when a session is given up here: this one, and those around it. */
  readonly givenUp: readonly AbortSignal[];
  /** Told each time before the wait sleeps; what for, if it asks. */
  readonly onWaiting: (wake: () => WakeCondition) => void;
  readonly place: ErrorPlace;
}

export interface Aborts {
  readonly by: readonly string[];
  /** Those of them who left the role that is waited for. */
  readonly left: readonly string[];
  /** The first of them, and what it says: the others may have followed it. */
  readonly first?: { readonly author: string; readonly reason: string };
  readonly decided: boolean;
}

/** A wait that time ends. */
export interface Timed extends SessionWait {
  /** Device ids of those who may contribute. */
  readonly members: readonly string[];
  /** Epoch at which the wait is over. What comes in at that very epoch still counts. */
  readonly deadline: number;
  /** How many distinct ones are needed. */
  readonly count: number;
}

export interface QuorumWait extends Timed {
  readonly collector: Judging & { judge: () => Task<unknown> };
  /** Whether what is here is enough where no more can come, or none comes in time. */
  readonly isOptional: boolean;
  /** Why the values that this wait builds on are not the same everywhere; else `undefined`. */
  readonly divided: () => ProtocolError | undefined;
}

type Judging = Pick<Collector, "accepted" | "blamed" | "count" | "faulty" | "has" | "uncounted"> &
  Partial<Pick<Collector, "explanation">>;

export type Contributions = readonly Contribution<unknown>[];

/** The contributions that count, at least `count`; or the reason why they will not come. */
export function waitForQuorum(wait: QuorumWait): Task<Contributions | ProtocolError> {
  return lookUntil(lookingForQuorum(wait));
}

/** How such a wait looks. */
export function lookingForQuorum(
  wait: QuorumWait,
): Looking<Contributions | ProtocolError, Contributions | ProtocolError> {
  const { collector, count } = wait;
  return {
    ...wait,
    judge: () => collector.judge(),
    look: () => (collector.count >= count ? collector.accepted() : hopeless(wait)),
    late: () => (wait.isOptional ? collector.accepted() : timedOut(wait)),
    kind: count === 1 ? "EventMatching" : "ThresholdEvents",
    missing: () => silent(wait),
    have: () => collector.count,
  };
}

/** Looks only whether the session is given up. */
export function lookingForAbort(wait: SessionWait): Looking<ProtocolError, never> {
  const look = () => {
    const aborts = wait.aborts();
    return aborts.decided ? givenUp(aborts, wait.place, []) : undefined;
  };
  const late = (): never => {
    throw new TypeError("a wait without a deadline has come to it");
  };
  // Runs for every action, and spreading `wait` is several times slower.
  const { ledger, sessions, time, place } = wait;
  return {
    ledger,
    sessions,
    time,
    place,
    givenUp: wait.givenUp,
    missing: () => [],
    count: 0,
    deadline: Infinity,
    look,
    late,
    kind: "NewEvents",
    onWaiting: () => undefined,
  };
}

/** Waits until one of `members` gives the session up, which is an error as it is for every wait. */
export function waitForAbort(wait: Timed): Task<ProtocolError> {
  const { members, deadline, place } = wait;
  const look = () => {
    const aborts = wait.aborts();
    return aborts.decided || aborts.left.length > 0 ? givenUp(aborts, place, []) : undefined;
  };
  const late = () =>
    new ProtocolError({
      code: "Timeout",
      what: `the expected abort from ${members.join(", ")} did not arrive by epoch ${deadline}`,
      todo: "Start a new session when these devices are reachable",
      where: place,
      missing: members,
    });
  return lookUntil({ ...wait, look, late, kind: "TimeoutAt", missing: () => members });
}

/**
 * Waits until the others have said that they go on from the same, or time is up; the reason why not,
 * where something that all must agree on turns out to be divided.
 */
export function* waitForOthers(
  wait: Timed & {
    readonly unheard: () => readonly string[];
    readonly judge: () => Task<unknown>;
    readonly divided: () => ProtocolError | undefined;
  },
): Task<ProtocolError | undefined> {
  const look = () => wait.divided() ?? (wait.unheard().length === 0 ? "agreed" : undefined);
  const late = () => "agreed" as const;
  const answer = yield* lookUntil({
    ...wait,
    look,
    late,
    kind: "NewEvents",
    missing: wait.unheard,
  });
  return answer === "agreed" ? undefined : answer;
}

/**
 * Sleeps to the given epoch; the reason why, where the session is over before.
 *
 * @param vetoes how many of those who are waited for end it by leaving
 */
export function* sleepUntil(
  deadline: number,
  wait: SessionWait,
  vetoes = Infinity,
): Task<ProtocolError | undefined> {
  const late = () => "rested" as const;
  const aborted = lookingForAbort(wait);
  const look = () => aborted.look() ?? vetoed(wait, vetoes);
  const rest = { ...aborted, look, onWaiting: wait.onWaiting, deadline, late };
  const over = yield* lookUntil({ ...rest, kind: "EpochReached", order: "work" });
  return over === "rested" ? undefined : over;
}

/** Why the session is over, where so many have left the family that may end it. */
export function vetoed(wait: SessionWait, vetoes: number): ProtocolError | undefined {
  const { left, first } = wait.aborts();
  const by = [...new Set(left)].sort();
  if (by.length < vetoes) return undefined;
  const why = first === undefined ? "" : `, for the reason ${JSON.stringify(first.reason)}`;
  const what = `the session was vetoed by ${by.join(", ")}${why}`;
  return new ProtocolError({ code: "Aborted", what, todo: startAgain, where: wait.place });
}

export interface Looking<Answer, Late> extends Omit<SessionWait, "aborts">, Pick<Timed, "count"> {
  /** Epoch at which the wait is over; `Infinity` where no time ends it. */
  readonly deadline: number;
  readonly kind: WakeCondition["kind"];
  /** Judges what has come in, before each look. */
  readonly judge?: () => Task<unknown>;
  readonly look: () => Answer | undefined;
  /** The answer when time is up. */
  readonly late: () => Late;
  readonly missing: () => readonly string[];
  readonly have?: () => number;
  readonly order?: DueOrder;
  /** Has `hear` called when something else than an event may have changed the answer. */
  readonly listen?: (hear: () => void) => void;
  /** Whether the device itself is at work meanwhile. */
  readonly isBusy?: () => boolean;
}

/**
 * Looks after each event that comes or goes until there is an answer. What is there at the deadline counts:
 * one looks again before the time.
 */
export function* lookUntil<Answer, Late>(looking: Looking<Answer, Late>): Task<Answer | Late> {
  const { time, deadline, judge, look, late, onWaiting, order, isBusy } = looking;
  let news = 0;
  let wakeUp = (): void => undefined;
  let letGo = (): void => undefined;
  const hear = (): void => {
    news += 1;
    wakeUp();
  };
  const stops = subscribed(looking, hear);
  const since = time.epoch();
  const wake = () => ({ ...conditionOf(looking), since });
  const until = (resume: () => void): void => {
    const goOn = (): void => {
      letGo();
      resume();
    };
    const cancel =
      deadline === Infinity ? () => undefined : time.at(deadline, goOn, order ?? "deadline");
    letGo = () => {
      wakeUp = () => undefined;
      cancel();
    };
    wakeUp = goOn;
  };
  try {
    for (;;) {
      const seen = news;
      if (judge !== undefined) yield* judge();
      const answer = look();
      if (answer !== undefined) return answer;
      if (news !== seen) continue;
      if (time.epoch() >= deadline) return late();
      onWaiting(wake);
      const asking = isBusy === undefined ? {} : ({ isAsking: true } as const);
      yield isBusy?.() === true
        ? { until, acting: looking.place }
        : { until, ...asking, wake: () => [wake()] };
    }
  } finally {
    letGo();
    for (const stop of stops) stop();
  }
}

/** Has `hear` called at all that may end a wait but time; how to stop that. */
function subscribed(
  { ledger, sessions, givenUp: signals, listen }: Looking<unknown, unknown>,
  hear: () => void,
): readonly (() => void)[] {
  listen?.(hear);
  for (const signal of signals) signal.addEventListener("abort", hear);
  return [
    ...sessions.flatMap((session) => [
      ledger.subscribe(hear, { session }),
      ledger.onRetract(hear, { session }),
    ]),
    ...signals.map((signal) => () => signal.removeEventListener("abort", hear)),
  ];
}

function conditionOf(looking: Looking<unknown, unknown>): Omit<WakeCondition, "since"> {
  const { kind, place, deadline, count, missing, have = () => 0 } = looking;
  const { step = "" } = place;
  return { kind, step, epoch: deadline, from: missing(), have: have(), need: count };
}

/** Those whose contribution does not count, or not yet. */
function silent({ members, collector }: QuorumWait): readonly string[] {
  return members.filter((member) => !collector.has(member));
}

/**
 * Nothing is left to wait for once the quorum cannot come any more: too many are at fault, have left, or wrote
 * what does not count; or the decider ended it. What this device finds itself comes before what others say. A
 * wait that can do without goes on then, with what came, unless somebody else ended the session.
 */
function hopeless(wait: QuorumWait): Contributions | ProtocolError | undefined {
  const { count, members, collector, place, isOptional } = wait;
  const divided = wait.divided();
  if (divided !== undefined) return divided;
  const { faulty, uncounted } = notCounted(wait);
  const honest = members.length - faulty.size;
  if (!isOptional && honest - uncounted.size < count) return tooFew(wait);
  // Others whose time is up as well may have said so first.
  if (!isOptional && wait.time.epoch() >= wait.deadline) return timedOut(wait);
  const aborts = wait.aborts(isOptional);
  if (aborts.decided) return givenUp(aborts, place, collector.blamed());
  const isSilent = (one: string): boolean =>
    !faulty.has(one) && !uncounted.has(one) && !collector.has(one);
  const left = aborts.left.filter((one) => members.includes(one) && isSilent(one));
  const present = honest - left.length;
  // Whoever would have all does without those who are not there, and not without a "no".
  const needed = isOptional && count === members.length ? present : count;
  const isOpen = present - uncounted.size >= needed;
  if (isOptional) return isOpen && collector.count < needed ? undefined : collector.accepted();
  return isOpen ? undefined : givenUp(aborts, place, collector.blamed());
}

/** Who of those that are waited for wrote what does not count. Where that is one, others of its family may have, too. */
function notCounted({ members, collector: { faulty, uncounted } }: QuorumWait) {
  if (members.length !== 1) return { faulty, uncounted };
  const among = (some: ReadonlySet<string>) => new Set(members.filter((each) => some.has(each)));
  return { faulty: among(faulty), uncounted: among(uncounted) };
}

function tooFew(wait: QuorumWait): ProtocolError {
  const { members, count, collector, place } = wait;
  const { faulty, uncounted } = notCounted(wait);
  const able = members.length - faulty.size - uncounted.size;
  const few = `only ${able} of ${members.length} devices can still contribute, and ${count} are needed`;
  const why = collector.explanation === undefined ? "" : ` (${collector.explanation})`;
  const noes = `what ${[...uncounted].sort().join(", ")} wrote does not count${why}`;
  const refused = members.length === 1 ? `the event of ${members.join("")} was refused` : few;
  const what = uncounted.size === 0 ? refused : members.length === 1 ? noes : `${few}: ${noes}`;
  const blamed = collector.blamed();
  const isHonest = blamed.length === 0;
  const [code, todo] = isHonest
    ? (["Aborted", startAgain] as const)
    : (["Rejected", restart] as const);
  return new ProtocolError({ code, what, todo, where: place, blamed });
}

function givenUp(
  { by, first, decided }: Aborts,
  where: ErrorPlace,
  blamed: readonly Blame[],
): ProtocolError {
  // Somebody else wrote the reason: quoted, it cannot pass for more than that.
  const why = first === undefined ? "" : `, for the reason ${JSON.stringify(first.reason)}`;
  const who = decided && first !== undefined ? first.author : by.join(", ");
  const what = `the session was aborted by ${who}${why}`;
  const todo = blamed.length === 0 ? startAgain : restart;
  return new ProtocolError({ code: "Aborted", what, todo, where, blamed });
}

/** What to do when a session ends without a result, and nobody is to blame. */
export const startAgain = "Start a new session if its result is still wanted";

/** What to do when a session fails through somebody's fault. */
export const restart = "Start a new session, without the devices that are blamed";

/** Why a role ends that its device's application has cancelled. */
export function cancelled(reason: unknown, where: ErrorPlace): ProtocolError {
  const why = typeof reason === "string" ? `: ${reason}` : "";
  const what = `this device cancelled its part${why}`;
  return new ProtocolError({ code: "Aborted", what, todo: startAgain, where, cause: reason });
}

function timedOut(wait: QuorumWait): ProtocolError {
  const missing = silent(wait);
  return new ProtocolError({
    code: "Timeout",
    what: `${wait.collector.count} of ${wait.count} events arrived by epoch ${wait.deadline}; not heard from: ${missing.join(", ")}`,
    todo: "Start a new session when these devices are reachable",
    where: wait.place,
    blamed: wait.collector.blamed(),
    missing,
  });
}

/** What went wrong in a step, as an error that says where. */
export function asProtocolError(error: unknown, where: ErrorPlace): ProtocolError {
  if (error instanceof ProtocolError) {
    if (error.where.step !== undefined) return error;
    const { code, what, todo, blamed, missing } = error;
    return new ProtocolError({ code, what, todo, blamed, missing, where, cause: error });
  }
  return new ProtocolError({
    code: "ActionFailed",
    what: "an action of the protocol threw",
    todo: "See this error's cause, and fix the action",
    where,
    cause: error,
  });
}
