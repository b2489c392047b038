/**
 * Defines the manifest: all stored state of a served session except its log of events and secrets.
 * It changes only through pure functions, so that a change can be applied again after a write
 * conflict.
 * A session ends in this order: the server's roles stop (`isDone`), the session stops being open
 * (`overAt`), and its last callback returns (`reportedAt`). `ending` can close it at any earlier
 * point. *Open* means not yet ended, whereas *opened* (`isOpened`) means that its first event
 * exists.
 */
import type { ActionRun, ProtocolError } from "../../../dsl/errors/errors.ts";
import type { KeptOrphan } from "../../../runtime/session/journal/kept-orphan.ts";
import type { StepCount } from "../../../runtime/session/history/step-counts.ts";
import type { UnusedAnswer } from "../../../runtime/session/undo/unused-answer.ts";
import type { Silence } from "../../../runtime/session/role/duration.ts";
import type { FailureRule, StepFailure } from "../../../runtime/session/journal/stalls.ts";
import type { ActionAttempt } from "../../../runtime/task.ts";
import type { Outage } from "../../../runtime/wait/outages.ts";
import type { StallPeriod } from "../../../runtime/wait/stall-periods.ts";
import { SERVER } from "../../wire/roles.ts";
import type { Ending } from "./refusals.ts";
import type { TurnSet } from "./turn-set.ts";

export type { Ending };

