/**
 * Completes a role whose script has returned. In order, the role:
 * 1. hashes its result and the values that all devices compute (its *commitment*),
 * 2. publishes that in a *confirmation* record, and waits for its peers' confirmations,
 * 3. remains in the session while it can still veto another role's cooldown (a `wait` step with
 *    `vetoedBy`), or may have to undo a side effect,
 * 4. waits for its host's other roles, saves the result, and writes the completion record.
 *
 * A nested session publishes its commitment, but does not wait for its peers'. The outermost role
 * compares for all of its calls, so that a call does not delay the steps after it.
 */
import type { Awaitable } from "../../../dsl/model/action.ts";
import type { ProtocolError } from "../../../dsl/errors/errors.ts";
import {
  SessionCompleted,
  SessionConfirmed,
  completedStep,
  confirmedStep,
} from "../../event/record.ts";
import type { Commitment } from "../../event/record.ts";
import { hasPrivateResults } from "../../interpreter/script-facts.ts";
import { ownEnd } from "../../ledger/role-records.ts";
import type { Task } from "../../task.ts";
import { nowOf } from "../../time/time-source.ts";
import { abortedError, abortWatch } from "../../wait/aborts.ts";
import { waitFor } from "../../wait/watch.ts";
import type { Notices } from "../observe/notices.ts";
import type { Collectors } from "../receive/collectors.ts";
import { placeOf } from "../role/role-env.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { warnOfDifferingDate } from "../send/date-record.ts";
import { EncodedPayload } from "../send/payload.ts";
import { REQUEST, areTalliesRequested, tallyStep, writeNote } from "../send/tally.ts";
import type { EventWriter } from "../send/write.ts";
import { recordCalls } from "./calls-record.ts";
import type { RoleAbort } from "./abort.ts";
import type { Confirmation } from "./confirmation.ts";
import type { EndRecords } from "./end-records.ts";
import { COMPARE_WITHIN } from "./result-check.ts";
import type { ResultCheck } from "./result-check.ts";
import { save } from "./save.ts";
import { recordProgress } from "./sent.ts";
import { awaitsCommitment, endsWithSteps, isServer, memberResultOf } from "./server-rule.ts";
import type { Siblings } from "./siblings.ts";
import { awaitSiblings, hostResult } from "./siblings.ts";
import { stayForVetoes } from "./veto.ts";

/** The state that is needed to complete a role whose script has returned. */
export interface Finishing {
  readonly env: RoleEnv;
  readonly collectors: Collectors;
  readonly confirmation: Confirmation;
  readonly results: ResultCheck;
  readonly records: EndRecords;
  readonly abort: RoleAbort;
  readonly writer: EventWriter;
  readonly notices: Notices;
  /** The calling role, if this session is nested. */
  readonly caller: Finishing | undefined;
  /** The nested sessions that have completed. */
  readonly callees: Finishing[];
  /**
   * Returns the wait, if any, that keeps the role from completing until it is known whether its
   * side effects are kept or undone.
   */
  readonly hold: () => Hold | undefined;
}

/** A wait that keeps a role with side effects from completing while a later step can still fail. */
export interface Hold {
  /** True if, during this wait, peers need a ledger record that the role's script has returned. */
  readonly needsRecord: boolean;
  /**
   * Waits until the role may complete. Returns the error if the session fails meanwhile.
   * @param onFollowing called once the role waits only for the completion of a required role, a
   * single-device role that no step can do without
   */
  readonly wait: (label: string, onFollowing: () => void) => Task<ProtocolError | undefined>;
}

/** The outcome of a script that has reached its `Return`. */
export interface ScriptReturn {
  readonly result: unknown;
  /** The step whose value is the result, if the script returns one. */
  readonly label?: string | undefined;
  /** The last step that the role performed. */
  readonly lastStep: string;
}

export interface CompleteOptions {
  /** Stores the result. It is called before the completion record is written. */
  readonly save?: (result: unknown) => Awaitable<void>;
  /**
   * The most epochs to remain in the session for another role's overdue cooldown, which this role
   * may veto. Applies to a session without `expires`.
   */
  readonly maxVetoStay?: number;
  /** The most epochs to wait for the peers' confirmations. */
  readonly confirmWithin?: number | undefined;
  /** The other roles that this host plays in the session. */
  readonly siblings?: Siblings;
}

/**
 * Completes a role whose script has returned. If `save` throws, the role has not ended and can be
 * resumed.
 * @throws ProtocolError `Rejected` or `Disagreement` if peers hold other events or values, after
 * aborting the role
 */
