/**
 * Estimates how long a session can take, for the deadlines of runtime waits that have no `within`
 * of their own, and for the cleanup of abandoned sessions.
 */
import { UNTIL_CANCELLED } from "../../../dsl/model/stream.ts";
import { bodiesIn, isEventWait, isEventWrite } from "../../../dsl/projection/script.ts";
import type {
  CallingNode,
  Script,
  ScriptBody,
  ScriptNode,
} from "../../../dsl/projection/script.ts";
import { amountsOf } from "../../interpreter/amount.ts";
import type { Amounts } from "../../interpreter/amount.ts";
import { dateWithoutValues, latestDate } from "../../interpreter/dates.ts";
import { fold, skip } from "../../interpreter/fold.ts";
import type { InterpreterState, ScriptSession } from "../../interpreter/instruction.ts";
import { isInterrupt } from "../../interpreter/race.ts";
import type { RoleEnv } from "./role-env.ts";

/** The epochs that an estimate of a session's duration allows for actions and message delivery. */
const MARGIN = 60;

/** The epochs allowed for a wait or a loop whose length is a callee's parameter. */
const UNKNOWN_SPAN = 30 * 86_400;

/**
 * The epochs allowed for a date that is not known here: a callee's, or any date before the roles
 * run.
 */
export const UNKNOWN_DATE: number = 2 * 365 * 86_400;

/** The assumptions of an estimate. */
interface Estimate {
  /** The epochs assumed for a wait whose length depends on a callee's params. */
  readonly unknownWait: number;
  /** Returns how many iterations of a loop count, given its body and its limit. */
  readonly turns: (body: ScriptBody, atMost: number) => number;
  /** Returns the estimate for a callee, if that differs because its roles have other names. */
  readonly forCall?: (call: CallingNode) => Estimate;
}

const WHOLE_RUN: Estimate = { unknownWait: 0, turns: (_body, atMost) => atMost };

/**
 * Records the script's dates that can currently be evaluated. Call it at each step, because the
 * values that a date reads may be gone later, or exist only in a race's block.
 */
export function noteDates({ script, dates }: RoleEnv, state: InterpreterState): void {
  if (script.dates === undefined) return;
  for (const name of Object.keys(script.dates))
    dates.set(name, Math.max(dates.get(name) ?? 0, latestDate(name, state)));
}

/**
 * The dates that the running role has evaluated, and its clock. Both are absent before the roles
 * run.
 */
type Dated = Partial<Pick<RoleEnv, "dates" | "time">>;

/** Returns the epochs from the present to the last of the role's dates. */
function untilLastDate({ dates, time }: Dated, scripts: RoleEnv["scripts"]): number {
  if (dates !== undefined && time !== undefined)
    return Math.max(time.epoch(), ...dates.values()) - time.epoch();
  return Object.values(scripts).some((script) => script.dates) ? UNKNOWN_DATE : 0;
}

/**
 * Returns the epochs that the slowest role needs if all its waits reach their deadlines, plus a
 * margin.
 */
export function sessionDuration(
  {
    script,
    scripts,
    session,
    ...dated
  }: Pick<RoleEnv, "scripts"> &
    Dated &
    Partial<Pick<RoleEnv, "script">> & { readonly session: ScriptSession },
  margin = MARGIN,
): number {
  const roles = [script ?? [], Object.values(scripts)]
    .flat()
    .map(({ steps }) => durationOf(steps, session));
  return untilLastDate(dated, scripts) + Math.max(...roles) + margin * (session.pace ?? 1);
}

/**
 * Returns an upper bound in epochs for the whole session, in which the roles may wait for each
 * other one after another.
 */
export function longestRun({
  scripts,
  session,
  ...dated
}: Pick<RoleEnv, "scripts" | "session"> & Dated): number {
  return Object.values(scripts).reduce(
    (sum, { steps }) =>
      sum + durationOf(steps, session, 0, { ...WHOLE_RUN, unknownWait: UNKNOWN_SPAN }),
    MARGIN + untilLastDate(dated, scripts),
  );
}

/** How long a session can go without a message, although none of its deadlines has passed. */
export interface Silence {
  /** The epoch of the latest date that follows from the params, or 0. */
  readonly date: number;
  /** The epochs that can pass after that date, or after the latest message if that is later. */
  readonly span: number;
}

/** A session's scripts and params, before its roles run. */
type Planned = Pick<RoleEnv, "scripts"> & { readonly session: ScriptSession };

/**
 * Bounds a session's silence from its scripts and params alone, so that a cleanup can tell a session
 * that waits from an abandoned one. A date that depends on a step's value counts as `UNKNOWN_DATE`.
 */
export function longestSilence(planned: Planned): Silence {
  const isMessage = (node: ScriptNode): boolean =>
    isEventWait(node) || isEventWrite(node)
      ? node.onTimeout === undefined
      : node.instruction === "RunSubProtocol";
  const estimate: Estimate = {
    unknownWait: UNKNOWN_SPAN,
    // If every iteration has a message, a silence spans at most the end of one and the start of the
    // next.
    turns: (body, atMost) =>
      exitWithout(isMessage, body) === "again" && atMost < UNTIL_CANCELLED
        ? atMost
        : Math.min(atMost, 2),
  };
  return silenceOf(planned, () => estimate, UNKNOWN_DATE);
}

/**
 * Bounds how long a session can continue without a message from the device that plays `roles`. An
 * offline device sees none of the others' messages, so for it all that time is silence. The span is
 * infinite if a stream can continue without the device.
 */
export function longestAbsence(planned: Planned, roles: readonly string[]): Silence {
  return silenceOf(planned, (script) => absenceFrom(script, roles), Infinity);
}

