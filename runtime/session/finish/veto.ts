/**
 * Keeps a role that may veto another role's cooldown in the session until that cooldown is over. A
 * cooldown is a `wait` step with `vetoedBy`, and the device that performs it is the sleeper. A veto
 * is a cancellation, and a role that has completed cannot cancel.
 *
 * For example, a device sleeps for a day before its last step, and the members of a family (a role
 * played by several devices) may object meanwhile. Their own scripts may end long before that day
 * does, so they must delay their completion.
 */
import type { ProtocolError } from "../../../dsl/errors/errors.ts";
import { present } from "../../../dsl/support/defined-fields.ts";
import { allNodes, bodiesIn } from "../../../dsl/projection/script.ts";
import type { Script, ScriptBody, ScriptNode } from "../../../dsl/projection/script.ts";
import { labelOf } from "../../event/addressed.ts";
import { membersOf } from "../../event/session.ts";
import { amountsOf } from "../../interpreter/amount.ts";
import { visit } from "../../interpreter/fold.ts";
import type { Cases } from "../../interpreter/fold.ts";
import { reachable } from "../../interpreter/frames.ts";
import type { Frames } from "../../interpreter/frames.ts";
import { scriptFacts } from "../../interpreter/script-facts.ts";
import { recordsIn } from "../../ledger/role-records.ts";
import type { RoleEnd } from "../../ledger/role-records.ts";
import type { Task } from "../../task.ts";
import { abortWatch, vetoError } from "../../wait/aborts.ts";
import type { Aborts, SessionWait } from "../../wait/aborts.ts";
import { waitFor } from "../../wait/watch.ts";
import { sessionDuration } from "../role/duration.ts";
import type { RoleAbort } from "./abort.ts";

/**
 * The longest wait for a silent sleeping role in a session without `expires`: a week of one-second
 * epochs.
 */
const MAX_STAY = 7 * 24 * 60 * 60;

/**
 * Returns the vetoes against this role's cooldown: `left` lists the members of `family` that have
 * aborted. It is empty for a cooldown that the role passed before a restart.
 * @param level the role's abort state in the session or call that has the cooldown
 */
export function vetoesAgainst(label: string, level: RoleAbort, family: string): Aborts {
  const vetoes = vetoesIn(level, family);
  if (vetoes.left.length === 0) return vetoes;
  const { script, device } = level.env;
  const isOver = hasPassed({
    level,
    device: device.id,
    role: script.role,
    laterSteps: stepsAfter(label, script),
  });
  return isOver ? { ...vetoes, left: [] } : vetoes;
}

/**
 * Returns the aborts by members of `family`, including members that finished this call and
 * cancelled in a caller.
 */
function vetoesIn(level: RoleAbort, family: string): Aborts {
  const own = level.aborts(family);
  const {
    caller,
    env: { call },
  } = level;
  const outerFamily = call?.roles[family];
  if (caller === undefined || outerFamily === undefined) return own;
  const outer = vetoesIn(caller, outerFamily);
  return outer.left.length === 0 ? own : { ...outer, ...own, left: [...own.left, ...outer.left] };
}

/** One device's cooldown, a `wait` step with `vetoedBy`, which this role may veto. */
interface Cooldown {
  /** This role's abort state in the session or call that has the cooldown. */
  readonly level: RoleAbort;
  readonly node: ScriptNode;
  readonly device: string;
  readonly role: string;
  /**
   * The steps that the waiting device writes only after its cooldown, a `wait` that can be vetoed.
   */
  readonly laterSteps: ReadonlySet<string>;
}

/**
 * Waits until this role cannot veto any other role's cooldown any more. It first waits for every
 * sleeper, for as long as the session should take, and then for one sleeper of each cooldown.
 * @param levels the root session and its finished calls
 * @param wait the clock, the signals and the error location for this wait
 * @param failure returns the session's error, if it has ended
 * @param maxVetoStay the limit of the second wait in epochs, for a session without `expires`
 * @returns the error if the session was cancelled or vetoed meanwhile
 */
export function* stayForVetoes(
  levels: readonly RoleAbort[],
  wait: SessionWait,
  failure: () => ProtocolError | undefined,
  maxVetoStay: number = MAX_STAY,
): Task<ProtocolError | undefined> {
  const cooldowns = levels.flatMap(cooldownsIn);
  if (cooldowns.length === 0) return undefined;
  const veto = (): ProtocolError | undefined =>
    cooldowns.flatMap((cooldown) => vetoErrorFor(cooldown, wait) ?? [])[0];
  const duration = levels.reduce((sum, { env }) => sum + sessionDuration(env), 0);
  const deadlineAfter = (name: string, epochs: number): number =>
    levels[0]?.env.keepDeadline(name, wait.time.epoch() + epochs) ?? 0;
  const stay = (
    awaited: () => readonly Cooldown[],
    deadline: number,
  ): Task<ProtocolError | "over"> => {
    const missing = (): readonly string[] =>
      awaited()
        .filter(isPending)
        .map(({ device }) => device);
    return waitFor({
      ...abortWatch(wait),
      kind: "EpochReached",
      sessions: levels.map(({ env }) => env.session.id),
      check: () => failure() ?? veto() ?? (missing().length === 0 ? "over" : undefined),
      deadline,
      atDeadline: () => "over" as const,
      onWaiting: wait.onWaiting,
      need: missing().length,
      missing,
    });
  };
  const firstOutcome = yield* stay(() => cooldowns, deadlineAfter("cooldowns", duration));
  if (firstOutcome !== "over") return firstOutcome;
  // The cooldown should be over by this time, but a sleeper may have been offline or busy, and
  // begun it late. Keep waiting until one sleeper has passed it, after which a veto is too late
  // anyway.
  const notPassed = (): readonly Cooldown[] => {
    const passed = cooldowns.filter(hasPassed);
    return cooldowns.filter(
      ({ level, node }) => !passed.some((each) => each.level === level && each.node === node),
    );
  };
  const expires = levels[0]?.env.session.expires;
  const end = yield* stay(notPassed, expires ?? deadlineAfter("sleepers", maxVetoStay));
  return end === "over" ? undefined : end;
}

