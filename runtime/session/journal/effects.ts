/**
 * The side-effect state that all roles of one `SessionHost` share. Each side effect is eventually
 * *settled*: kept as part of a result, undone, or reported to `onOrphan`. An `undo` function cannot
 * be stored, so after a restart the application must join an ended session again to supply it.
 */
import type { Session } from "../../event/session.ts";
import { Notifier } from "../../time/notifier.ts";
import { Callbacks } from "../../wait/callbacks.ts";
import type { Hosting } from "./hosting.ts";
import { deviceHosting } from "./hosting.ts";
import type { OrphanHandlers } from "./orphan.ts";

/**
 * The seconds that a running action gets to answer, once its role has ended or its block has lost.
 */
export const ACTION_WITHIN = 30;

/** The state of one role's effects, as its host sees it. */
export interface TrackedRole {
  readonly options: { readonly session: Pick<Session, "id" | "protocol">; readonly role: string };
  /**
   * True while an action, `save`, `undo` or `onOrphan` is running, or an answer is not journalled
   * yet.
   */
  readonly isBusy: boolean;
  /** True if the role has stopped, and this run has nothing left to do. */
  readonly isDone: boolean;
  /**
   * True if `onOrphan` failed or steps are not undone yet, so that the journal stays for the next
   * start.
   */
  readonly isUnhandled: boolean;
  /** True if the role has a step that may have to be undone. */
  readonly hasUndo: boolean;
  /**
   * Set if steps wait to be undone: `pending` in this run, perhaps for a long time, or `unfinished`
   * until the next start.
   */
  readonly undoing?: "pending" | "unfinished" | undefined;
  /** True while the role needs a peer's records to learn whether a step is an orphan. */
  readonly awaitsRecords?: boolean;
  /** Reports the role's running actions with an unknown outcome, because the process may exit. */
  abandon?(): void;
  /** Called when the host stops starting `once` actions, as it does before it closes. */
  onHold?(): void;
  /**
   * Reports the actions that are still running as orphans, so that the steps before them can be
   * undone.
   */
  reportRunning?(): void;
  /** Decides again whether to keep, undo or report each of the role's effects. */
  review?(): void;
}

export type EndedSession = TrackedRole["options"]["session"];

export interface EffectsOptions extends OrphanHandlers {
  /** Fires when the host is paused. */
  readonly off?: AbortSignal | undefined;
}

/**
 * Tracks the roles of one host that have unsettled side effects, including ended roles that wait to
 * be joined again to run their `undo`.
 */
export class Effects {
  readonly options: EffectsOptions;
  readonly hosting: Hosting;
  /** The roles that are running or reporting, or that have reported and are not erased yet. */
  readonly roles = new Set<TrackedRole>();
  /**
   * False for a script that runs without a host, where nothing outlives the role to follow its
   * peers' records.
   */
  readonly isHosted: boolean;
  readonly callbacks = new Callbacks();
  readonly changes = new Notifier();
  /** True if a `once` action has ever begun on this host. */
  hasBegun = false;
  /** If true, no further `once` action starts. */
  isHeld = false;
  /** True if a `once` action has answered since the last call of `stored`. */
  hasNewAnswer = false;
  /**
   * True once the ledger gets no further events, because the host has shut down. A message on which
   * no peer's record has decided yet is then assumed to have counted.
   */
  isLedgerFinal = false;
  /**
   * The roles that ended before a restart, and wait for the application to join them again with
   * their `undo`. Absent if it cannot.
   */
  #joinable: Set<TrackedRole> | undefined;
  readonly #joinListeners = new Set<(session: EndedSession) => void>();

  constructor(options: EffectsOptions, hosting?: Hosting) {
    this.options = options;
    this.hosting = hosting ?? deviceHosting(options.off);
    this.isHosted = hosting !== undefined;
    this.#joinable = hosting && new Set();
  }

  /** True if a role that stops at this moment can resume later. */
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

  /**
   * Registers a role. It takes over the steps that an earlier run of the same role has left to
   * undo.
   */
  add(role: TrackedRole): void {
    for (const each of this.rolesOf(role.options.session.id, role.options.role))
      if (each.isDone && each.hasUndo) this.drop(each);
    this.roles.add(role);
  }

  drop(role: TrackedRole): void {
    this.roles.delete(role);
    this.#joinable?.delete(role);
  }

  /** Keeps an ended role's journal until the application joins it again. Returns false if that cannot happen. */
  awaitJoin(options: TrackedRole["options"]): boolean {
    if (this.#joinable === undefined) return false;
    const role = { options, isBusy: false, isDone: true, isUnhandled: true, hasUndo: true };
    this.roles.add(role);
    this.#joinable.add(role);
    for (const listener of this.#joinListeners) listener(options.session);
    this.changes.notify();
    return true;
  }

  /**
   * Calls `listener` when an ended role begins to wait for a join. Returns a function that
   * unsubscribes.
   */
  onAwaitingJoin(listener: (session: EndedSession) => void): () => void {
    this.#joinListeners.add(listener);
    return () => void this.#joinListeners.delete(listener);
  }

  isJoinable(session: string): boolean {
    return [...(this.#joinable ?? [])].some(({ options }) => options.session.id === session);
  }

  /**
   * Declares that no role will be joined again, so that erasing a journal passes its steps to
   * `onOrphan`.
   */
  endJoining(): void {
    for (const role of this.#joinable ?? []) this.drop(role);
    this.#joinable = undefined;
  }

  /** Flushes the host's storage, and clears `hasNewAnswer`. */
  stored(): Promise<void> | undefined {
    this.hasNewAnswer = false;
    return this.hosting.flush?.();
  }
}
