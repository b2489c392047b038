/** The description of a ledger folder that `inspectLedger` returns. */
import type { SessionStatus } from "../../account/sessions.ts";
import type { UnclosedSession } from "../closing.ts";
import type { Quarantined } from "../quarantine.ts";
import type { Fork } from "../session-index.ts";
import type { FileProblem } from "./contents.ts";

/** Two different events of one author for the same step and iteration. @tier advanced */
export interface Equivocation {
  readonly author: string;
  readonly step: string;
  readonly iteration: number;
  readonly hashes: readonly string[];
}

export interface SessionInspection {
  readonly session: string;
  /** Whether this is the account's own session, and not a protocol's. */
  readonly isAccount: boolean;
  /** Absent if the session has no opening record. */
  readonly status?: SessionStatus;
  readonly events: readonly EventInspection[];
  /** Hashes of the session's latest events, which no other event names as a parent. */
  readonly heads: readonly string[];
  readonly equivocations: readonly Equivocation[];
  /** The cases in which one author signed several events with the same sequence number. */
  readonly forks: readonly Fork[];
}

/** @tier advanced */
export interface EventInspection {
  readonly hash: string;
  readonly author: string;
  readonly step: string;
  readonly iteration: number;
  readonly type: string;
  /** The author's sequence number in this session, from 0. */
  readonly nonce: number;
  /** The author's time, in epochs, when it wrote the event. */
  readonly epoch: number;
}

/** @tier advanced */
export interface LedgerInspection {
  readonly account: string;
  /** Id of the device that owns the folder. */
  readonly device: string;
  /** Ids of the account's current devices. */
  readonly devices: readonly string[];
  /** The number of times that the device has opened this ledger. */
  readonly incarnation: number;
  readonly epoch: number;
  /** Hash of the account's state: equal on two devices that hold the same events. */
  readonly stateHash: string;
  /** The number of events in the folder, not counting expired ones. */
  readonly events: number;
  /**
   * The number of events that the log files had lost, and that were restored from the folder's
   * Automerge copies.
   */
  readonly recovered: number;
  /** The number of events that have disappeared since the ledger was last closed or flushed. */
  readonly lost: number;
  readonly sessions: readonly SessionInspection[];
  /** The inputs that the ledger rejected, with the reasons. */
  readonly quarantine: readonly Quarantined[];
  /**
   * Sessions that a snapshot has closed, but that cannot be compacted because their events in this
   * folder do not match it.
   */
  readonly unclosed: readonly UnclosedSession[];
  /** The faults found in the folder's files. */
  readonly problems: readonly FileProblem[];
}