/** The stored state of a served session. Times are Unix seconds, and keys are in hex. */
export interface Manifest {
  /** The hash of the protocol version that the session runs. */
  readonly digest: string;
  /** The time at which the session was created. */
  readonly since: number;
  /**
   * The session's creation time in microseconds, from `orderClock`, which sorts it in lists.
   * Version 0.2 did not store it.
   */
  readonly order?: number | undefined;
  /**
   * True if the session takes outside input only through a schema. Absent if 0.5 or earlier created
   * it, and it then finishes without that rule.
   */
  readonly needsSchemas?: boolean | undefined;
  /** The roles played by the party `"server"`. */
  readonly serverRoles: readonly string[];
  /** Set if `service.start` created the session, instead of a client. */
  readonly start?: Start | undefined;
  /**
   * The session's open prompts and undelivered answers. Absent until it has had a prompt or an
   * answer.
   */
  readonly inbox?: Inbox | undefined;
  /** The moves of the server's roles from one user to another, oldest first. */
  readonly reassignments?: readonly Reassignment[] | undefined;
  readonly departures?: readonly Departure[] | undefined;
  /**
   * A tally of the messages with which the server's roles continued after each wait, for
   * `service.history`. Absent if an earlier release wrote the manifest.
   */
  readonly stepCounts?: readonly StepCount[] | undefined;
  /** The `once` steps of the server's roles whose fates are noted. Absent after the roles' end. */
  readonly effects?: readonly NotedStep[] | undefined;
  /** The actions that the server's roles have begun. */
  readonly ran?: readonly ActionRun[] | undefined;
  /** The steps whose prompts ran out while no server ran, until a report has them. */
  readonly expired?: readonly string[] | undefined;
  /** Absent until this release has run the roles. */
  readonly reports?: readonly StoredReport[] | undefined;
  /** The orphans that no `onOrphan` has taken yet. Absent if there are none. */
  readonly orphans?: readonly StoredOrphan[] | undefined;
  /** The serialized result of the server's roles, if it is kept. */
  readonly result?: string | undefined;
  /** In place of `result`, a private one. It has its own field so that no release lists it. */
  readonly privateResult?: string | undefined;
  /** True if the server's roles have completed, as opposed to aborted. */
  readonly isCompleted?: boolean | undefined;
  /** The error with which the session failed. Its users may see it. */
  readonly error?: StoredError | undefined;
  /** The message of the application error that failed the session. Only the operator may see it. */
  readonly cause?: string | undefined;
  /** The public key to which clients encrypt sealed messages for the server. */
  readonly sealingKey?: string | undefined;
  /** One entry for each client of the session. */
  readonly seats: readonly Seat[];
  /** Set if the session waits for several clients before it begins. */
  readonly room?: Room | undefined;
  /**
   * The session's id on the ledger. It is set when a room is complete, or otherwise with the
   * opening event.
   */
  readonly session?: string | undefined;
  /** True once the ledger has the session's first event. */
  readonly isOpened?: boolean | undefined;
  /** True if the ledger shows the session as aborted or timed out. */
  readonly isAborted?: boolean | undefined;
  /** The time of the opening event, or of the latest event from a client. */
  readonly activeAt: number;
  /**
   * True once the server's role has accepted the session's first event, which means that the
   * session gets a receipt.
   */
  readonly wasJoined?: boolean | undefined;
  /**
   * The number of events per party that the roles had when `save` began. Set until a role
   * completes, so that any process completes it from exactly those events, whatever arrives later.
   */
  readonly saved?: Readonly<Record<string, number>> | undefined;
  /**
   * Records the latest log compaction, which removed old stream segments: the version that wrote
   * it, and the number of events removed per party.
   */
  readonly dropped?:
    | { readonly version: number; readonly counts: Readonly<Record<string, number>> }
    | undefined;
  /** True once `save` has returned. The server's other roles may still be running. */
  readonly isSaved?: boolean | undefined;
  /** True once the server will write no more events. */
  readonly isDone: boolean;
  /**
   * Why the session ended, for an end that the ledger may not record. Clients receive it as a
   * refusal.
   */
  readonly ending?: Ending | undefined;
  /** The time at which the session stopped being open. */
  readonly overAt?: number | undefined;
  /** True once the roles' secrets have been erased from the store. */
  readonly isErased?: boolean | undefined;
  /** The time at which the session's last callback returned. */
  readonly reportedAt?: number | undefined;
  readonly lease?: Lease | undefined;
  /**
   * The time at which the server's roles next need to run: 0 for now, or else their next deadline.
   */
  readonly wake?: number | undefined;
  /**
   * While `wake` is 0: the time since which the roles have been runnable. Version 0.3 stored
   * neither this nor `outages`.
   */
  readonly dueSince?: number | undefined;
  /** The periods in which the roles were runnable, but no process ran them. */
  readonly outages?: readonly Outage[] | undefined;
  /**
   * True if the roles had not ended and were working at the last write, so they may have begun a
   * side effect since. Unlike `isWorking`, it ignores work after their end and inbox callbacks.
   */
  readonly isBusy?: boolean | undefined;
  /** True if a `once` action or `save` may have begun on the server. */
  readonly hasActed?: boolean | undefined;
  /** The roles' waits as of the last write. */
  readonly waits?: readonly Wait[] | undefined;
  /** The actions that were running or waiting for a retry at the last write. */
  readonly running?: readonly ActionAttempt[] | undefined;
  /**
   * The conditions for keeping a stream alive. Set at the opening, if the protocol has a stream.
   */
  readonly stream?: StreamTerms | undefined;
  /**
   * True if the lease holder was running the application's code at its last write, or was about to.
   * The next holder uses it to detect a crash.
   */
  readonly isWorking?: boolean | undefined;
  /**
   * The number of consecutive lease holders that stopped while `isWorking`, with no new server
   * event in between.
   */
  readonly crashes?: number | undefined;
  /** Set if the roles cannot run for now, as after a failure to resume them. */
  readonly stall?: Stall | undefined;
  /**
   * The failed steps that wait for `service.retry`. With `stall` the roles cannot run at all,
   * whereas here they can, but their timers are paused.
   */
  readonly failures?: readonly StepFailure[] | undefined;
  /**
   * What a failed step does unless `onFailure` says otherwise. Absent without a store, and in a
   * session that version 0.5 began, which both abort.
   */
  readonly defaultRule?: FailureRule | undefined;
  /** The number of times that `service.retry` has released failed steps. */
  readonly retries?: number | undefined;
  /**
   * True while the session's timers are paused by a failed step. Unlike `failures`, it stays set
   * after a retry until the roles have extended their deadlines.
   */
  readonly isPaused?: true | undefined;
  /** The periods during which failed steps stalled the session. They extend its deadlines. */
  readonly stallPeriods?: readonly StallPeriod[] | undefined;
  /**
   * Set when a blocked session is cancelled. With `undo`, one last attempt is made to undo its
   * steps. With `report`, they are only reported as orphans.
   */
  readonly lastTry?: "undo" | "report" | undefined;
}

