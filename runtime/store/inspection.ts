/** The description of a ledger folder that `inspectLedger` returns. */
import type { SessionStatus } from "../account/sessions.ts";
import type { UnclosedSession } from "../ledger/closing.ts";
import type { Quarantined } from "../ledger/quarantine.ts";
import type { Fork } from "../ledger/session-index.ts";
import type { FileProblem } from "./contents.ts";

/** Two events that fill one place with different content. */
export interface Equivocation {
  readonly author: string;
  readonly step: string;
  readonly iteration: number;
  readonly hashes: readonly string[];
}

export interface SessionInspection {
  readonly session: string;
  /** The account's own session, or one of a protocol. */
  readonly isAccount: boolean;
  /** Where it stands by its records; nothing where none says what it is. */
  readonly status?: SessionStatus;
  readonly events: readonly EventInspection[];
  readonly heads: readonly string[];
  readonly equivocations: readonly Equivocation[];
  readonly forks: readonly Fork[];
}

export interface EventInspection {
  readonly hash: string;
  readonly author: string;
  readonly step: string;
  readonly iteration: number;
  readonly type: string;
  readonly nonce: number;
  readonly epoch: number;
}

export interface LedgerInspection {
  readonly account: string;
  readonly device: string;
  readonly devices: readonly string[];
  readonly incarnation: number;
  readonly epoch: number;
  /** Hash of the account's state: equal on two devices that hold the same events. */
  readonly stateHash: string;
  readonly events: number;
  /** Events that are in documents only, because the file that they were stored in is damaged. */
  readonly recovered: number;
  /** Events fewer than there were when the ledger was last closed or flushed. */
  readonly lost: number;
  readonly sessions: readonly SessionInspection[];
  readonly quarantine: readonly Quarantined[];
  /** Sessions that the account has closed, and of which other events are here than it says. */
  readonly unclosed: readonly UnclosedSession[];
  readonly problems: readonly FileProblem[];
}
