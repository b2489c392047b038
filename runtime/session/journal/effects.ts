/** The side effects of one `SessionHost`, as its roles share them. */
import type { Session } from "../../event/session.ts";
import { Notifier } from "../../time/notifier.ts";
import { Callbacks } from "../../wait/callbacks.ts";
import type { FollowCount } from "./counting.ts";
import type { Hosting } from "./hosting.ts";
import { deviceHosting } from "./hosting.ts";
import type { OrphanHandlers } from "./orphan.ts";

/** Seconds that a running action gets to answer, once its role has ended or its block has lost. */
export const ACTION_WITHIN = 30;

/** What the device knows of one role's effects. */
export interface TrackedRole {
  readonly options: { readonly session: Pick<Session, "id" | "protocol">; readonly role: string };
  readonly isBusy: boolean;
  readonly isDone: boolean;
  readonly isUnhandled: boolean;
  readonly hasUndo: boolean;
  readonly undoer?: { readonly isPending: boolean; readonly isUnfinished: boolean } | undefined;
  readonly awaitsRecords?: boolean;
  abandon(): void;
  reportRunning?(): void;
  review?(): void;
}

export interface EffectsOptions extends OrphanHandlers {
  /** Fires when the host is paused. */
  readonly off?: AbortSignal | undefined;
}

export class Effects {
  readonly options: EffectsOptions;
  readonly hosting: Hosting;
  /** The roles that are running or reporting, or that have reported and are not erased yet. */
  readonly roles = new Set<TrackedRole>();
  /** Those that ended before a restart, and wait for the application to join them again, with their `undo`. */
  readonly joinable = new Set<TrackedRole>();
  readonly callbacks = new Callbacks();
  readonly changes = new Notifier();
  /** Whether a `once` action has ever begun. */
  hasBegun = false;
  /** No further `once` action starts. */
  isHeld = false;
  /** A `once` action has answered since the last call of `stored`. */
  hasNewAnswer = false;
  /** Set where the application can join a session again. Called for a journal that has steps to undo. */
  onLeftToUndo: ((role: TrackedRole) => void) | undefined;
  followCount: FollowCount | undefined;
  /** The ledger gets no further events, so a message that is undecided now counts. */
  isLedgerFinal = false;

  constructor(options: EffectsOptions, hosting: Hosting = deviceHosting(options.off)) {
    this.options = options;
    this.hosting = hosting;
  }

  /** Whether a role that stops now can resume. */
  get keepsJournals(): boolean {
    const { journals } = this.hosting.settings;
    return (
      journals === "kept" || (journals === "keptIfPaused" && this.options.off?.aborted === true)
    );
  }

  rolesOf(session: string, role?: string): readonly TrackedRole[] {
    return [...this.roles].filter(
      ({ options }) => options.session.id === session && (role ?? options.role) === options.role,
    );
  }

  /** No role is joined again from now on, so erasing a journal gives its steps to `onOrphan`. */
  endJoining(): void {
    this.onLeftToUndo = undefined;
    for (const role of this.joinable) this.drop(role);
  }

  isJoinable(session: string): boolean {
    return [...this.joinable].some(({ options }) => options.session.id === session);
  }

  drop(role: TrackedRole): void {
    for (const set of [this.roles, this.joinable]) set.delete(role);
  }

  stored(): Promise<void> | undefined {
    this.hasNewAnswer = false;
    return this.hosting.flush?.();
  }
}