/**
 * Lists the cooldowns of other roles that this role may veto, one for each sleeper. Only a family
 * can veto, and a role that sleeps at the same step need not stay for it.
 */
function cooldownsIn(level: RoleAbort): readonly Cooldown[] {
  const { script, scripts, session } = level.env;
  if (typeof session.participants[script.role] === "string") return [];
  return Object.values(scripts).flatMap(({ role, steps }) =>
    scriptFacts({ steps }).nodes.flatMap((node) => {
      if (node.instruction !== "WaitEpochs" || node.vetoedBy !== script.role) return [];
      if (contains(script.steps, node.label)) return [];
      const laterSteps = stepsAfter(node.label, { steps });
      const sleepers = membersOf(session.participants, role);
      return sleepers.map((device) => ({ level, node, device, role, laterSteps }));
    }),
  );
}

/**
 * Returns the labels of the writes that cannot precede the step `label` or run in parallel with it.
 * An event with such a label shows that its author is past that step.
 */
function stepsAfter(label: string, script: Pick<Script, "steps">): ReadonlySet<string> {
  const earlier = new Set(writesBefore(label, script.steps));
  return new Set(
    scriptFacts(script).writes.flatMap((write) => (earlier.has(write.label) ? [] : write.label)),
  );
}

/**
 * Returns the labels of the writes that can precede the step `label`, or run in parallel with it.
 */
function writesBefore(
  label: string,
  body: ScriptBody,
  outer: Frames = [],
  loop?: string,
): readonly string[] {
  const none = (): readonly string[] => [];
  const inside = (node: ScriptNode, frames: Frames): readonly string[] =>
    bodiesIn<ScriptNode>(node).flatMap((inner) => writesBefore(label, inner, frames));
  const parallel = (node: ScriptNode, frames: Frames): readonly string[] =>
    contains([node], label)
      ? allNodes([node]).flatMap((each) => each.label ?? [])
      : inside(node, frames);
  const cases: Cases<Frames, readonly string[]> = {
    WriteToLedger: (node, frames) => (contains(reachable(frames, []), label) ? [node.label] : []),
    Branch: inside,
    Loop: (node, frames) => writesBefore(label, node.steps, frames, node.label),
    Fork: parallel,
    Race: parallel,
    AwaitEvent: none,
    AwaitThreshold: none,
    Compute: none,
    GetLedgerState: none,
    GetCurrentEpoch: none,
    CheckForEvent: none,
    WaitEpochs: none,
    RunSubProtocol: none,
    Again: none,
    Abort: none,
    AwaitAbort: none,
    Return: none,
  };
  return body.flatMap((node, index) =>
    visit(node, [...outer, { body, index, ...present({ loop }) }], cases),
  );
}

function contains(body: ScriptBody, label: string): boolean {
  return allNodes(body).some((node) => node.label === label);
}

/**
 * Checks that the device which performs a cooldown (a `wait` that others may veto) has neither
 * passed it nor ended.
 */
function isPending(cooldown: Cooldown): boolean {
  return !hasPassed(cooldown) && !sleeperEnd(cooldown).hasEnded;
}

/**
 * Checks whether the ledger shows that the sleeper is past its cooldown: its script has returned,
 * or it has written a later step.
 */
function hasPassed({ level, device, role, laterSteps }: Omit<Cooldown, "node">): boolean {
  const { ledger, session } = level.env;
  if (recordsIn(ledger, session.id).endOf(role, device).hasReturned) return true;
  return ledger
    .events({ session: session.id, authors: [device] })
    .some(({ step }) => laterSteps.has(step) || laterSteps.has(labelOf(step)));
}

/** Returns the sleeping role's end records in the outermost session. */
function sleeperEnd({ level, device, role }: Pick<Cooldown, "level" | "device" | "role">): RoleEnd {
  const { ledger, session, call } = level.env;
  return level.caller === undefined
    ? recordsIn(ledger, session.id).endOf(role, device)
    : sleeperEnd({ level: level.caller, device, role: call?.roles[role] ?? role });
}

/**
 * Returns the veto error for a cooldown. The sleeping role decides whether vetoes came in time, so
 * they count here only once it has aborted.
 */
function vetoErrorFor(cooldown: Cooldown, wait: SessionWait): ProtocolError | undefined {
  if (hasPassed(cooldown) || sleeperEnd(cooldown).abort === undefined) return undefined;
  const { level, node } = cooldown;
  const { session, script } = level.env;
  const { atLeast } = { atLeast: 1, ...amountsOf(node, session, 0) };
  return vetoError(vetoesIn(level, script.role), atLeast, wait.place);
}
