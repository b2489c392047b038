/**
 * Defines `Effect`, the record of one call of an action with a side effect, and its entries in the
 * journal. `effect-table.ts` holds a role's effects.
 */
import * as v from "valibot";
import type { Session } from "../../event/session.ts";
import type { Knowledge } from "../../interpreter/instruction.ts";
import type { SecretFields } from "../../value/secret-fields.ts";
import { keptAnswer, keptError } from "./answers.ts";
import type { Journal } from "./journal.ts";
import type { BlockId } from "./lost-blocks.ts";
import type { ActionEnd } from "./orphan.ts";

/** One call of an action. */
export interface ActionCall {
  /** The journal key of the call's answer. */
  readonly key: string;
  readonly step: string;
  /**
   * The step's label after those of the calls around it, as in `Sale.Paid`. Like `loop` and
   * `senderKey`, it is set only for a host with a `Bookkeeper`.
   */
  readonly path?: string | undefined;
  /** The outermost loop around the step, and its iteration. */
  readonly loop?: readonly [name: string, turn: number] | undefined;
  readonly idempotencyKey: string;
  /** For a prompt: the idempotency key that came with its answer. */
  readonly senderKey?: string | undefined;
  /**
   * The name under which the step's `undo` function is registered, if it has one. The function
   * itself cannot be journalled.
   */
  readonly undo?: unknown;
  /** The fields of the answer that the step's schema marks as secret. */
  readonly secrets?: SecretFields | undefined;
  /** The race blocks that contain the step. */
  readonly blocks?: readonly BlockId[] | undefined;
}

/** The place where an action was called, from which its context can be rebuilt. */
export interface Site extends Knowledge {
  readonly session: Session;
  readonly role: string;
  /** The name of this execution of the step, which tells it from the step's other iterations. */
  readonly call: string;
  /** The family member that the message is for, if the step sends one to each. */
  readonly to?: string | undefined;
}

/**
 * The role's use of an action's answer.
 *
 * - `pending`: the role may still continue with it, perhaps in a replay.
 * - `used`: the role has continued with it.
 * - `unused`: the role has continued without it.
 * - `lost`: its block has lost a race.
 * - `late`: the role ended before it had the answer.
 */
export type Use = "pending" | "used" | "unused" | "lost" | "late";

/** The state of one call of an action: its outcome, and whether the role has used its answer. */
export interface Effect {
  readonly call: ActionCall;
  /** False for the late answer of a step without `once`, which is reported but never journalled. */
  readonly once: boolean;
  /** The action's outcome. Absent while it runs. */
  end: ActionEnd | undefined;
  use: Use;
  /**
   * The ids of the step's session and of the sessions that call it. Absent for a recovered effect
   * until the replay reaches its step.
   */
  sessions?: readonly string[];
  /** The key of the race block around the step, if that block has lost. */
  lostBlock?: string | undefined;
  /**
   * Set if the attempt has used up its step's time and stalled the session, so that it may never
   * end.
   */
  isOverdue?: true;
  /** True if a restart would recover the action's outcome. */
  isJournalled: boolean;
  /**
   * The outcome of an earlier attempt of the same call. That attempt may have had a side effect, so
   * a later one that throws does not cancel it.
   */
  earlier?: ActionEnd | undefined;
}

/** The key prefix of the journal entry that says that an action has begun. */
const EFFECT = "effect ";
/** The value of an `EFFECT` entry once the action needs no undo and no report. */
const SETTLED = "";
/**
 * The key prefix of the entry that says that an action's block has lost or its optional call has
 * failed.
 */
const DISCARDED = "discarded ";
/**
 * The value of the `DISCARDED` journal entry for a step of a failed optional call. For a block that
 * lost its race, the value is the block's key.
 */
const FAILED_CALL = "1";
const blockShape = v.object({
  session: v.string(),
  race: v.string(),
  iteration: v.number(),
  block: v.string(),
  arbiter: v.string(),
});
const entryShape = v.object({
  step: v.string(),
  path: v.optional(v.string()),
  loop: v.optional(v.tuple([v.string(), v.number()])),
  idempotencyKey: v.string(),
  senderKey: v.optional(v.string()),
  undo: v.optional(v.string()),
  secrets: v.optional(v.array(v.array(v.string()))),
  blocks: v.optional(v.array(blockShape)),
  threw: v.optional(v.object({ isRepeat: v.boolean() })),
});

/** Extracts the action's key from the key of a journal entry about it. */
export function actionOf(key: string): string {
  return key.slice(key.indexOf("action "));
}

/** Extracts the step's label from an action's key: `action SESSION PURPOSE LABEL[@RACE] …`. */
export function labelIn(key: string): string {
  return key.split(/[ @]/)[3] ?? "";
}

/**
 * Journals that an action is about to start, so that a restart knows that it may have had a side
 * effect.
 */
export function recordIntent(journal: Journal, { key, ...entry }: ActionCall): void {
  journal.record(EFFECT + key, JSON.stringify(entry));
}

/**
 * Journals that an attempt of the action has thrown. The legacy flag `isRepeat` is carried over for
 * `reportsLastThrow`.
 */
export function recordThrow(journal: Journal, { key, ...entry }: ActionCall): void {
  const threw = { isRepeat: reportsLastThrow(journal, key) };
  journal.record(EFFECT + key, JSON.stringify({ ...entry, threw }));
}

/**
 * Checks whether an action whose last attempt throws is reported as an orphan. Normally it is,
 * because an earlier attempt may have had an effect. The exception is an action that release 0.3
 * journalled with `isRepeat: false`, meaning that no crash interrupted it: as in that release, only
 * the role's error reports it.
 */
export function reportsLastThrow(journal: Journal, key: string): boolean {
  const entry = journal.recovered(EFFECT + key) ?? SETTLED;
  return entry === SETTLED || v.parse(entryShape, JSON.parse(entry)).threw?.isRepeat !== false;
}

/**
 * Journals that the action's answer will be in no result, because the race block `lostBlock` has
 * lost or, without one, because its optional call has failed.
 */
export function recordDiscard(journal: Journal, key: string, lostBlock = FAILED_CALL): void {
  journal.record(DISCARDED + key, lostBlock);
}

/** Journals that the action needs no undo and no report, so that a restart ignores it. */
export function recordSettled(journal: Journal, key: string): void {
  journal.record(EFFECT + key, SETTLED);
}

/** Reads the effects that earlier runs have left unsettled, oldest first. */
export function recoverEffects(journal: Journal): readonly Effect[] {
  return journal.keys.flatMap((name): Effect | [] => {
    const entry = journal.recovered(name) ?? SETTLED;
    if (!name.startsWith(EFFECT) || entry === SETTLED) return [];
    const key = name.slice(EFFECT.length);
    const { threw, ...call } = v.parse(entryShape, JSON.parse(entry));
    return {
      call: { key, ...call },
      once: true,
      end: recoverEnd(journal, key, threw !== undefined),
      ...recoverUse(journal.recovered(DISCARDED + key)),
      isJournalled: true,
    };
  });
}

function recoverEnd(journal: Journal, key: string, hasThrown: boolean): ActionEnd {
  const kept = keptAnswer(journal, key);
  if (kept !== undefined) return { status: "answered", ...kept };
  return hasThrown ? { status: "threw", error: keptError(journal, key) } : { status: "unknown" };
}

function recoverUse(discard: string | undefined): Pick<Effect, "use" | "lostBlock"> {
  if (discard === undefined) return { use: "pending" };
  return discard === FAILED_CALL ? { use: "unused" } : { use: "lost", lostBlock: discard };
}
