/**
 * Decides the fate of one side effect, such as a card payment: keep it, undo it, wait, or report it
 * to the application as an *orphan*, an effect that is neither part of a result nor undone. The
 * decision is a pure function, which all hosts share. `docs/internals/outcomes.md` states the rule.
 *
 * - The effect's *answer* is the return value of its action.
 * - An effect *counts* unless it belongs to an optional call or message (one that the session can
 *   do without) that the other roles continued without.
 * - A *commit point* is a message after which earlier effects are never undone.
 * - A *race* runs blocks of steps concurrently. The effects of the blocks that lose must not stand.
 */
import type { RolePhase } from "../journal/effect-table.ts";
import type { Use } from "../journal/effect.ts";
import type { OutcomeRule } from "../journal/hosting.ts";
import type { ActionEnd } from "../journal/orphan.ts";
import type { DecisionOrMissing } from "./decision.ts";

/**
 * The event that an undecided effect waits for:
 *
 * - `use`: the role, or its replay, to continue with the answer.
 * - `role`: only the end of its role, or a commit point. The effect is known to count.
 * - `action`: the end of a running action, either its own or a later one that must be undone first.
 * - `restart`: the role's next run.
 * - `records`: the records of peers, however long they take.
 */
type WaitReason = "use" | "role" | "action" | "restart" | "records";

/** An open question on which a stopped role's effect depends: the session's end, a commit point, or whether an optional call or message counts. */
export type Question = "session" | "commit" | "count";

export type Fate =
  /**
   * The effect is kept. The reason is `final` if a commit point follows it, `result` if it is in
   * the role's result, `elsewhere` if it is only in a peer's, and `unknown` if no record says.
   */
  | { readonly kind: "keep"; readonly as: "final" | "result" | "elsewhere" | "unknown" }
  | { readonly kind: "undo" }
  | { readonly kind: "report" }
  | { readonly kind: "wait"; readonly on: WaitReason }
  /**
   * The side effect is in doubt. Its fate is undecided, as with `wait`, but the wait is reported to
   * the application or has a time limit.
   */
  | { readonly kind: "doubt"; readonly about: Question; readonly missing: readonly string[] };

export interface EffectState {
  /** The action's outcome. Absent while it runs. */
  readonly status: ActionEnd["status"] | undefined;
  /**
   * Whether the role has continued with the action's answer. It is `pending` if it still may,
   * `used` if it has, `unused` if it continued without, `lost` if the step's race block lost, and
   * `late` if the role ended first.
   */
  readonly use: Use;
  readonly isJournalled: boolean;
  /**
   * The state of the step's `undo`. It is `unavailable` if the step has one that this host cannot
   * call.
   */
  readonly undo: "none" | "available" | "unavailable";
}

/**
 * The facts that the journal and the ledger show about one side effect, which decide whether it is
 * kept or undone. They are functions because most decisions need only a few.
 */
export interface Records {
  /**
   * The state of the effect's role. It has a result if `succeeded`, and never will if `failed`.
   * `paused` (interrupted) and `unrecorded` (aborted without a record) roles will resume. `unknown`
   * means that a shutdown interrupted `save`, the server's function that stores the result.
   */
  readonly phase: RolePhase;
  /**
   * True if the host has stopped waiting for the missing records that would decide whether the side
   * effect is kept.
   */
  readonly isOverdue: boolean;
  /**
   * True if the role failed while only the server's end record could decide the session's outcome:
   * a client had no connection, or the server was repeating its `save`.
   */
  readonly isLeftToServer: boolean;
  /** Returns true if a commit point has made the effect final. */
  isCommitted(): boolean;
  /** Returns the devices that may have sent a commit point after the effect, or still may. */
  committers(): readonly string[];
  /**
   * Returns whether the other roles continued with the side effect's optional calls and optional
   * message. It is `undefined` if there are none, or that has already been confirmed.
   */
  count(): DecisionOrMissing | undefined;
  /**
   * Returns whether the session's outcome keeps or undoes the side effects of a role that has
   * failed. It is `unknowable` if no record of that decision will arrive.
   */
  session(): DecisionOrMissing | "unknowable";
  /**
   * For a role that has succeeded itself, returns whether the session's steps after its last one
   * have succeeded too.
   */
  laterSteps(): DecisionOrMissing;
  /** Returns true if the session is failing, although the role still runs. */
  isEnding(): boolean;
  /**
   * Returns the state of the optional calls around a step with an `undo`: `none` if there are none,
   * `failed` if one has failed on this device, and otherwise `open`.
   */
  optionalCalls(): "none" | "open" | "failed";
  /**
   * Returns true if an action with an `undo` is running in the same lost race block or failed call
   * as this side effect.
   */
  isBehindAction(): boolean;
  /** Returns true if the ledger shows that the effect's race block has lost. */
  hasLost(): boolean;
  /**
   * Returns true if the effect is in an optional call or message that a peer may have continued
   * with.
   */
  isShared(): boolean;
  /**
   * Returns true if no peer can depend on the effect: the session can do without its role, and that
   * role has sent no message since the effect.
   */
  isUnpublished(): boolean;
  /**
   * Returns true if the server can complete with the effect, although its role has failed. That is
   * so for the message of a family member that the server plays, and for a client that had only
   * `local` steps without side effects left.
   */
  followsServer(): boolean;
}

type Rule = Pick<OutcomeRule, "decider">;

const UNDO: Fate = { kind: "undo" };
const REPORT: Fate = { kind: "report" };

