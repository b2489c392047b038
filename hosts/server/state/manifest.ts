/** The state of a served session beside its events. It changes only through pure functions, which a store can apply again after a conflict. */
import type { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { StepCount } from "../../../runtime/session/history/step-counts.ts";
import type { UnusedAnswer } from "../../../runtime/session/undo/unused-answer.ts";
import type { StepFailure } from "../../../runtime/session/journal/stalls.ts";
import type { Attempt } from "../../../runtime/task.ts";
import type { Outage } from "../../../runtime/wait/outages.ts";
import type { StallPeriod } from "../../../runtime/wait/stall-periods.ts";
import { SERVER } from "../../wire/roles.ts";
import type { Ending } from "./refusals.ts";
import type { TurnSet } from "./turn-set.ts";

export type { Ending };

/** Times are in seconds. Keys are in hex. */
export interface Manifest {
  readonly digest: string;
  readonly since: number;
  /** As `orderClock`, at the beginning. Version 0.2 stored none. */
  readonly order?: number | undefined;
  /** Those of the party `"server"`. */
  readonly serverRoles: readonly string[];
  readonly start?: Start | undefined;
  readonly inbox?: Inbox | undefined;
  /** The oldest first. */
  readonly reassignments?: readonly Reassignment[] | undefined;
  readonly departures?: readonly Departure[] | undefined;
  /** Which messages the server's roles have counted. Absent if an earlier release wrote the manifest. */
  readonly stepCounts?: readonly StepCount[] | undefined;
  /** A snapshot of what the server's roles have returned, if it is kept. */
  readonly result?: string | undefined;
  readonly isCompleted?: boolean | undefined;
  readonly error?: StoredError | undefined;
  /** The message of the application's error behind the failure. Only the operator may read it. */
  readonly cause?: string | undefined;
  readonly sealingKey?: string | undefined;
  readonly seats: readonly Seat[];
  readonly room?: Room | undefined;
  /** The id on the ledger. In a room it is known once the room is complete, and otherwise with the opening event. */
  readonly session?: string | undefined;
  readonly isOpened?: boolean | undefined;
  readonly isAborted?: boolean | undefined;
  /** The time of the opening, or of the last event from a client. */
  readonly activeAt: number;
  /** The server's role has accepted the opening, so the session gets a receipt. */
  readonly wasJoined?: boolean | undefined;
  /**
   * Set from the beginning of `save` until a role completes: how many events of each party the role had. It completes, whatever
   * arrives later, and in whichever process.
   */
  readonly saved?: Readonly<Record<string, number>> | undefined;
  /** The version whose write last replaced the log, without old segments of streams, and how many events of each party are gone. */
  readonly dropped?:
    | { readonly version: number; readonly counts: Readonly<Record<string, number>> }
    | undefined;
  /** `save` has returned. The server's other roles may still run. */
  readonly isSaved?: boolean | undefined;
  /** The server will write no more events. */
  readonly isDone: boolean;
  /** An end of which the ledger may have no record. Clients get it as a refusal. */
  readonly ending?: Ending | undefined;
  /** When the session stopped being open. */
  readonly overAt?: number | undefined;
  /** The role's secrets are gone from the store. */
  readonly isErased?: boolean | undefined;
  /** When the last callback had returned. */
  readonly reportedAt?: number | undefined;
  readonly lease?: Lease | undefined;
  /** When the server's role needs a process: 0 for now, or its next deadline. */
  readonly wake?: number | undefined;
  /** While `wake` is 0: from when the roles could have acted. Version 0.3 stored neither this nor `outages`. */
  readonly dueSince?: number | undefined;
  /** The periods in which the roles could have acted, but were not run. */
  readonly outages?: readonly Outage[] | undefined;
  /** The role was working at its last write, so it may have begun a side effect since. */
  readonly isBusy?: boolean | undefined;
  readonly hasActed?: boolean | undefined;
  readonly waits?: readonly Wait[] | undefined;
  readonly running?: readonly Attempt[] | undefined;
  /** Set at the opening, if the protocol has a stream. */
  readonly stream?: StreamTerms | undefined;
  /** The lease's holder was running the application's code at its last write, or was about to. */
  readonly isWorking?: boolean | undefined;
  /** How many holders in a row have stopped at such a time, without a new event of the server. */
  readonly crashes?: number | undefined;
  readonly stall?: Stall | undefined;
  /** The steps that wait for `service.retry`. Unlike with `stall`, the roles can run, but they need no timer. */
  readonly failures?: readonly StepFailure[] | undefined;
  /** How often `service.retry` has released such steps. */
  readonly retries?: number | undefined;
  /** The session's time stands still. Unlike `failures`, this outlasts a retry until the roles have moved their deadlines. */
  readonly isPaused?: true | undefined;
  /** As `Stalls.periods`. */
  readonly stallPeriods?: readonly StallPeriod[] | undefined;
  /** A stalled session was cancelled. Its steps are undone if its actions can be had now, or they are only reported. */
  readonly lastTry?: "undo" | "report" | undefined;
}

/** What `service.start` was given. */
export interface Start {
  readonly id: string;
  /** Encoded, with their defaults. */
  readonly params: string;
  /** A hash of the params as they were passed. */
  readonly fingerprint: string;
  /** With the reassignments applied. */
  readonly users: readonly Assignee[];
}

export interface Assignee {
  readonly role: string;
  /** The role is a family. */
  readonly isMember: boolean;
  /** These two are as in `Seat`. */
  readonly owner: string;
  readonly user: string;
  /** The server's party that plays for this user. Absent if a client does. */
  readonly party?: string | undefined;
  /** Of a party other than `"server"`. */
  readonly key?: string | undefined;
}

/** A role, or one member of a family. */
export type Seating = Pick<Assignee, "party" | "role">;

/** The end of a user's tenure of one role on the server. `owner` and `user` are that former user's. */
export interface Reassignment extends Pick<Assignee, "role" | "owner" | "user"> {
  readonly party: string;
  /** The owner of the next user. */
  readonly to: string;
  readonly at: number;
  /** Of the role's answers that were in the inbox then. */
  readonly tickets: readonly string[];
  /** How many events each party had once the role had sent those answers. Absent until then. */
  readonly counts?: Readonly<Record<string, number>> | undefined;
}

/** A member on the server whose user has called `service.leave`. */
export interface Departure {
  readonly party: string;
  readonly why: string;
  readonly at: number;
}

export interface Inbox {
  /** How many changes the holders of the lease have made. */
  readonly serial: number;
  readonly prompts: readonly StoredPrompt[];
  /** The snapshots in the prompts' contexts. The members of a family share most of theirs. */
  readonly values: readonly string[];
  readonly answers: readonly StoredAnswer[];
  /** Of the latest answers, also of those that are taken. */
  readonly tickets: readonly string[];
  /** Where there has been a prompt, with the latest turn. */
  readonly asked: readonly AskedSlot[];
  /** The `tickets` whose calls were refused as too late. */
  readonly refused?: readonly string[] | undefined;
  /** The ids of the latest prompts that have closed without an answer. */
  readonly missed?: readonly string[] | undefined;
}

export interface AskedSlot extends Slot {
  /** The iterations in which the step has taken an answer. Outside a loop there is only 0. */
  readonly taken: TurnSet;
  /** Whether the step was `once` at its latest prompt. Version 0.3 did not store this. */
  readonly once?: boolean | undefined;
}

export interface Slot {
  readonly party: string;
  readonly role: string;
  readonly step: string;
  /** The iteration of its loop. An answer has one if it is meant for no other. */
  readonly turn?: number | undefined;
}

export interface StoredPrompt extends Slot {
  /** Its place in the lists, and its `promptId` until it moves. */
  readonly id: string;
  /** How often it has been reassigned. */
  readonly moves?: number | undefined;
  /** Its idempotency key, which is the same in every replay. */
  readonly call: string;
  /** Which of the steps with this label it is. */
  readonly form: number;
  /** Of a choice: the ways into its open branches. Version 0.3 did not store them. */
  readonly routes?: readonly Route[] | undefined;
  readonly isRepeated: boolean;
  readonly deadline?: number | undefined;
  /** The date after which it takes no answer, whether or not its role can run. */
  readonly until?: number | undefined;
  /** The date of the `wait` that ends another block of its race, also before that has begun. */
  readonly rivalDate?: number | undefined;
  /** Each field's name, and its position in `values`. */
  readonly context: readonly (readonly [string, number])[];
  /** Set until `onPrompt` has returned. */
  readonly notice?: Notice | undefined;
}

/** From a choice to the first message of a branch. */
export interface Route {
  /** The choice's own, and those of the choices with which the branch begins. The last `branch` labels the message. */
  readonly decisions: readonly { readonly choice: string; readonly branch: string }[];
  /** Whether the message has a prompt, has no value, or gets it from a function. An abort is `empty`. */
  readonly payload: "asked" | "empty" | "computed";
  /** The message's date, at which the route closes. */
  readonly until?: number | undefined;
}

export interface StoredAnswer extends Slot, UnusedAnswer {
  /** A hash of its user, step and key. Without a key it is random, and tells a call whether its own write took effect. */
  readonly ticket: string;
  /** The `call` of the prompt that it answers. Absent while the answer is early. */
  readonly call?: string | undefined;
  /** The ticket of a choice's answer that came in the same call. This answer is only for the prompt that follows that one. */
  readonly follows?: string | undefined;
  /** A snapshot. */
  readonly value: string;
  /** The schema's reading of the value, if it may judge differently after a wake. */
  readonly reading?: string | undefined;
  readonly at: number;
  /** The answer came while a timer was overdue. If that timer closes its prompt, the answer is early for the next one. */
  readonly mayWait?: boolean | undefined;
  /** Set once no role can take it, until it is undone or reported. */
  readonly notice?: Notice | undefined;
}

/** A callback that is due. */
export interface Notice {
  readonly at: number;
  readonly failures: number;
  /** Of the last failure to settle an answer. */
  readonly cause?: string | undefined;
}

export interface StoredError
  extends
    Pick<ProtocolError, "code" | "what" | "todo" | "blamed" | "missing">,
    Partial<Pick<ProtocolError, "reason" | "detail">> {
  readonly step?: string | undefined;
  readonly role?: string | undefined;
}

export interface Stall {
  readonly step?: string | undefined;
  readonly cause: string;
  readonly attempts: number;
  /** Absent while an attempt runs. */
  readonly retryAt?: number | undefined;
  /** From when a client that returns may cause an attempt. Absent after a crash. */
  readonly earliest?: number | undefined;
}

export interface StreamTerms {
  /** Ids of the parties without which a stream cannot continue. */
  readonly required: readonly string[];
  /** The protocol's longest bounded wait, for which a client may be away. */
  readonly patience: number;
  /** The server runs it on a schedule, so a store keeps it going without any client. */
  readonly isScheduled?: boolean | undefined;
}

export interface Seat {
  readonly id: string;
  /** A hash of the resumption token. */
  readonly token: string;
  readonly roles: readonly string[];
  readonly key: string;
  readonly sealingKey?: string | undefined;
  /** A hash of the user, unless that is anonymous. */
  readonly owner?: string | undefined;
  /** As `credentialHash`, of the latest credential that was authenticated. Version 0.2 stored none. */
  readonly credential?: string | undefined;
  /** While the room fills: its user's seat with a folder, which this client without one has only borrowed. */
  readonly displaced?: Omit<Seat, "displaced"> | undefined;
  /** The tokens of the latest clients with a folder that had this seat before. They are told who has it. */
  readonly formerTokens?: readonly string[] | undefined;
  /** A snapshot of the user, if the server has a store. */
  readonly user?: string | undefined;
  /** The client has a folder. */
  readonly isDurable: boolean;
  /** As in the client's greeting. */
  readonly passedUndos?: readonly string[] | undefined;
  /** The client passed the room's params. */
  readonly hasParams?: boolean | undefined;
  /** From when it counts as offline. While a room fills or a stream runs, a connection keeps this ahead, in case its process dies. */
  readonly awayAt?: number | undefined;
  readonly isDone?: boolean | undefined;
  /** When the last of its roles aborted, if all have. */
  readonly abortedAt?: number | undefined;
  /** The client has left its room, or was expelled. */
  readonly ending?: Ending | undefined;
  /** What the client says that it waits for. */
  readonly wait?: Wait | undefined;
}

export interface Room {
  readonly name: string;
  /** The least and the most clients of each role that the server does not play. */
  readonly sizes: readonly RoleSize[];
  readonly deadline: number;
  readonly params?: string | undefined;
  /** How long its session lasts if every wait reaches its deadline. */
  readonly duration?: number | undefined;
}

export interface RoleSize {
  readonly role: string;
  readonly min: number;
  readonly max: number;
}

interface Lease {
  /** The fencing token: new each time that a process loads the session. */
  readonly holder: string;
  readonly until: number;
  /** As `SessionTables.opening`. */
  readonly opening: string;
}

export interface Wait {
  readonly step: string;
  /** Ids of parties. */
  readonly from: readonly string[];
  /** `NEVER` if it has none. */
  readonly deadline: number;
}

/** The latest time that a `Date` can hold. Unlike `Infinity`, it survives JSON. */
export const NEVER = 8.64e12;

export type Change = (manifest: Manifest) => Manifest;

/** The manifest start of a process that has the role in memory, over one that would have to replay it. */
export const HOLDER_SECONDS = 2;

export function isGathering({ room, session, ending }: Manifest): boolean {
  return room !== undefined && session === undefined && ending === undefined;
}

/** An open session is counted and listed, and occupies its room. */
export function isOpen(manifest: Manifest): boolean {
  const { room, seats, isDone, isAborted, ending, overAt } = manifest;
  if ((overAt ?? ending) !== undefined) return false;
  if (!isDone || isGathering(manifest)) return true;
  return room !== undefined && isAborted !== true && !seats.every(hasFinished);
}

/** Whether the application drives the session: it has started it, or answers its prompts. */
export function isWorkflow({ start, inbox }: Manifest): boolean {
  return (start ?? inbox) !== undefined;
}

/** The party `"server"`, and the members of families for which the server signs with another `key`. */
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

/** From when the roles could have acted, if they must now. `wake` is the second after that of their first timer. */
export function dueSince(manifest: Manifest, now: number): number {
  const { wake = Infinity, dueSince: since = manifest.activeAt } = manifest;
  return Math.min(wake === 0 ? since : wake - 1, now);
}

/** Marks the roles as needing a process now. */
export function madeDue(manifest: Manifest, now: number): Manifest {
  return { ...manifest, wake: 0, dueSince: dueSince(manifest, now) };
}

/** Whether a timer of the roles has ended since they last ran. */
export function isOverdue({ waits = [], isPaused }: Manifest, now: number): boolean {
  return isPaused !== true && waits.some(({ deadline }) => deadline < now);
}

export function assigneeAt({ start }: Manifest, { party, role }: Seating): Assignee | undefined {
  return start?.users.find((user) => user.party === party && user.role === role);
}

export function hasLeft({ departures = [] }: Manifest, party: string): boolean {
  return departures.some((each) => each.party === party);
}

export function hasFinished({ isDone, ending }: Seat): boolean {
  return isDone === true || ending !== undefined;
}

/** The user against whose limit an open session's seat counts. A room goes on without those who have finished or left. */
export function countedOwner({ room, isAborted }: Manifest, seat: Seat): string | undefined {
  const isOver = isAborted === true || (room !== undefined && hasFinished(seat));
  return isOver ? undefined : seat.owner;
}

/** The tokens by which clients find the session, each with the user that it counts against. */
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

/** The first ending counts. */
export function withEnding(ending: Ending): Change {
  return (manifest) => (manifest.ending === undefined ? { ...manifest, ending } : manifest);
}
