/**
 * Journals the state that a role carries into a stream's segment, so that a restart replays only
 * that segment. A stream is a loop without a bound, and runs in segments: nested sessions with a
 * fixed number of iterations each.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Blame } from "../../../dsl/errors/errors.ts";
import type { Stream } from "../../../dsl/projection/script.ts";
import type { DatesByName, Facts } from "../../interpreter/instruction.ts";
import { stored } from "../../task.ts";
import type { Task } from "../../task.ts";
import { restore, snapshotOf } from "../../value/snapshot.ts";
import { ANSWER } from "../journal/answers.ts";
import { actionOf } from "../journal/effect.ts";
import { placeOf } from "../role/role-env.ts";
import type { RoleEnv } from "../role/role-env.ts";
import type { ThreadPast } from "../undo/commit-thread.ts";
import { segmentAround, segmentOf } from "../role/segment.ts";
import type { Stages } from "./stages.ts";

export interface Checkpoint {
  /**
   * The index, from 0, of the segment: the nested session that runs a fixed number of an unbounded
   * loop's iterations.
   */
  readonly index: number;
  /**
   * The place in the script at which the role enters the segment, as an index into the stream's
   * entry points.
   */
  readonly entry: number;
  /** The values that the next iteration reads as `last`. */
  readonly last: Facts;
  /**
   * The epochs of the script's dates that were known before this segment of the stream began, by
   * name.
   */
  readonly earlierDates?: DatesByName | undefined;
  /**
   * The values that all roles computed in segment 0 and must agree on. They are stored because a
   * restart does not replay segment 0, and they are compared in segment 1.
   */
  readonly agreed: readonly string[];
  /**
   * Three sets of labels of steps whose values can differ between honest devices, in this order:
   * values that depend on which messages arrived in time (`Views.labels`), values that each device
   * computes for itself (`ComputedValues.labels`), and results of actions that read the latter
   * (`ComputedValues.derived`).
   */
  readonly labels: readonly (readonly string[])[];
  /**
   * The side effects that precede the segment. Set if the protocol has commit points: messages
   * after which earlier side effects are never undone.
   */
  readonly past?: ThreadPast | undefined;
  /** In a bounded loop, the blame of the earlier segments, which is part of the role's outcome. */
  readonly blamed?: readonly Blame[] | undefined;
}

/**
 * The journalled form of a checkpoint, the state that a role carries into a segment of an unbounded
 * loop. A value that is not plain data has `null` for its snapshot.
 */
type Stored = Omit<Checkpoint, "last"> & { readonly last: Record<string, string | null> };

/** Matches the session id or event hash that every journal key contains. */
const SESSION_OR_EVENT_ID = /\b[0-9a-f]{64}\b/;
/**
 * The number of recent segments whose ids `forgetBefore` derives instead of looking them up. A
 * journal usually has entries for fewer segments.
 */
const RECENT_SEGMENTS = 16;

export function hasCheckpoint(env: RoleEnv, stream: Stream): boolean {
  return env.secret.journal.recovered(checkpointKey(env, stream)) !== undefined;
}

/**
 * Reads a stream's checkpoint from the journal.
 * @throws ProtocolError `InvalidState` if a value could not be journalled
 */
export function readCheckpoint(env: RoleEnv, stream: Stream): Checkpoint {
  const { last, ...rest } = parse(env.secret.journal.recovered(checkpointKey(env, stream)) ?? "");
  const values = Object.entries(last).map(([label, snapshot]) => {
    if (snapshot !== null) return [label, restore(snapshot)] as const;
    throw notPlain("the stream cannot resume", label, placeOf(env, stream.loop));
  });
  return { ...rest, last: Object.fromEntries(values) };
}

function notPlain(
  problem: string,
  label: string,
  where: ReturnType<typeof placeOf>,
): ProtocolError {
  return new ProtocolError({
    code: "InvalidState",
    what: `${problem}, because last.${label} is not plain data`,
    todo: "Let the steps that last names give plain data, without functions or class instances",
    where,
  });
}

/**
 * @throws ProtocolError `InvalidState` if a bounded loop's value cannot be journalled, so that a
 * test without a restart shows it. A stream with such a value runs until it has to resume
 */
