/** The plain data that a process reports about its copy of a session. The transition reads nothing else. */
import type { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { StepFailure } from "../../../runtime/session/journal/stalls.ts";
import type { Activity } from "../../../runtime/session/observe/activity.ts";
import type { Attempt } from "../../../runtime/task.ts";
import type { Outage } from "../../../runtime/wait/outages.ts";
import type { StallPeriod } from "../../../runtime/wait/stall-periods.ts";
import type { Ending, Manifest, Wait } from "./manifest.ts";

export interface Report {
  /** Absent while this process does not run the roles. */
  readonly roles: RolesReport | undefined;
  /** `closing` during a shutdown, and `leaving` until the last write is stored. */
  readonly residency: "resident" | "closing" | "leaving";
  /** The manifest without the changes that are still to be written. */
  readonly stored: Manifest;
  /** `dirty` with changes to write, and `busy` during a read or a write. */
  readonly replica: "clean" | "dirty" | "busy";
  /** When this copy's lease lapses. Absent until its claim is stored or assumed. */
  readonly leaseEnd: number | undefined;
  readonly clients: ClientsReport;
  /** Whether a call of the service or a client's greeting is using the session. */
  readonly isInUse: boolean;
  /** Whether `onPrompt` or the report of an unused answer is running. */
  readonly isNotifying: boolean;
}

export interface ClientsReport {
  readonly isConnected: boolean;
  /** `polling` while only the sockets' buffers are left to read. */
  readonly backlog: "read" | "polling" | "unread";
  /** When a client last sent a message. */
  readonly heardAt: number;
  /** When the next silent connection is closed. */
  readonly silenceTime: number;
}

export type RolesReport = PlayingRoles | FailedRoles | FinishedRoles;

interface Effects {
  /** Whether stopping now would cut off a side effect or a callback. */
  readonly isActing: boolean;
  /** Whether a `once` action or `save` has begun. */
  readonly hasActed: boolean;
}

export interface PlayingRoles extends Effects {
  /** `saving` while a stored session's `save` keeps a cancellation waiting. */
  readonly stage: "playing" | "saving" | "cancelled";
  /** `held` also while the manifest or the log has input that the roles have yet to take. */
  readonly activity: Activity;
  readonly waits: readonly Wait[];
  readonly running: readonly Attempt[];
  readonly outages: readonly Outage[];
  /** Whether `inputs` or `actions` has returned a promise, and so may load data that changes between calls. */
  readonly hasAsyncOption?: boolean;
  /** Why the replay cannot continue, if one of the application's functions hangs. */
  readonly hang: string | undefined;
  /** The stalled steps, and the count of retries that the roles have seen. Absent until they have replayed and paused. */
  readonly stalls?:
    | {
        readonly failures: readonly StepFailure[];
        readonly retries: number;
        readonly isStalled: boolean;
      }
    | undefined;
  readonly stallPeriods?: readonly StallPeriod[];
  /** The lead has completed, and only members of a family still run. */
  readonly hasLeadCompleted: boolean;
}

/** The roles could not be resumed. */
export interface FailedRoles extends Effects {
  readonly stage: "failed";
  readonly cause: string;
  /** The manifest at the beginning of the attempt. */
  readonly before: Manifest;
}

export interface FinishedRoles extends Effects {
  /** `concluding` while the receipt and the last callbacks are under way. */
  readonly stage: "finished" | "concluding" | "concluded";
  /** Absent once the manifest records it. */
  readonly end: RolesEnd | undefined;
  /** Set while a journal has steps that are neither undone nor reported. `cause` is that of a failed attempt. */
  readonly debt: { readonly since: number; readonly cause: string | undefined } | undefined;
}

export interface RolesEnd {
  /** How the ledger shows the server's roles to have ended. */
  readonly recorded: "completed" | ProtocolError | undefined;
  /** An end of which the ledger may have no record. */
  readonly ending: Ending | undefined;
  readonly isAborted: boolean;
  /** In a room: whether no client has a step left. */
  readonly areStepsOver: boolean;
  /** Whether an earlier run began `save`, and was cut off. */
  readonly mayHaveSaved: boolean;
}