/** The arguments of the `service.start` call that created the session. */
export interface Start {
  readonly id: string;
  /** The encoded params, with their defaults applied. */
  readonly params: string;
  /** A hash of the params as they were passed, before defaults. */
  readonly fingerprint: string;
  /** The current user of each role, with reassignments applied. */
  readonly users: readonly Assignee[];
}

/** A user whom `service.start` or `service.reassign` has named for a role. */
export interface Assignee {
  readonly role: string;
  /** True if the role is a family, of which the user is one member. */
  readonly isMember: boolean;
  /** A hash of the user's id. The next field, `user`, is the serialized user. */
  readonly owner: string;
  readonly user: string;
  /** The server party that plays the role for this user. Absent if a client plays it. */
  readonly party?: string | undefined;
  /** The party's public key, unless the party is `"server"`. */
  readonly key?: string | undefined;
}

/**
 * Identifies a single role, or one member of a family, that the server plays for a user. It is
 * unrelated to a client's `Seat`.
 */
export type Seating = Pick<Assignee, "party" | "role">;

/**
 * A record that a role on the server was moved to another user. `owner` and `user` describe the
 * former user.
 */
export interface Reassignment extends Pick<Assignee, "role" | "owner" | "user"> {
  readonly party: string;
  /** The owner hash of the new user. */
  readonly to: string;
  readonly at: number;
  /**
   * The tickets (ids) of the former user's answers that were in the inbox when the role was
   * reassigned.
   */
  readonly tickets: readonly string[];
  /**
   * The number of events per party at the time when the reassigned role had sent the former user's
   * last answers. Later events are the new user's. Absent until then.
   */
  readonly counts?: Readonly<Record<string, number>> | undefined;
}

/** Records that the user of a family member on the server has called `service.leave`. */
export interface Departure {
  readonly party: string;
  readonly why: string;
  readonly at: number;
}

/** The side effects of one step that stay, by their idempotency keys. */
export interface StepEffects {
  readonly role: string;
  readonly step: string;
  readonly keys: readonly string[];
  /** The number of earlier effects whose keys were dropped, or never noted. */
  readonly omitted?: number | undefined;
}

/** The notes on one `once` step that has begun. */
export interface NotedStep extends StepEffects {
  /** The outermost loop around the step, and the last iteration in which the step began. */
  readonly loop?: readonly [name: string, turn: number] | undefined;
  /** The idempotency key of a call that has not answered, and so may or may not have had an effect. */
  readonly unanswered?: string | undefined;
}

/**
 * A report to the operator. `SessionDetails.reports` explains the fields. Only version 0.5 made
 * those with the reason `KeyReused`.
 */
export interface StoredReport {
  readonly reason: "AfterCommit" | "Outage" | "KeyReused";
  readonly at: number;
  readonly effects: readonly StepEffects[];
  readonly notRun: readonly string[];
  readonly unfinished: readonly string[];
  readonly expired: readonly string[];
  /** The pending call of `onError`. */
  readonly notice?: Notice | undefined;
}

