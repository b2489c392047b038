/** The values that the parts of one run of a session's roles share. */
import type { Ledger } from "../../../runtime/ledger/ledger.ts";
import type { SessionContext } from "../replica/session-context.ts";
import type { SessionLease } from "../replica/session-lease.ts";
import type { SessionLedger } from "../replica/session-ledger.ts";
import type { SessionReplica } from "../replica/session-replica.ts";
import type { Manifest } from "../state/manifest.ts";
import type { Client } from "../views.ts";
import type { CallerContext } from "./caller-context.ts";

/** This process's copy of a session. */
export interface SessionCopy {
  readonly context: SessionContext;
  /** The session's manifest, events and secrets, which it reads from and writes to the store. */
  readonly replica: SessionReplica;
  readonly lease: SessionLease;
  /** Validates the clients' events, and decides when the server's roles see them. */
  readonly events: SessionLedger;
  readonly callerContext: CallerContext;
  /** Schedules another transition of the session's state machine. */
  readonly onChange: () => void;
}

/**
 * A session's copy, with the values of one run of its roles, from their start or resumption until
 * they stop.
 */
export interface RunScope extends SessionCopy {
  /** The session's manifest (its stored state) when this run of its roles began. */
  readonly before: Manifest;
  readonly ledger: Ledger;
  /**
   * The description of the session that the application's callbacks get as their `client` argument.
   * Absent if the ledger lacks the session's opening event.
   */
  readonly client: Client | undefined;
  /**
   * Fires when the roles are stopped without recording an end, so that they can be resumed later.
   */
  readonly off: AbortSignal;
}
