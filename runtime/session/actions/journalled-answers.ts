/** Decides which answers of a role's actions are journalled, writes them, and reads them back after a restart. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { labelled, toHex } from "../../crypto/hash.ts";
import { addressedStep } from "../../event/addressed.ts";
import type { Task } from "../../task.ts";
import { canonicalText } from "../../value/canonical.ts";
import { restore, snapshotOf } from "../../value/snapshot.ts";
import { mayVary } from "../../value/varying.ts";
import { placeOf } from "../role/role-env.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { EncodedPayload, encodePayload } from "../send/payload.ts";
import { readBack } from "../send/send.ts";
import { fromWire } from "../../value/wire.ts";
import { plainFields } from "../journal/answers.ts";
import { parseResult } from "./check-answer.ts";
import { isForEmptyMessage } from "./empty-message.ts";
import { kindOf, reruns } from "./call-kind.ts";
import type { Compute } from "./call-kind.ts";

export interface Answer {
  readonly value: unknown;
  /**
   * Set if the action answered differently than before the restart. The text says why the earlier
   * answer could not be journalled.
   */
  readonly diverged?: string;
}

/**
 * The prefix of a journal entry for an answer that is not plain data. The answer's hash follows it.
 */
const OPAQUE = "#";

/** Returns the call's answer from before the restart, out of the journal or the ledger. */
export function recoveredAnswer(
  env: RoleEnv,
  { label, writes, to }: Compute,
  entry: string | undefined,
): Answer | undefined {
  if (entry !== undefined && !entry.startsWith(OPAQUE))
    return { value: writes === undefined ? restore(entry) : new EncodedPayload(restore(entry)) };
  if (writes === undefined || writes.isSealed) return undefined;
  const { ledger, session, device } = env;
  const step = to === undefined ? label : addressedStep(label, to);
  const slot = { session: session.id, step, iteration: writes.iteration, authors: [device.id] };
  const [written] = ledger.events(slot);
  return written && { value: new EncodedPayload(written.payload) };
}

/**
 * Journals an answer and flushes the journal. An answer that is not plain data is stored only as
 * a hash, which shows after a restart whether the action answered differently.
 * @param mayDefer true to leave the disk sync to the next flush. The entry still survives a crash
 * of the process, but perhaps not a power cut
 */
export function* journalAnswer(
  env: RoleEnv,
  compute: Compute,
  key: string,
  value: unknown,
  mayDefer?: boolean,
): Task<Answer> {
  const { label, writes, to } = compute;
  const { journal } = env.secret;
  const snapshot = snapshotOf(value);
  const isPlain = typeof snapshot === "string";
  requirePlain(env, compute, snapshot);
  const entry = isPlain
    ? snapshot
    : OPAQUE + toHex(labelled("aura/journal/opaque/v1", canonicalText(value)));
  if (writes !== undefined && mayVary(writes.event.schema)) {
    // Parse the payload here, so that the schema's output is journalled together with the answer.
    const step = to === undefined ? label : addressedStep(label, to);
    yield* readBack({ ...writes, label, step, wire: value }, env);
  }
  const before = journal.recovered(key);
  journal.record(key, entry);
  yield* journal.flush(mayDefer);
  if (before === undefined || before === entry) return { value };
  return { value, diverged: isPlain ? "it was not plain data" : snapshot.message };
}

/**
 * Serialises an answer that the role has yet to take. One that is not plain data goes through its
 * step's schema first, which may strip the rest. Returns `undefined` if it cannot be journalled.
 */
export function* overdueSnapshot(
  env: RoleEnv,
  { label, writes, schema, action }: Compute,
  answer: unknown,
): Task<string | undefined> {
  let snapshot = snapshotOf(answer);
  if (typeof snapshot === "string") return snapshot;
  if (isForEmptyMessage(action)) return plainFields(answer);
  try {
    snapshot = snapshotOf(
      writes === undefined
        ? yield* parseResult(schema, answer, placeOf(env, label))
        : fromWire(yield* encodePayload({ ...writes, label }, answer, env)),
    );
  } catch {
    // The answer is invalid, which the retry that takes it reports.
  }
  return typeof snapshot === "string" ? snapshot : undefined;
}

/** Refuses an answer that a replay could get only by calling its action again, unless it may. */
export function requirePlain(
  env: RoleEnv,
  step: Compute,
  snapshot: ReturnType<typeof snapshotOf>,
): void {
  const kind = kindOf(env, step);
  if (typeof snapshot === "string" || kind === "repeatable") return;
  if (kind === "action" && (reruns(env) || !env.secret.hasCurrentRules)) return;
  const orRerun =
    ". If the action is safe to repeat, you can write rerun: true in the header instead";
  throw new ProtocolError({
    code: "ActionFailed",
    what: `the action's answer cannot be journalled: ${snapshot.message}`,
    todo: `Return plain data, without functions or class instances${kind === "once" ? "" : orRerun}`,
    where: placeOf(env, step.label),
  });
}

/**
 * Checks whether a step's answer is journalled. A payload need not be if it goes straight to the
 * ledger. A shared computation follows from agreed values, and is compared with the other devices
 * instead, but with `retry` it may reach another system.
 */
export function isJournalled(env: RoleEnv, step: Compute): boolean {
  const { writes, isAgreed, retry } = step;
  if (isDecidedAlone(step)) return true;
  if (writes === undefined) return isAgreed === true && retry !== undefined;
  // The account's signature can take long, and a host that closes waits only for the journal.
  const mayNotBeWritten =
    writes.event.authorization !== "device" || env.effects.host.holdsNewActions;
  return writes.isSealed || (mayNotBeWritten && !reruns(env));
}

/** Checks whether a step has a side effect, or gives a value or a branch that only this role computes. */
export function isDecidedAlone({ once, purpose, isAgreed }: Compute): boolean {
  return once === true || ((purpose === "value" || purpose === "branch") && isAgreed !== true);
}