export interface StoredOrphan extends KeptOrphan {
  /** The action's idempotency key, or the ticket of an answer that no prompt took. */
  readonly id: string;
  /** For such an answer: the serialized user who gave it. */
  readonly sender?: string | undefined;
  /** The pending call of `onOrphan`. Absent until a process with that handler finds the orphan. */
  readonly notice?: Notice | undefined;
}

/** A session's open prompts, and the answers that its roles have not taken yet. */
export interface Inbox {
  /**
   * The number of changes that lease holders have made to the inbox. It keeps a retried write from
   * applying a change twice.
   */
  readonly serial: number;
  readonly prompts: readonly StoredPrompt[];
  /**
   * The serialized values in the prompts' contexts. They are pooled here, because a family's
   * members share most of them.
   */
  readonly values: readonly string[];
  readonly answers: readonly StoredAnswer[];
  /**
   * The tickets (ids) of the most recent answers, including those that a role has already taken,
   * for detecting repeats.
   */
  readonly tickets: readonly string[];
  /** Every slot (one step of one party's role) that has had a prompt, with its latest iteration. */
  readonly asked: readonly AskedSlot[];
  /** The `tickets` of the answers that were refused as too late. */
  readonly refused?: readonly string[] | undefined;
  /** The ids of the most recent prompts that closed without an answer. */
  readonly missed?: readonly string[] | undefined;
  /**
   * Set if the session completed without a record of its `missed` prompts. A second answer to a
   * step is then refused without a report. It is derived when the manifest is read.
   */
  readonly refusesFurtherAnswers?: true;
}

export interface AskedSlot extends Slot {
  /** The iterations in which the step has taken an answer. Outside a loop there is only 0. */
  readonly taken: TurnSet;
  /**
   * Set once an iteration's number has come again, as in an inner loop or in a call inside a loop.
   * It then names no single prompt.
   */
  readonly turnsRepeat?: true | undefined;
  /** True if the step was `once` at its latest prompt. Version 0.3 did not store this. */
  readonly once?: boolean | undefined;
}

/**
 * One step of one party's role, at which a prompt can open. `step` includes the labels of enclosing
 * calls.
 */
export interface Slot {
  readonly party: string;
  readonly role: string;
  readonly step: string;
  /** The loop iteration. An answer has it only if it is meant for that specific iteration. */
  readonly turn?: number | undefined;
}

/** An open prompt: a step that waits for a person's answer. */
export interface StoredPrompt extends Slot {
  /** The prompt's sort key in lists. It is also the `promptId`, until the prompt is reassigned. */
  readonly id: string;
  /** The number of times that the prompt has been reassigned. */
  readonly moves?: number | undefined;
  /**
   * The idempotency key of the action call behind the prompt, which is the same in every replay.
   */
  readonly call: string;
  /** The index of the prompt's step among the script's steps that have the same label. */
  readonly form: number;
  /** For a choice: the paths into its open branches. Version 0.3 did not store them. */
  readonly routes?: readonly Route[] | undefined;
  /** The first of the routes' dates that no process has seen pass. */
  readonly branchDate?: number | undefined;
  /** True if this step of this party's role has had a prompt before. */
  readonly isRepeated: boolean;
  readonly deadline?: number | undefined;
  /**
   * The date from the protocol (`until`) after which the prompt takes no answer, even if its role
   * cannot run then. By contrast, `deadline` only estimates when a peer stops waiting.
   */
  readonly until?: number | undefined;
  /**
   * In a race: the date of the `wait` that ends a competing block, even if that wait has not begun.
   */
  readonly rivalDate?: number | undefined;
  /** The prompt's context, as pairs of a field name and an index into `Inbox.values`. */
  readonly context: readonly (readonly [string, number])[];
  /** The pending `onPrompt` call. Set until that call has succeeded. */
  readonly notice?: Notice | undefined;
}