export function* writeCheckpoint(env: RoleEnv, stream: Stream, checkpoint: Checkpoint): Task<void> {
  const last = Object.entries(checkpoint.last).map(([label, value]) => {
    const snapshot = snapshotOf(value);
    if (typeof snapshot !== "string" && stream.isBounded)
      throw notPlain("the loop cannot make a checkpoint", label, placeOf(env, stream.loop));
    return [label, typeof snapshot === "string" ? snapshot : null] as const;
  });
  const entry: Stored = { ...checkpoint, last: Object.fromEntries(last) };
  // Flush the ledger first: a restart does not return to the previous segment, so the role's last
  // records there must not be lost.
  yield* stored(env.effects.host.whenDurable());
  env.secret.journal.record(checkpointKey(env, stream), JSON.stringify(entry));
  yield* env.secret.journal.flush();
}

/**
 * Compacts the journal and the table of side effects on entering segment `index`. By then the peers
 * have left all segments before the previous one, so the entries of those segments are dropped. A
 * step with an `undo` keeps its entries until a commit point makes it final, and a side effect
 * keeps them until it no longer has to be reported. In a bounded loop, that is not before a commit
 * point or the session's end.
 */
export function* forgetBefore(
  { env, abort, settlement }: Stages,
  stream: Stream,
  index: number,
): Task<void> {
  const { ledger, session, effects, secret } = env;
  // Derive the recent segments' ids, because looking them up would load archived segments.
  const latest = Array.from(
    { length: Math.min(index, RECENT_SEGMENTS) },
    (_, back) => index - back,
  );
  const segmentBySession = new Map<string, number | undefined>(
    latest.map((at) => [segmentOf(session, stream, at).id, at]),
  );
  /**
   * Returns the index of the segment that a journal key belongs to, or `undefined` for a key
   * outside the stream's segments.
   */
  const segmentAt = (key: string): number | undefined => {
    const [name = session.id] = SESSION_OR_EVENT_ID.exec(key) ?? [];
    const id = ledger.get(name)?.session ?? name;
    if (id !== session.id && !segmentBySession.has(id))
      segmentBySession.set(id, segmentAround(env, stream, id));
    return segmentBySession.get(id);
  };
  for (const effect of effects.all.values()) {
    const { key, step, undo } = effect.call;
    if (effect.end?.status !== "answered" || !["pending", "used"].includes(effect.use)) continue;
    // The stream's steps that ran in the enclosing session itself form segment 0.
    const at = key.includes(session.id) && stream.steps.includes(step) ? 0 : segmentAt(key);
    if (at === undefined || at >= index) continue;
    // Mark the answer as used by its step here, because a restart does not replay that segment and
    // would leave it pending.
    if (effect.use === "pending") effects.used(key, abort.sessions);
    if (at < index - 1 && undo === undefined && !stream.isBounded) effects.drop(key);
  }
  // An entry is old if its segment precedes the previous one. An entry outside the stream's
  // segments never is.
  const isOld = (key: string): boolean => (segmentAt(key) ?? index) < index - 1;
  // With commit points, `prune` says which entries an `undo` still needs. Without them, keep all
  // entries of steps that have an `undo`.
  const isNeeded = settlement.prune(isOld) ?? isForUndo;
  const isUnsettled = (action: string): boolean =>
    settlement.isUnreported(action) || (stream.isBounded === true && effects.all.has(action));
  yield* secret.journal.compact(
    (key, has) => isNeeded(key, has) || isUnsettled(actionOf(key)) || !isOld(key),
  );
}

/**
 * Checks whether a journal entry may still be needed to undo a step: its key starts with `undo `,
 * or its action has an `undo at` entry. `ANSWER`, the key prefix of every action's stored answer,
 * also starts with `undo `, but only for compatibility.
 * @param has checks whether the journal has a key
 */
function isForUndo(key: string, has: (key: string) => boolean): boolean {
  return (key.startsWith("undo ") && !key.startsWith(ANSWER)) || has(`undo at ${actionOf(key)}`);
}

function checkpointKey({ session }: RoleEnv, { loop }: Stream): string {
  return `stream ${session.id} ${loop}`;
}

function parse(entry: string): Stored;
// An unchecked cast, which is safe because the journal is authenticated and `writeCheckpoint` wrote
// the entry.
function parse(entry: string): unknown {
  const checkpoint: unknown = JSON.parse(entry);
  return checkpoint;
}