/**
 * Decides whether to keep, undo or report a side effect, or to wait, from its own state and from
 * the records of its role and session.
 */
export function fateOf(effect: EffectState, records: Records, rule: Rule): Fate {
  const { phase } = records;
  if (effect.status === undefined) return wait("action");
  if (phase === "running") return fateWhileRunning(effect, records);
  if (phase === "paused" || phase === "unrecorded") return fateUntilRestart(effect, records);
  const fate = fateAfterEnd(effect, records);
  if (fate.kind !== "doubt" || !records.isOverdue) return fate;
  // The host has stopped waiting for records. In a served session, an optional message stands
  // unless a record shows that nobody counted it. That does not apply if the role has lost its
  // server, through which such a record would arrive.
  const isKept = fate.about === "count" && rule.decider === "server" && !records.isLeftToServer;
  return isKept ? { kind: "keep", as: "unknown" } : REPORT;
}

/**
 * Returns the fate of an effect that must not stand. It is undone if its `undo` is available and
 * its action did not throw, and otherwise reported. An `undo` needs the action's answer, which an
 * interrupted action can still give.
 */
export function reversalOf({ undo, status }: Pick<EffectState, "undo" | "status">): Fate {
  return undo === "available" && status !== "threw" ? UNDO : REPORT;
}

/**
 * Decides, for a side effect whose role is still running, whether to keep it, undo it, report it or
 * wait.
 */
function fateWhileRunning(effect: EffectState, records: Records): Fate {
  const { use } = effect;
  const reversal = reversalOf(effect);
  if (use === "unused" || use === "late") return reversal;
  if (records.isBehindAction()) return wait("action");
  if (use === "lost") return reversal;
  // A replay may still call a pending action again.
  if (use === "pending" && !records.isCommitted()) {
    const calls = records.optionalCalls();
    if (calls !== "failed") return wait(calls === "open" ? "records" : "use");
  }
  const count = records.count();
  if (count !== undefined) {
    if (count.decision === undefined) return wait("records");
    // The steps of a session that is ending are undone together, in their order.
    if (reversal === UNDO && records.isEnding()) return wait("records");
    if (count.decision === "undo") return reversal;
  }
  return records.isCommitted() ? { kind: "keep", as: "final" } : wait("role");
}

/**
 * Returns the fate of an effect whose role will resume. Nothing is undone, because the next run may
 * still use the answer. The effect waits for that run if the journal has it or it is final, and is
 * otherwise reported.
 */
function fateUntilRestart({ use, isJournalled }: EffectState, records: Records): Fate {
  if (use === "unused" || use === "late") return REPORT;
  const isRecovered = records.phase === "paused" && isJournalled;
  return isRecovered || records.isCommitted() ? wait("restart") : REPORT;
}

/** Decides whether to keep, undo, report or wait on a side effect whose role has ended for good. */
function fateAfterEnd(effect: EffectState, records: Records): Fate {
  const { use } = effect;
  const { phase } = records;
  // After an interrupted `save`, report instead of undoing, because the `save` may still succeed.
  const reversal = phase === "unknown" ? REPORT : reversalOf(effect);
  // Keeps the effect, unless the other roles continued without its optional call or message, or
  // that is undecided.
  const keepIfCounted = (as: "final" | "result" | "elsewhere"): Fate => {
    const count = records.count();
    if (count === undefined || count.decision === "keep") return { kind: "keep", as };
    if (count.decision === "undo") return reversal;
    if (reversal === UNDO) return doubt("count", count.missing);
    return effect.undo === "none" ? wait("records") : REPORT;
  };
  // Postpones keeping or undoing the effect while a silent device may have sent a commit point
  // after it.
  const unlessCommitted = (fate: Fate): Fate => {
    const missing = records.committers();
    return missing.length > 0 ? doubt("commit", missing) : fate;
  };

  if (use === "unused" || use === "lost") return reversal;
  if (records.isCommitted()) return keepIfCounted("final");
  if (phase === "unknown" || records.hasLost()) return reversal;
  const isAnswerUnused = use === "late" || (use === "pending" && phase === "succeeded");
  // The role never used the answer. An undo must still wait if a peer may have continued with the
  // step.
  if (isAnswerUnused && !(reversal === UNDO && records.isShared())) return reversal;

  // The role has a result, which stands unless a later step of another role fails.
  if (phase === "succeeded") {
    const { decision } = records.laterSteps();
    const fate = keepIfCounted("result");
    if (fate === reversal || decision === "keep") return fate;
    return decision === "undo" ? unlessCommitted(reversal) : wait("records");
  }
  // The role has failed, so the session's decision to keep or undo applies. Reporting the effect to
  // `onOrphan` says only that this role has no result, so it usually needs no decision.
  const needsDecision = reversal === UNDO || (effect.undo === "none" && records.followsServer());
  const session = needsDecision ? records.session() : "unknowable";
  if (session === "unknowable") return unlessCommitted(REPORT);
  if (session.decision === undefined) return doubt("session", session.missing);
  if (session.decision === "undo") return unlessCommitted(reversal);
  // The session has completed without this role. Its effect is undone only if no peer saw it.
  return reversal === UNDO && records.isUnpublished() ? UNDO : keepIfCounted("elsewhere");
}

function wait(on: WaitReason): Fate {
  return { kind: "wait", on };
}

function doubt(about: Question, missing: readonly string[]): Fate {
  return { kind: "doubt", about, missing };
}