/** A path from a choice to the first message of one of its branches. */
export interface Route {
  /**
   * The decisions along the path: the choice's own, then those of nested choices. The last `branch`
   * is the message's label.
   */
  readonly decisions: readonly { readonly choice: string; readonly branch: string }[];
  /** The source of the message's value: a prompt, nothing, or a function. An abort is `empty`. */
  readonly payload: "asked" | "empty" | "computed";
  /** The message's `until` date, after which this path through the choice cannot be chosen. */
  readonly until?: number | undefined;
}

/** An answer in the inbox. `at` is the time at which it arrived. */
export interface StoredAnswer extends Slot, UnusedAnswer {
  /**
   * Identifies the answer: a hash of its user, step and idempotency key. Without a key it is
   * random, and only lets a call find out whether its own write took effect.
   */
  readonly ticket: string;
  /**
   * The `call` of the answered prompt. Absent while the answer is early, meaning that its prompt
   * has not opened.
   */
  readonly call?: string | undefined;
  /**
   * The ticket (id) of the answer to a choice that was submitted together with this answer. This
   * answer is valid only for the prompt that follows that choice.
   */
  readonly follows?: string | undefined;
  /** The serialized value of the answer. */
  readonly value: string;
  /**
   * The schema's output for the value, kept if validating it again later might give another result.
   */
  readonly reading?: string | undefined;
  readonly at: number;
  /**
   * True if the answer arrived while a timer was overdue. If that timer closes its prompt, the
   * answer is kept as an early one for the next prompt.
   */
  readonly mayWait?: boolean | undefined;
  /**
   * Set if the answer was refused although its step may still be open, as for a wrong `promptId`.
   * It waits like an early answer, but no prompt takes it. Its ticket is not in `tickets` yet, so a
   * corrected answer is no repeat.
   */
  readonly isMisdirected?: true | undefined;
  /**
   * The pending call of `undo` or `onOrphan` for this answer. Set once no role can take the answer.
   */
  readonly notice?: Notice | undefined;
}

/**
 * A pending `onPrompt`, `undo`, `onOrphan` or `onError` callback, with its due time and the number of failed
 * attempts.
 */
export interface Notice {
  readonly at: number;
  readonly failures: number;
  /** The cause of the last failed attempt to undo or report an answer. */
  readonly cause?: string | undefined;
}

export interface StoredError
  extends
    Pick<ProtocolError, "code" | "what" | "todo" | "blamed" | "missing">,
    Partial<Pick<ProtocolError, "reason" | "detail">> {
  readonly step?: string | undefined;
  readonly role?: string | undefined;
}

/**
 * Why a session cannot continue for now, and when it is tried again. `step` is set if a failed step
 * waits for `service.retry`.
 */
export interface Stall {
  readonly step?: string | undefined;
  readonly cause: string;
  readonly attempts: number;
  /** The time of the next attempt. Absent while an attempt is running. */
  readonly retryAt?: number | undefined;
  /**
   * The earliest time at which a reconnecting client may trigger another attempt to resume the
   * blocked session. Absent after a crash.
   */
  readonly earliest?: number | undefined;
}

/**
 * The conditions under which a session with a stream (an unbounded loop) survives its clients'
 * absence.
 */
export interface StreamTerms {
  /** The ids of the parties without which the stream cannot continue. */
  readonly required: readonly string[];
  /** How long a client may be offline, in seconds. It is the protocol's longest bounded wait. */
  readonly patience: number;
  /**
   * True if the server runs the stream on a schedule, so that a stored session continues without
   * any client.
   */
  readonly isScheduled?: boolean | undefined;
}

