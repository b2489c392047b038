/** The options with which a role is started. */
import type { Awaitable } from "../../../dsl/model/action.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import type { Device } from "../../event/device.ts";
import type { Session } from "../../event/session.ts";
import type { Ledger } from "../../ledger/ledger.ts";
import type { ScriptsByRole } from "../../monitor/local-types.ts";
import type { TimeSource } from "../../time/time-source.ts";
import type { Backlog } from "../../wait/backlog.ts";
import type { Siblings } from "../finish/siblings.ts";
import type { Effects } from "../journal/effects.ts";
import type { OrphanHandlers } from "../journal/orphan.ts";
import type { SharedRun } from "../journal/shared-run.ts";
import type { Observer } from "../observe/notices.ts";
import type { Progress } from "../observe/progress.ts";
import type { KeyHolder } from "../role/key-holder.ts";
import type { CallSite } from "../role/role-env.ts";
import type { renewKey } from "../sealing/one-time-keys.ts";
import type { Drafts } from "../send/draft-approval.ts";
import type { Group } from "../send/group.ts";

export interface RoleOptions {
  readonly session: Session;
  readonly script: Script;
  /**
   * The scripts of all roles. They are used to monitor each peer's events, and to find the peers
   * whose confirmation is awaited at the end. Defaults to this role's script alone.
   */
  readonly scripts?: ScriptsByRole;
  readonly device: Device;
  /** The device's private inputs, of the choreography's `device` type. */
  readonly inputs: unknown;
  readonly ledger: Ledger;
  readonly time: TimeSource;
  readonly observe?: Observer;
  /** The threshold keys of the device's account. @internal */
  readonly keyHolder?: KeyHolder | undefined;
  /** Signs events whose authorization is `"threshold"`. */
  readonly group?: Group | undefined;
  /** Lets this role approve other devices' group-signed events before they are signed. */
  readonly drafts?: Drafts | undefined;
  /** Cancels the role. A string reason is written to the ledger, where every participant can read it. */
  readonly signal?: AbortSignal;
  /**
   * The host's shutdown signal, which fires when the device is switched off. Unlike `signal`, it
   * only pauses the role: nothing is written, so the role can resume later.
   */
  readonly off?: AbortSignal;
  /** Stores the result. The role writes its completion record only after this has returned. */
  readonly save?: (result: unknown) => Awaitable<void>;
  /**
   * Receives the role's orphans (side effects that no result accounts for), instead of the device's
   * handler.
   */
  readonly onOrphan?: OrphanHandlers["onOrphan"];
  /**
   * The host's tracker of side effects that have not yet been kept, undone or reported.
   * @internal
   */
  readonly effects?: Effects;
  /**
   * Receives the role's values, prompts and history, for the application to observe.
   * @internal
   */
  readonly progress?: Progress;
  /**
   * Reports whether the device has yet to receive events from its relay or server.
   * @internal
   */
  readonly backlog?: Backlog | undefined;
  /**
   * The epoch before which no required wait times out, whatever its step's `within`. A host sets it
   * to the session's expiry for `Joining.untilExpiry`.
   */
  readonly waitUntil?: number | undefined;
  /**
   * Returns the epoch from which a `wait` step counts, if that is before this role reaches the
   * step.
   * @internal
   */
  readonly sleepsSince?: (() => number | undefined) | undefined;
  /**
   * The most epochs that a finished role stays in a session without `expires`, so that it can still
   * veto another role's overdue `wait` step with `vetoedBy`. Defaults to a week of one-second
   * epochs. The simulator shortens this, because it must simulate heartbeats for each idle epoch.
   */
  readonly maxVetoStay?: number;
  /**
   * The most epochs that the role waits after its last step for its peers to confirm that they hold
   * the same events and values.
   */
  readonly confirmWithin?: number | undefined;
  /**
   * Tracks how far each of the roles that this host plays in the session has got towards its end.
   * @internal
   */
  readonly siblings?: Siblings;
  /** The call site, if the session is nested. */
  readonly call?: CallSite;
}

/** The options that only a host sets, beyond the public ones. */
export interface DriverOptions extends RoleOptions {
  /** The state that the roles of one host share in a session. */
  readonly shared?: SharedRun;
  /**
   * Publishes the next sealing key in the account. Absent on a web client, which has no account.
   */
  readonly renewKey?: typeof renewKey;
  /** The public packages that the application expects the session to have. */
  readonly keys?: Session["keys"];
  /** Set if the host has already called `requireRunnable` for all of its roles. */
  readonly arePreconditionsChecked?: true;
  /**
   * True if the device declines the session. The role then has neither actions nor inputs, and runs
   * no `undo`.
   */
  readonly isDeclined?: boolean;
}
