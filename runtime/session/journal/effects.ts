/** A device's side effects in progress, for a shutdown that must not cut them off. */
import type { Session } from "../../event/session.ts";
import { Notifier } from "../../time/notifier.ts";
import { waitUntil } from "../../time/wait-until.ts";
import type { OrphanHandlers } from "./orphan.ts";

/** What the device knows of one role's effects. */
export interface TrackedRole {
  readonly options: { readonly session: Pick<Session, "id" | "protocol">; readonly role: string };
  readonly isBusy: boolean;
  readonly isDone: boolean;
  readonly isUnhandled: boolean;
  readonly hasUndo: boolean;
  readonly undoer?: { readonly isPending: boolean; readonly isUnfinished: boolean } | undefined;
  abandon(): void;
}

export interface EffectsOptions extends OrphanHandlers {
  /** @internal The device's sessions cannot resume, so an interrupted role reports all of its effects. */
  readonly isVolatile?: boolean;
  /**
   * For a device whose writes become durable later. Resolves when all so far are, and rejects if they never will be.
   *
   * @internal
   */
  readonly stored?: () => Promise<void>;
  /** @internal Whether the session may have a result elsewhere, so that orphans go to `onOrphan` and not to `undo`. */
  readonly isInDoubt?: () => boolean;
  /** @internal The id of the server, in a session of `serve` and `connect`. */
  readonly server?: string;
  /** @internal For a client: the server's roles have stopped, perhaps without a record. */
  readonly isServerDone?: () => boolean;
  /** @internal The device runs built-in protocols, whose answers hold key shares: `onOrphan` gets only `once` actions. */
  readonly hasBuiltIns?: boolean;
}

export class Effects {
  readonly options: EffectsOptions;
  /** The roles that are running or reporting, or that have reported and are not erased yet. */
  readonly roles = new Set<TrackedRole>();
  /** Those that ended before a restart, and wait for the application to join them again, with their `undo`. */
  readonly joinable = new Set<TrackedRole>();
  readonly changes = new Notifier();
  /** Whether a `once` action has ever begun. */
  hasBegun = false;
  isHeld = false;
  /** A `once` action has answered since the last call of `stored`. */
  hasNewAnswer = false;
  /** Set where the application can join a session again. Called for a journal that has steps to undo. */
  onLeftToUndo: ((role: TrackedRole) => void) | undefined;

  constructor(options: EffectsOptions) {
    this.options = options;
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
    return this.options.stored?.();
  }

  /** Starts no further `once` action. The roles wait there until they are stopped. */
  hold(): void {
    this.isHeld = true;
  }

  /** Whether a `once` action, a `save` or `onOrphan` is running, or an answer is not journalled yet. */
  get isBusy(): boolean {
    return [...this.roles].some(({ isBusy }) => isBusy);
  }

  /** Whether a journal is kept for the next start. */
  get hasUnhandled(): boolean {
    return [...this.roles].some(({ isUnhandled }) => isUnhandled);
  }

  /** Resolves when `isBusy` is false. */
  async drained(): Promise<void> {
    await waitUntil(() => !this.isBusy, this.changes);
  }

  /** Reports the running `once` actions as unknown, for a process that may exit now. A later answer is reported too. */
  abandon(): void {
    for (const role of this.roles) role.abandon();
  }
}