/** One client's place in a session, to which it can reconnect. `id` is its party id. */
export interface Seat {
  readonly id: string;
  /** A hash of the client's resumption token. */
  readonly token: string;
  readonly roles: readonly string[];
  /** The client's public signing key. */
  readonly key: string;
  readonly sealingKey?: string | undefined;
  /** A hash of the user's id. Absent for an anonymous user. */
  readonly owner?: string | undefined;
  /**
   * The `credentialHash` of the latest credential that was authenticated. Version 0.2 did not store
   * it.
   */
  readonly credential?: string | undefined;
  /**
   * While the room fills: the seat of the same user's client with a folder, which this client
   * without a folder has only borrowed.
   */
  readonly displaced?: Omit<Seat, "displaced"> | undefined;
  /**
   * The tokens of the latest clients with a folder that held this seat before, so that they can be
   * told that it was taken over.
   */
  readonly formerTokens?: readonly string[] | undefined;
  /** The serialized user, if the server has a store. */
  readonly user?: string | undefined;
  /**
   * True if the client stores its session on its own side (in its `folder` option), and so can
   * resume after a restart.
   */
  readonly isDurable: boolean;
  /**
   * The steps for which the client passes an `undo`, as stated in its greeting. Absent in a seat
   * that version 0.3 stored, so any of that client's steps may have one.
   */
  readonly passedUndos?: readonly string[] | undefined;
  /** True if `mayPlay` gave the client its roles, and so is asked again when the client returns. */
  readonly needsMayPlay?: boolean | undefined;
  /** True if this client passed the room's params. */
  readonly hasParams?: boolean | undefined;
  /**
   * The time from which the client counts as offline. While a room fills or a stream runs, a live
   * connection keeps pushing it into the future, in case its process dies.
   */
  readonly awayAt?: number | undefined;
  /** True once the client's roles have ended. */
  readonly isDone?: boolean | undefined;
  /** The time at which the client's last role aborted, if all of them have. */
  readonly abortedAt?: number | undefined;
  /** Why the client left its room, or was expelled. */
  readonly ending?: Ending | undefined;
  /** The wait that the client has reported. */
  readonly wait?: Wait | undefined;
}

/**
 * The settings of a named session that waits for several clients, until `deadline`, before it
 * begins.
 */
export interface Room {
  readonly name: string;
  /** The minimum and maximum number of clients for each role that the server does not play. */
  readonly sizes: readonly RoleSize[];
  readonly deadline: number;
  readonly params?: string | undefined;
  /** The session's maximum duration in seconds, if every wait reaches its deadline. */
  readonly duration?: number | undefined;
  /**
   * How long the clients can be silent and still be waiting. Set once only they have steps left.
   * Version 0.4 did not store it.
   */
  readonly silence?: Silence | undefined;
}

export interface RoleSize {
  readonly role: string;
  readonly min: number;
  readonly max: number;
}

/** The right of one process to run the session's roles, which expires at `until`. */
interface Lease {
  /** The fencing token, which is new each time that a process loads the session. */
  readonly holder: string;
  readonly until: number;
  /**
   * A random id that the store gets each time it is opened, as it was when the lease was taken. In
   * a store that only one process can use, a lease with an earlier id is void.
   */
  readonly opening: string;
}

/** A step at which a role is waiting for other parties' messages or for a deadline. */
export interface Wait {
  readonly step: string;
  /** The ids of the awaited parties. */
  readonly from: readonly string[];
  /** The wait's deadline, or `NEVER` if it has none. */
  readonly deadline: number;
}

/** The latest time that a `Date` can hold, in seconds. Unlike `Infinity`, it survives JSON. */
export const NEVER = 8.64e12;

export type Change = (manifest: Manifest) => Manifest;

/**
 * How long other processes wait for the lease holder to react. The holder has the roles in memory,
 * while they would have to replay them.
 */
export const HOLDER_SECONDS = 2;

/** Returns true while a room is still waiting for its clients. */
export function isGathering({ room, session, ending }: Manifest): boolean {
  return room !== undefined && session === undefined && ending === undefined;
}

/**
 * Returns true while the session is open: it counts against limits, is listed as open, and occupies
 * its room. It closes when the server's roles stop, except that a room stays open while it has not
 * aborted and a client is unfinished.
 */
