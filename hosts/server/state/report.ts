/**
 * The input of the state machine's `transition`: plain data in which a process describes its
 * in-memory copy of a session, that is, its running roles, its unwritten changes and its
 * connections.
 */
import type { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { StepFailure } from "../../../runtime/session/journal/stalls.ts";
import type { Activity } from "../../../runtime/session/observe/activity.ts";
import type { ActionAttempt } from "../../../runtime/task.ts";
import type { Outage } from "../../../runtime/wait/outages.ts";
import type { StallPeriod } from "../../../runtime/wait/stall-periods.ts";
import type { Ending, Manifest, Wait } from "./manifest.ts";

export interface Report {
  /**
   * The state of the session's roles on the server. Absent while this process does not run them.
   */
  readonly roles: RolesReport | undefined;
  /**
   * `resident` normally, `closing` during a shutdown, and `leaving` while the last write before
   * unloading the session is under way.
   */
  readonly residency: "resident" | "closing" | "leaving";
  /** The session's manifest as stored, without the unwritten changes. */
  readonly stored: Manifest;
  /**
   * The replica's state: `dirty` if it has changes to write, and `busy` during a read or a write.
   */
  readonly replica: "clean" | "dirty" | "busy";
  /**
   * The time at which this copy's lease expires. Absent until it has stored its claim to the lease,
   * or runs the roles on the assumption that this write will succeed.
   */
  readonly leaseEnd: number | undefined;
  readonly clients: ClientsReport;
  /** True while a service call or a client's greeting is using the session. */
  readonly isInUse: boolean;
  /** True while `onPrompt` or the report of an unused answer is running. */
  readonly isNotifying: boolean;
}

export interface ClientsReport {
  readonly isConnected: boolean;
  /**
   * The state of the clients' incoming messages: `read` if none is in flight, `unread` if a client
   * may have more events, and `polling` during a last, brief check of the sockets.
   */
  readonly backlog: "read" | "polling" | "unread";
  /** The time of the latest message from a client. */
  readonly heardAt: number;
  /** The time at which the next silent connection is closed. */
  readonly silenceTime: number;
}

export type RolesReport = PlayingRoles | FailedRoles | FinishedRoles;

interface SideEffectStatus {
  /** True if stopping now would interrupt a side effect or a callback. */
  readonly isActing: boolean;
  /** True if a `once` action or `save` has begun. */
  readonly hasActed: boolean;
}

/** The status of a session's running roles, as input to its state machine. */
export interface PlayingRoles extends SideEffectStatus {
  /**
   * The stage of running roles. It is `saving` while a stored session's `save` is pending, during
   * which they cannot be cancelled, and `cancelled` while they wind down after a cancellation.
   */
  readonly stage: "playing" | "saving" | "cancelled";
  /**
   * The activity of the busiest role. From busiest to idlest, a role is about to take a step
   * (`advancing`), awaits a promise (`working`), runs an action (`acting`), waits for this process
   * (`held`), or waits for a message, a time or a person (`idle`). It is `held` instead of `idle`
   * while the manifest or the log has input that the roles have yet to take.
   */
  readonly activity: Activity;
  readonly waits: readonly Wait[];
  readonly running: readonly ActionAttempt[];
  /** The periods in which the roles could have run but did not, which extend their deadlines. */
  readonly outages: readonly Outage[];
  /**
   * True if the `inputs` or `actions` option returned a promise, and so may load data that changes
   * between calls.
   */
  readonly hasAsyncOption?: boolean;
  /** Why the replay cannot continue, if one of the application's functions hangs. */
  readonly hang: string | undefined;
  /**
   * The steps that have failed and wait for `service.retry` (`failures`), the number of such calls
   * that the roles have seen (`retries`), and whether their timers are paused (`isStalled`). Absent
   * while the roles are replaying or sending.
   */
  readonly stalls?:
    | {
        readonly failures: readonly StepFailure[];
        readonly retries: number;
        readonly isStalled: boolean;
      }
    | undefined;
  /** The periods during which failed steps stalled the session. They extend its deadlines. */
  readonly stallPeriods?: readonly StallPeriod[];
  /**
   * True if the party `"server"` has completed its roles, even if family members that the server
   * plays are still running.
   */
  readonly hasLeadCompleted: boolean;
}

/** The report of roles that could not be resumed. */
export interface FailedRoles extends SideEffectStatus {
  readonly stage: "failed";
  readonly cause: string;
  /** The session's stored state before the failed attempt to resume the roles. */
  readonly before: Manifest;
}

/** The report of roles that have ended. */
export interface FinishedRoles extends SideEffectStatus {
  /**
   * The stage of finished roles. It is `concluding` while the receipt and the last callbacks are in
   * progress.
   */
  readonly stage: "finished" | "concluding" | "concluded";
  /** How the roles ended. Absent once the manifest records it. */
  readonly end: RolesEnd | undefined;
  /**
   * Set while a journal has side effects that are neither undone nor reported. `cause` describes
   * the last failed attempt.
   */
  readonly unsettledEffects:
    | { readonly since: number; readonly cause: string | undefined }
    | undefined;
}

export interface RolesEnd {
  /** How the server's roles ended, according to the ledger. */
  readonly recorded: "completed" | ProtocolError | undefined;
  /** The reason for an end that the ledger may not record. */
  readonly ending: Ending | undefined;
  readonly isAborted: boolean;
  /** In a room: true if no client has a step left. */
  readonly areStepsOver: boolean;
  /** True if an earlier run began `save` and was interrupted. */
  readonly mayHaveSaved: boolean;
}
