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

/** @tier advanced */
export interface SessionInspection {
  readonly session: string;
  /** Whether this is the account's own session, and not a protocol's. */
  readonly isAccount: boolean;
  /** Absent if the session has no opening record. */
  readonly status?: SessionStatus;
  readonly events: readonly EventInspection[];
  readonly heads: readonly string[];
  readonly equivocations: readonly Equivocation[];
  readonly forks: readonly Fork[];
}

/** @tier advanced */
export interface EventInspection {
  readonly hash: string;
  readonly author: string;
  readonly step: string;
  readonly iteration: number;
  readonly type: string;
  readonly nonce: number;
  readonly epoch: number;
}

/** @tier advanced */
export interface LedgerInspection {
  readonly account: string;
  readonly device: string;
  readonly devices: readonly string[];
  /** The number of times that the device has opened this ledger. */
  readonly incarnation: number;
  readonly epoch: number;
  /** Hash of the account's state: equal on two devices that hold the same events. */
  readonly stateHash: string;
  readonly events: number;
  /** Events that were recovered from documents, because their log file is damaged. */
  readonly recovered: number;
  /** The number of events that have disappeared since the ledger was last closed or flushed. */
  readonly lost: number;
  readonly sessions: readonly SessionInspection[];
  readonly quarantine: readonly Quarantined[];
  /**
   * Sessions that a snapshot has closed, but that cannot be compacted because their events in this
   * folder do not match it.
   */
  readonly unclosed: readonly UnclosedSession[];
  readonly problems: readonly FileProblem[];
}
