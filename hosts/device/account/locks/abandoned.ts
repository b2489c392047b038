/**
 * Releases the locks that this device requested and does not use. Each request asks the voters for
 * one fencing token. A voter that has granted a token grants no other until it is released, so a
 * crash or cancellation would otherwise block all devices for a whole lease.
 */
import { lockParams, takeLockProtocol } from "../../../../protocols/index.ts";
import { RequestOperationLock, lockRequest } from "../../../../protocols/locking/events.ts";
import { grantAt, isVoid } from "../../../../protocols/locking/rules.ts";
import { isOver } from "../../../../runtime/account/sessions.ts";
import type { SessionState } from "../../../../runtime/account/sessions.ts";
import { openedStep, readRecord, recordStep } from "../../../../runtime/event/record.ts";
import { callerOf, rolesPlayedBy } from "../../../../runtime/event/session.ts";
import type { AccountKeeper } from "../../../../runtime/index.ts";
import { recordsIn } from "../../../../runtime/ledger/role-records.ts";
import { fits } from "../../../../runtime/schema.ts";
import { recentSessions } from "../../../../runtime/ledger/live.ts";
import type { AccountContext } from "../context.ts";

export class AbandonedLocks {
  readonly #context: AccountContext;
  readonly #keeper: AccountKeeper;
  readonly #device: string;
  /** Ids of the lock sessions whose tokens have all been released. */
  readonly #fullyReleased = new Set<string>();

  constructor(context: AccountContext) {
    this.#context = context;
    this.#keeper = context.keeper;
    this.#device = context.device.id;
  }

  /**
   * Releases the unused lock grants left from before the device started, and from then on those
   * that its sessions leave behind.
   */
  watch(signal: AbortSignal, onError: (error: unknown) => void): void {
    try {
      this.#sweep(true);
    } catch (error) {
      // The device must open even if it cannot write. A restored one releases its unused locks once
      // it has caught up.
      onError(error);
    }
    const stop = this.#keeper.ledger.subscribe(({ author, step }) => {
      if (author !== this.#device || recordStep(step) === undefined) return;
      // Defer the sweep, which writes events, until the ledger has finished notifying its
      // subscribers.
      Promise.resolve()
        .then(() => signal.aborted || this.#sweep(false))
        .catch(onError);
    });
    signal.addEventListener("abort", stop, { once: true });
  }

  /**
   * Releases the unused tokens of this device's recent lock sessions. `isStarting` is true for the
   * first sweep after the device opens.
   */
  #sweep(isStarting: boolean): void {
    const { ledger } = this.#keeper;
    if (this.#context.standing().membership !== "voter") return;
    for (const state of recentSessions(ledger)) {
      const { id, protocol, participants } = state;
      const isOwn = protocol === takeLockProtocol.name && participants["holder"] === this.#device;
      if (!isOwn || this.#fullyReleased.has(id)) continue;
      const [opened] = ledger.events({ session: id, step: openedStep }).map(readRecord);
      if (opened?.kind !== "opened" || !fits(lockParams, opened.session.params)) continue;
      const isInUse = this.#isInUse(state, callerOf(opened.origin), isStarting);
      if (!isInUse || isOver(state)) this.#release(id, opened.session.params.operation, isInUse);
    }
  }

  /**
   * Returns true if a lock session's lock may still be in use. A lock that the application took is
   * abandoned by a restart. A lock that the parent session `caller` took is abandoned once that
   * session has aborted, and either this device's roles in it have ended or the device has
   * restarted.
   */
  #isInUse({ status }: SessionState, caller: string | undefined, isStarting: boolean): boolean {
    if (status === "Aborted") return false;
    if (caller === undefined) return !isStarting;
    const own = { ledger: this.#keeper.ledger, device: this.#device };
    const parent = own.ledger.state.session(caller);
    if (parent?.status !== "Aborted") return true;
    const roles = rolesPlayedBy(parent.participants, own.device);
    return (
      !isStarting &&
      !roles.every((role) => recordsIn(own.ledger, caller).endOf(role, own.device).hasEnded)
    );
  }

  /**
   * Releases a lock session's unused tokens. Each of its attempts requested one. If `isInUse`, the
   * last token is kept, provided that it was granted to this session.
   */
  #release(session: string, operation: string, isInUse: boolean): void {
    const { ledger } = this.#keeper;
    const tokens = ledger
      .events({ session, type: RequestOperationLock.name, authors: [this.#device] })
      .flatMap(({ payload }) => (fits(lockRequest, payload) ? [payload.token] : []));
    const unused = tokens.filter((token) => {
      const grant = grantAt(ledger, operation, token);
      if (grant?.holder !== this.#device) return true;
      // Another session of this device may have been granted the same token.
      return grant.session === session && !(isInUse && token === tokens.at(-1));
    });
    for (const token of unused) this.#keeper.release(operation, token);
    const holder = this.#device;
    if (tokens.every((token) => isVoid(ledger, { operation, token, holder })))
      this.#fullyReleased.add(session);
  }
}