export function* complete(
  role: Finishing,
  returned: ScriptReturn,
  options: CompleteOptions,
): Task<void> {
  const { env, abort, writer, notices, caller } = role;
  const { role: name } = env.script;
  const step = returned.label ?? completedStep(name);
  yield* role.collectors.judgeRemaining();
  const commitment = yield* commit(role, returned);
  if (caller === undefined) options.siblings?.results.set(name, returned.result);
  if (caller === undefined) memberResultOf(env)?.offer(env.device.id, returned.result);
  // A role that is replayed after its completion keeps its result.
  if (caller === undefined && !ownEnd(env).isCompleted) {
    const error = yield* awaitOutcome(role, step, commitment, options);
    if (error !== undefined) throw abort.abort(error);
    const kept = hostResult(env, returned.result, options.siblings);
    if (options.save !== undefined && kept !== undefined)
      yield* save(abort, step, () => options.save?.(kept.result));
  } else if (!ownEnd(env).isCompleted) {
    const hold = role.hold();
    if (hold?.needsRecord === true) writeConfirmed(role, commitment);
    const error = hold && (yield* hold.wait(step, () => undefined));
    if (error !== undefined) throw abort.abort(error);
  }
  caller?.callees.push(role);
  if (commitment !== undefined && !ownEnd(env).isCompleted) writeConfirmed(role, commitment);
  notices.tellBlame(step);
  // A peer has asked which messages this role counted (its tallies). Record that no more follow.
  if (areTalliesRequested(env)) writeNote(role, tallyStep(name));
  recordCalls(role);
  recordProgress(env, writer);
  // Skip encoding, because plain text within the schema's limits is its own wire form.
  const completion = new EncodedPayload({ role: name, blamed: notices.blamed() });
  writer.writeRecord(completedStep(name), SessionCompleted, completion);
  warnOfDifferingDate(env);
  const checks = caller === undefined ? withCallees(role) : [];
  notices.tellReturned(step, [...new Set(checks.flatMap(({ results }) => results.uncompared()))]);
}

/** Waits until the role may save and complete. Returns the error if the session fails meanwhile. */
function* awaitOutcome(
  role: Finishing,
  label: string,
  commitment: Commitment | undefined,
  options: CompleteOptions,
): Task<ProtocolError | undefined> {
  const { env } = role;
  const { siblings, confirmWithin } = options;
  const hold = role.hold();
  const record = (): void => {
    if (ownEnd(env).afterLastStep === undefined) writeConfirmed(role, commitment);
  };
  const onFollowing = (): void => siblings?.reach(env.script.role, "following");
  siblings?.reach(env.script.role, "returned");
  return (
    (yield* confirm(role, label, commitment, hold?.needsRecord === true, confirmWithin)) ??
    (yield* stayWhileVetoPossible(role, label, options)) ??
    (hold && (yield* answeringRequests(env, hold.wait(label, onFollowing), record))) ??
    (yield* awaitMemberResult(role, label, record)) ??
    (siblings && (yield* awaitSiblings(role, siblings, label, record)))
  );
}

/**
 * Keeps a server's own role from saving until the member whose result it saves has returned or
 * stopped. Returns the error if the session fails meanwhile.
 * @param record records that this role's script has returned, which the member may wait for
 */
function* awaitMemberResult(
  role: Finishing,
  label: string,
  record: () => void,
): Task<ProtocolError | undefined> {
  const member = memberResultOf(role.env);
  if (member === undefined || !isServer(role.env) || member.read() !== undefined) return undefined;
  record();
  const end = yield* waitFor({
    ...abortWatch(role.abort.waitAt(label)),
    check: () => role.abort.failure ?? finalAbort(role, label) ?? (member.read() && "over"),
    listen: member.watch,
    isPassive: true,
  });
  return end === "over" ? undefined : end;
}

/**
 * Runs `task`, and calls `answer` whenever a peer asks for this role's confirmation meanwhile. This
 * prevents a deadlock: a client waits for the server's end, while a server with an `undo` may wait
 * for that client's confirmation.
 */
function* answeringRequests<Result>(
  env: RoleEnv,
  task: Task<Result>,
  answer: () => void,
): Task<Result> {
  const stop = env.ledger.subscribe(answer, { session: env.session.id, step: REQUEST });
  try {
    if (areTalliesRequested(env)) answer();
    return yield* task;
  } finally {
    stop();
  }
}

/**
 * Returns an error if a required peer has aborted, which ends the session even for a role that has
 * all the events it needs.
 */
export function finalAbort({ env, records }: Finishing, label: string): ProtocolError | undefined {
  const aborts = records.finalAborts();
  return aborts.decided ? abortedError(aborts, placeOf(env, label), []) : undefined;
}

/**
 * Makes the journal durable before the role's last records, and hashes its result and the values
 * that all devices must agree on.
 */
function* commit(
  { env, results, abort, writer }: Finishing,
  { result, label, lastStep }: ScriptReturn,
): Task<Commitment | undefined> {
  try {
    yield* env.secret.journal.flush();
    // Even a hash of a private result would let a reader of the ledger test guesses.
    const commitment = yield* hasPrivateResults(env.script)
      ? results.commit(undefined, undefined)
      : results.commit(result, label);
    if (commitment !== undefined && ownEnd(env).afterLastStep === undefined)
      yield* results.writeExact(commitment, writer);
    return commitment;
  } catch (error) {
    throw abort.abort(abort.errorAt(label ?? lastStep, error));
  }
}

/**
 * Exchanges confirmations with the peers. Returns an error if they show in time that they hold
 * other events or values. A silent peer causes none.
 * @param needsRecord true to write the confirmation even if there is nothing to compare
 * @param within the most epochs to wait for the peers
 */