export function isOpen(manifest: Manifest): boolean {
  const { room, seats, isDone, isAborted, ending, overAt } = manifest;
  if ((overAt ?? ending) !== undefined) return false;
  if (!isDone || isGathering(manifest)) return true;
  return room !== undefined && isAborted !== true && !seats.every(hasFinished);
}

/**
 * Returns true if the application drives the session, by starting it or by answering its prompts.
 */
export function isWorkflow({ start, inbox }: Manifest): boolean {
  return (start ?? inbox) !== undefined;
}

/**
 * Lists the server's parties: `"server"`, and the family members that it plays, each with its own
 * `key`.
 */
export function ownParties({
  serverRoles,
  start,
}: Manifest): readonly { id: string; roles: readonly string[]; key?: string }[] {
  const members = (start?.users ?? []).flatMap(({ party: id, role, key }) =>
    id === undefined || key === undefined ? [] : { id, roles: [role], key },
  );
  return [{ id: SERVER, roles: serverRoles }, ...members];
}

export function isOwnParty(manifest: Manifest, party: string): boolean {
  return ownParties(manifest).some(({ id }) => id === party);
}

/**
 * Returns the time since which the roles have been runnable, for a session that is due. A nonzero
 * `wake` is one second after their first timer, hence the subtraction.
 */
export function dueSince(manifest: Manifest, now: number): number {
  const { wake = Infinity, dueSince: since = manifest.activeAt } = manifest;
  return Math.min(wake === 0 ? since : wake - 1, now);
}

/** Marks the server's roles in the session as needing to run now. */
export function withRolesDue(manifest: Manifest, now: number): Manifest {
  return { ...manifest, wake: 0, dueSince: dueSince(manifest, now) };
}

/** Returns true if one of the roles' deadlines has passed since they last ran. */
export function isOverdue({ waits = [], isPaused }: Manifest, now: number): boolean {
  return isPaused !== true && waits.some(({ deadline }) => deadline < now);
}

/** Returns the current user of a server party's role, if one has been named. */
export function assigneeAt({ start }: Manifest, { party, role }: Seating): Assignee | undefined {
  return start?.users.find((user) => user.party === party && user.role === role);
}

/** Returns true if the user of this server party has called `service.leave`. */
export function hasLeft({ departures = [] }: Manifest, party: string): boolean {
  return departures.some((each) => each.party === party);
}

/** Returns true if a client's roles have ended, or it has left or been expelled. */
export function hasFinished({ isDone, ending }: Seat): boolean {
  return isDone === true || ending !== undefined;
}

/**
 * Returns the user (as a hash of its id) against whose session limit a client's seat counts. A seat
 * stops counting after an abort, or in a room once its client has finished or left.
 */
export function countedOwner({ room, isAborted }: Manifest, seat: Seat): string | undefined {
  const isExempt = isAborted === true || (room !== undefined && hasFinished(seat));
  return isExempt ? undefined : seat.owner;
}

/**
 * Lists the tokens by which clients can find the session, each with the owner that it counts
 * against.
 */
export function tokensOf(
  manifest: Manifest,
): readonly { token: string; owner: string | undefined }[] {
  return manifest.seats.flatMap((seat) => [
    { token: seat.token, owner: countedOwner(manifest, seat) },
    ...(seat.formerTokens ?? []).map((token) => ({ token, owner: undefined })),
  ]);
}

export function isAway({ awayAt = Infinity }: Seat, now: number): boolean {
  return awayAt <= now;
}

export function withSeat(id: string, fields: Partial<Seat>): Change {
  return (manifest) => ({
    ...manifest,
    seats: manifest.seats.map((seat) => (seat.id === id ? { ...seat, ...fields } : seat)),
  });
}

/** Sets the session's ending, unless it already has one. */
export function withEnding(ending: Ending): Change {
  return (manifest) => (manifest.ending === undefined ? { ...manifest, ending } : manifest);
}
