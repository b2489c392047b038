/**
 * The side-effect state that all roles of one `SessionHost` share. Each side effect is eventually
 * *settled*: kept as part of a result, undone with its step's `undo`, or reported to `onOrphan` as
 * an *orphan*. The choice depends on the peers' *records*: the ledger events that say, for example,
 * that a role has completed or aborted.
 * An `undo` function cannot be stored, so after a restart the application must join an ended
 * session again to supply it.
 */
import type { Session } from "../../event/session.ts";
import { Notifier } from "../../time/notifier.ts";
import { Callbacks } from "../../wait/callbacks.ts";
import type { Hosting } from "./hosting.ts";
import type { Ledger } from "../../ledger/ledger.ts";
import { deviceHosting } from "./hosting.ts";
import type { OrphanHandlers } from "./orphan.ts";

/**
 * The seconds that a running action gets to answer, once its role has ended or its block has lost.
 */
export const ACTION_GRACE_SECONDS = 30;

/** The state of one role's effects, as its host sees it. */
export interface TrackedRole {
  readonly options: { readonly session: Pick<Session, "id" | "protocol">; readonly role: string };
  /**
   * True while an action, `save`, `undo` or `onOrphan` is running, or an answer is not journalled
   * yet.
   */
  readonly isBusy: boolean;
  /**
   * True if the role has stopped, and nothing more will be done about its side effects until the
   * host restarts.
   */
  readonly isDone: boolean;
  /**
   * True if `onOrphan` failed or steps are not undone yet, so that the journal stays for the next
   * start.
   */
  readonly hasUnsettledEffects: boolean;
  /** True if the role has a step that may have to be undone. */
  readonly hasUndo: boolean;
  /**
   * Set if steps wait to be undone: `pending` in this run, perhaps for a long time, or `unfinished`
   * until the next start.
   */
  readonly undoing?: "pending" | "unfinished" | undefined;
  /**
   * True while the role needs a peer's records to learn whether a side effect is an orphan, which
   * no result accounts for.
   */
  readonly awaitsRecords?: boolean;
  /**
   * Prepares for the process to exit: reports the running actions as orphans with an unknown
   * outcome. If the journal will be lost, the steps that are not undone are reported too.
   */
  abandon?(): void;
  /** Called when `Effects.holdsNewActions` becomes true. */
  onHold?(): void;
  /**
   * Reports the running actions as orphans, so that the steps before them can be undone. Unlike
   * `abandon`, it assumes that the process keeps running.
   */
  reportRunning?(): void;
  /** Decides again whether to keep, undo or report each of the role's effects. */
  review?(): void;
}

/** The id and protocol of a session that has ended with steps to undo. */
export type EndedSession = TrackedRole["options"]["session"];

export interface EffectsOptions extends OrphanHandlers {
  /** Fires when the host is shut down. Its roles then stop without ending their sessions. */
  readonly off?: AbortSignal | undefined;
  readonly ledger?: Pick<Ledger, "syncDeferred">;
}

/**
 * Tracks the roles of one host that have unsettled side effects, including ended roles that wait to
 * be joined again to run their `undo`.
 */
export class Effects {
  readonly options: EffectsOptions;
  readonly hosting: Hosting;
  /**
   * The roles that are running or reporting their side effects, or that have reported them and are
   * not erased yet.
   */
  readonly roles = new Set<TrackedRole>();
  /**
   * False for a script that runs without a host, where nothing outlives the role to follow its
   * peers' records.
   */
  readonly isHosted: boolean;
  /** The application's running callbacks and actions, which the host's `close` waits for. */
  readonly callbacks = new Callbacks();
  readonly changes = new Notifier();
  /**
   * True if a `once` action has ever begun on this host, so that a failed run may have left a side
   * effect.
   */
  hasBegun = false;
  /** True once the host has stopped starting actions, as it does before it closes. */
  holdsNewActions = false;
  /**
   * True once the host has shut down, so that no further records will arrive. A side effect is then
   * kept if the records so far leave open whether peers accepted its step's message.
   */
  isLedgerFinal = false;
  /**
   * The roles that ended before a restart, and wait for the application to join them again with
   * their `undo`. Absent without a host, and after `endJoining`.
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

  /** Returns the roles of a session whose side effects are tracked, or only those named `role`. */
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

  /**
   * Keeps an ended role's journal until the application joins its session again to supply the
   * `undo` functions. Returns false if this host takes no such joins.
   */
  awaitJoin(options: TrackedRole["options"]): boolean {
    if (this.#joinable === undefined) return false;
    const role = { options, isBusy: false, isDone: true, hasUnsettledEffects: true, hasUndo: true };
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

  /** Checks whether an ended role of this session waits to be joined again, to run its `undo`. */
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

  /**
   * Makes the host's events and journals durable. Returns `undefined` if they are so at once, and a
   * promise that rejects if they cannot be stored.
   */
  whenDurable(): Promise<void> | undefined {
    try {
      this.options.ledger?.syncDeferred?.();
    } catch (error) {
      return Promise.reject(error);
    }
    return this.hosting.flush?.();
  }
}