function* confirm(
  role: Finishing,
  label: string,
  commitment: Commitment | undefined,
  needsRecord: boolean,
  within = Infinity,
): Task<ProtocolError | undefined> {
  const { env, records, confirmation } = role;
  const all = withCallees(role);
  yield* judgeRemaining(all);
  const early = failureOf(role, label);
  if (early !== undefined) return early;
  if (needsRecord || confirmation.isDue || commitment !== undefined)
    writeConfirmed(role, commitment);
  const commitmentDeadline = env.keepDeadline(
    "compare",
    env.time.epoch() + Math.min(within, COMPARE_WITHIN),
  );
  const confirmationDeadline = Math.max(...all.map((each) => each.confirmation.deadline));
  // A session that a server decides skips this wait, which detects equivocation. The second wait
  // compares the commitments.
  const error = endsWithSteps(env)
    ? undefined
    : yield* awaitPeers(role, label, {
        judge: () => judgeRemaining(all),
        missing: () => all.flatMap(unconfirmedDevices),
        deadline: env.keepDeadline(
          "confirm",
          Math.min(confirmationDeadline, nowOf(env.time) + within),
        ),
      });
  if (error !== undefined) return error;
  const checks = all.map(({ results }) => results);
  const late = yield* awaitPeers(role, label, {
    judge: () => judgeRemaining(all, checks),
    missing: () =>
      records.finalAborts().decided
        ? []
        : checks
            .flatMap((check) => check.missing())
            .filter((device) => !endsWithSteps(env) || awaitsCommitment(env, device)),
    // Stop before the expiry, so that an offline peer cannot turn a finished session into an
    // expired one.
    deadline: Math.min(commitmentDeadline, (env.session.expires ?? Infinity) - 1),
  });
  return late ?? checks.flatMap((check) => check.verdict(placeOf(env, label)) ?? [])[0];
}

/**
 * Judges the events that came too late to count, which may reveal an equivocation, and then lets
 * each of `checks` read the peers' result hashes that have arrived.
 */
function* judgeRemaining(
  all: readonly Finishing[],
  checks: readonly ResultCheck[] = [],
): Task<void> {
  for (const { collectors } of all) yield* collectors.judgeRemaining();
  for (const check of checks) yield* check.read();
}

interface PeerWait {
  /** Processes the events that have arrived, before each check of `missing`. */
  readonly judge: () => Task<void>;
  /** Returns the devices that are still awaited. */
  readonly missing: () => readonly string[];
  readonly deadline: number;
}

/**
 * Waits until no peer is missing or the deadline passes. Returns the error if the session fails
 * meanwhile. A removed member is not awaited, since the ledger refuses what it writes from now on.
 */
function* awaitPeers(
  role: Finishing,
  label: string,
  wait: PeerWait,
): Task<ProtocolError | undefined> {
  const isRemoved = (device: string): boolean =>
    role.env.ledger.state.constitution.former.some(({ id }) => id === device);
  const missing = (): readonly string[] => wait.missing().filter((device) => !isRemoved(device));
  const end = yield* waitFor({
    ...role.abort.waitAt(label),
    ...wait,
    missing,
    sessions: withCallees(role).map(({ env }) => env.session.id),
    check: () => failureOf(role, label) ?? (missing().length === 0 ? "over" : undefined),
    atDeadline: () => "over" as const,
    kind: "NewEvents",
    need: missing().length,
  });
  return end === "over" ? undefined : end;
}

/**
 * Returns this role's abort error, or the error for an equivocation in the session or one of its
 * calls.
 */
function failureOf(role: Finishing, label: string): ProtocolError | undefined {
  return (
    role.abort.failure ??
    withCallees(role).flatMap(({ collectors }) => collectors.equivocation(label) ?? [])[0]
  );
}

/**
 * Keeps the role in the session while it can still veto another role's `wait` step (`vetoedBy`).
 * Returns the error if the session fails meanwhile.
 */
function* stayWhileVetoPossible(
  role: Finishing,
  label: string,
  { maxVetoStay }: CompleteOptions,
): Task<ProtocolError | undefined> {
  const failure = (): ProtocolError | undefined => role.abort.failure ?? finalAbort(role, label);
  const roles = withCallees(role).map(({ abort }) => abort);
  return (yield* stayForVetoes(roles, role.abort.waitAt(label), failure, maxVetoStay)) ?? failure();
}

/** Returns the devices whose confirmation the role still awaits, except blamed ones. */
function unconfirmedDevices({ env, confirmation, notices }: Finishing): readonly string[] {
  const blamed = new Set(notices.blamed().map(({ device }) => device));
  return confirmation.missing(env.time.epoch()).filter((device) => !blamed.has(device));
}

function writeConfirmed({ env, writer }: Finishing, commitment: Commitment | undefined): void {
  const { role } = env.script;
  writer.writeRecord(confirmedStep(role), SessionConfirmed, { role, ...commitment });
}

/** Returns the role and its completed calls, to any depth. */
export function withCallees(role: Finishing): readonly Finishing[] {
  return [role, ...role.callees.flatMap(withCallees)];
}