/** Returns the estimate for one role's script while the device that plays `absent` is offline. */
function absenceFrom({ role }: Script, absent: readonly string[]): Estimate {
  // A wait for a family does not count, since its other members may answer.
  const needsDevice = (node: ScriptNode): boolean =>
    (isEventWrite(node) || node.instruction === "AwaitEvent") &&
    absent.includes(isEventWrite(node) ? role : node.from) &&
    (node.onTimeout ?? node.only ?? node.failover) === undefined;
  return {
    unknownWait: UNKNOWN_DATE,
    turns: (body, atMost) => {
      if (exitWithout(needsDevice, body) !== "again") return Math.min(atMost, 2);
      return atMost < UNTIL_CANCELLED ? atMost : Infinity;
    },
    forCall: ({ script, roles }) =>
      absenceFrom(
        script,
        Object.entries(roles).flatMap(([own, player]) => (absent.includes(player) ? own : [])),
      ),
  };
}

/** @param endless the span if a role waits for the end of a stream, which has no deadline */
function silenceOf(
  { scripts, session }: Planned,
  estimateFor: (script: Script) => Estimate,
  endless: number,
): Silence {
  const all = Object.values(scripts);
  const dates = all.flatMap((script) => {
    const scope = { script, session, facts: {}, turns: [] };
    return Object.keys(script.dates ?? {}).map((name) =>
      dateWithoutValues(name, scope) === undefined ? Infinity : latestDate(name, scope),
    );
  });
  const waits = Math.max(
    0,
    ...all.map((each) => durationOf(each.steps, session, 0, estimateFor(each))),
  );
  return {
    date: Math.max(0, ...dates.filter(Number.isFinite)),
    span: Math.ceil(
      (waits < UNTIL_CANCELLED - 1 ? waits : endless) +
        (dates.includes(Infinity) ? UNKNOWN_DATE : 0),
    ),
  };
}

/** Returns how a role can leave `body` without taking certain steps: by repeating a loop, at its end, or never. */
function exitWithout(
  isAvoided: (node: ScriptNode) => boolean,
  body: ScriptBody,
): "again" | "end" | "never" {
  for (const node of body) {
    if (node.instruction === "Again") return "again";
    if (isAvoided(node)) return "never";
    if (node.instruction !== "Branch" && node.instruction !== "Loop") continue;
    const bodies = node.instruction === "Loop" ? [node.steps] : Object.values(node.branches);
    const exits = new Set(bodies.map((each) => exitWithout(isAvoided, each)));
    if (exits.has("again")) return "again";
    if (!exits.has("end")) return "never";
  }
  return "end";
}

/**
 * Sums the deadlines and sleeps in a list of steps. A callee's params are unknown here, so a loop
 * whose limit depends on them counts as one iteration. A step with `failover` counts three times:
 * once for the leader's event, and twice for the vote on whether it arrived.
 * @param iteration the loop iteration for which the durations are evaluated
 */
function durationOf(
  body: ScriptBody,
  session: ScriptSession,
  iteration = 0,
  estimate = WHOLE_RUN,
): number {
  const amountsAt = (node: ScriptNode): Omit<Amounts, "atLeast"> => ({
    within: estimate.unknownWait,
    epochs: 0,
    atMost: 1,
    ...amountsOf("atLeast" in node ? withoutQuorum(node) : node, session, iteration),
  });
  const addWait = (node: ScriptNode, total: number): number => {
    const { within, epochs } = amountsAt(node);
    return total + (within * ("failover" in node ? 3 : 1) + epochs);
  };
  const addSlowestBody = (node: ScriptNode, total: number): number =>
    total +
    Math.max(
      ...bodiesIn<ScriptNode>(node).map((each) => durationOf(each, session, iteration, estimate)),
    );
  return fold<number>(body, 0, {
    WriteToLedger: addWait,
    AwaitEvent: addWait,
    AwaitThreshold: addWait,
    AwaitAbort: addWait,
    WaitEpochs: addWait,
    RunSubProtocol: (node, total) =>
      addWait(node, total) +
      (node.script.dates === undefined ? 0 : UNKNOWN_DATE) +
      durationOf(
        node.script.steps,
        { ...session, params: undefined },
        0,
        estimate.forCall?.(node) ?? estimate,
      ),
    Loop: (node, total) => {
      const { within, atMost } = amountsAt(node);
      // Durations can vary by iteration. Take the longer of the first and the last as the estimate
      // for each.
      const ends = [0, atMost - 1].map((each) => durationOf(node.steps, session, each, estimate));
      const turns = estimate.turns(node.steps, atMost);
      // An iteration that waits only for a date has no duration here, but still takes time.
      return turns === Infinity ? turns : total + within + turns * Math.max(...ends);
    },
    Branch: addSlowestBody,
    Fork: addSlowestBody,
    // Count the race twice, because an interrupt (a block that begins with a message without a
    // deadline) can start at the last moment of the other blocks.
    Race: (node, total) =>
      Object.values(node.blocks).some(isInterrupt)
        ? addSlowestBody(node, addSlowestBody(node, total))
        : addSlowestBody(node, total),
    Compute: skip,
    GetLedgerState: skip,
    GetCurrentEpoch: skip,
    CheckForEvent: skip,
    Again: skip,
    Abort: skip,
    Return: skip,
  });
}

/**
 * Converts a wait into a sleep of the same length, because a callee's quorum cannot be resolved in
 * the caller's session.
 */
function withoutQuorum(node: ScriptNode): ScriptNode {
  const epochs = "epochs" in node ? node.epochs : "within" in node ? node.within : 0;
  return { instruction: "WaitEpochs", label: "", epochs };
}
