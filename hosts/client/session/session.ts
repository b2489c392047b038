/**
 * Drives one client session for `connect`: the handshake, the run, and the exchange of the last
 * events. The state is in a `ClientSeat`, whose `link` is the acknowledged exchange of events with
 * the server. A run is one call of `connect`. With the option `folder`, the session is stored
 * locally, so that a later run can resume it. A room is a session that several clients share.
 */
import type { Participants } from "../../../dsl/model/role.ts";
import { makeFixedReceipt } from "../../../runtime/receipt/make.ts";
import type { AnyProtocol } from "../../../runtime/session/parties/requirements.ts";
import type { Receipt } from "../../../runtime/receipt/receipt.ts";
import type { RunConnection } from "../../../runtime/session/observe/progress.ts";
import { Notifier } from "../../../runtime/time/notifier.ts";
import { waitUntil } from "../../../runtime/time/wait-until.ts";
import { cancelled, noStore, paused } from "../errors.ts";
import { FolderOrphans } from "../folder/orphans.ts";
import type { ClientOptions } from "../options.ts";
import {
  ABORT_SECONDS,
  close,
  awaitAbortAcknowledged,
  leave,
  mustDeliverAbort,
  pause,
} from "./closing.ts";
import { handshake } from "./handshake.ts";
import { runError, requireServerCompleted } from "./outcome.ts";
import { ClientSeat } from "./seat.ts";

/**
 * The participants and params of a client's session.
 * @tier everyday
 */
export interface ClientRoster<Params = unknown, Who = Participants> {
  /**
   * The session's id. It is a hash over every party's keys and roles, so users who compare it can
   * rule out a man-in-the-middle server.
   */
  readonly session: string;
  /** This client's id in `participants`. */
  readonly self: string;
  readonly participants: Who;
  readonly params: Params;
}

export class ClientSession {
  /** Replaced when another page has superseded it. */
  #seat: ClientSeat;
  /** Notified of the changes of each seat in turn. */
  readonly #changes = new Notifier();
  /** Present if the client has a folder. */
  readonly #orphans: FolderOrphans | undefined;
  #phase: "running" | "closing" | "over" = "running";

  constructor(protocol: AnyProtocol, options: ClientOptions) {
    const { folder } = options;
    const orphans = (this.#orphans =
      folder === undefined ? undefined : new FolderOrphans(folder, protocol.name, options));
    this.#seat = new ClientSeat(protocol, {
      ...options,
      keepOrphan: orphans && ((orphan) => orphans.keep(orphan, this.#seat.welcome?.owner)),
    });
    const update = (): void => options.progress.connect(connectionFlags(this.#seat));
    this.#changes.watch(update);
    options.progress.watch(update);
  }

  /**
   * Runs the session, and returns its result. If another page has opened the session meanwhile, it
   * discards its outcome, and starts again from the folder as a reloaded page would.
   */
  async run(): Promise<unknown> {
    for (;;) {
      const seat = this.#seat;
      const { protocol, options } = seat;
      seat.changes.watch(() => this.#changes.notify());
      const outcome = this.#runSeat(seat);
      await outcome.catch(() => undefined);
      if (seat.superseded === undefined || this.#phase === "closing") {
        this.#phase = "over";
        this.#changes.notify();
        return seat.superseded === undefined ? outcome : Promise.reject(paused());
      }
      this.#seat = new ClientSeat(protocol, options, seat.superseded);
      options.progress.forget(Object.keys(options.progress.values));
    }
  }

  /** True once the run's outcome is decided. */
  get #isEnded(): boolean {
    return this.#phase === "over" || (this.#seat.isEnded && this.#seat.superseded === undefined);
  }

  /**
   * Connects, runs the roles and returns their result. Afterwards it disconnects, and removes the
   * stored session unless a later run can resume it.
   */
  async #runSeat(seat: ClientSeat): Promise<unknown> {
    try {
      await handshake(seat);
      if (seat.wasAdmitted) void this.#orphans?.handOver(seat.welcome?.owner);
      return await play(seat);
    } catch (thrown) {
      const error = runError(seat, thrown);
      if (mustDeliverAbort(seat)) await awaitAbortAcknowledged(seat);
      throw seat.pausing.signal.reason ?? error;
    } finally {
      // Keep a stored session that this call never used, for example because one of its options was
      // invalid.
      const isStoredUnused =
        seat.isUnconfirmed ||
        (!seat.applicant && seat.welcome !== undefined && seat.closeCause !== "serverFailed");
      seat.moveRun("settled");
      seat.cancelAbortGrace?.();
      seat.changes.notify();
      if (isStoredUnused) pause(seat, paused());
      void leave(seat);
      if (seat.stored !== undefined) {
        // The last writes may show that the seat is superseded, which pauses it.
        await seat.stored.written();
        await this.#orphans?.written;
        await seat.stored.close(
          !seat.pausing.signal.aborted && !isStoredUnused,
          seat.roles?.host.settlement,
        );
      }
    }
  }

  /**
   * Stops the run and leaves its session for a later run to resume. Returns false if there is no
   * folder to keep it in.
   */
  pause(): boolean {
    const seat = this.#seat;
    const { folder, signal } = seat.options;
    if (this.#phase === "running") this.#phase = "closing";
    if (folder !== undefined && !signal.aborted && !seat.isEnded) pause(seat, paused());
    return folder !== undefined;
  }

  /**
   * Reports the actions that are still running as orphans: possible side effects that no result
   * accounts for. Call this after a closed run has ended.
   */
  reportUnanswered(): void {
    void this.#seat.roles?.host.settlement.reportUnanswered();
  }

  /**
   * Waits for the session to begin and returns its roster, or `undefined` if the run ends first.
   */
  async roster(): Promise<ClientRoster | undefined> {
    await waitUntil(() => this.#seat.roles?.run !== undefined || this.#isEnded, this.#changes);
    const seat = this.#seat;
    if (seat.roles?.run === undefined || seat.welcome === undefined) return undefined;
    const { id, participants, params } = seat.roles.session;
    return { session: id, self: seat.welcome.client, participants, params };
  }

  /**
   * Waits until the server has stored everything that the client has sent. Returns false if the run
   * ends first.
   */
  async stored(): Promise<boolean> {
    const { progress } = this.#seat.options;
    const hasNoStore = (): boolean =>
      this.#seat.wasAdmitted && this.#seat.welcome?.isDurable !== true;
    const stop = progress.watch(() => this.#seat.changes.notify());
    await waitUntil(
      () => progress.connection.isStored || hasNoStore() || this.#isEnded,
      this.#changes,
    );
    stop();
    if (hasNoStore()) throw noStore();
    return !this.#isEnded;
  }

  /**
   * Returns the session's receipt, or `undefined` if no session was opened. Call this after `run`
   * has ended.
   */
  async receipt(): Promise<Receipt | undefined> {
    const seat = this.#seat;
    const party = seat.roles?.party;
    if (party?.session === undefined) return undefined;
    // Wait for the connection to close, so that the receipt has the other parties' last events.
    await seat.until(() => false);
    return makeFixedReceipt(party.ledger, party.session.id);
  }
}

/**
 * Runs the roles once the session has begun. Returns their result only after the server has
 * completed too.
 */
async function play(seat: ClientSeat): Promise<unknown> {
  const { link } = seat;
  const { signal, room } = seat.options;
  // A session whose ledger is still empty is started here. A resumed one is started by the frame
  // handler once it has caught up, so wait for either case.
  const awaitsOpeningEvent = (): boolean =>
    seat.roles !== undefined && seat.roles.party.session === undefined;
  await seat.until(() => awaitsOpeningEvent() || seat.roles?.run !== undefined, signal);
  // The room may have started since the last run. Wait briefly to find out, because its other
  // clients would then need this client's abort.
  if (room !== undefined && seat.stored?.welcome !== undefined && seat.roles === undefined)
    await seat.until(() => seat.hasHeard, undefined, seat.options.time.epoch() + ABORT_SECONDS);
  seat.pausing.signal.throwIfAborted();
  // The session never began. If the connection has failed, `runError` reports that instead.
  if (seat.roles === undefined || (awaitsOpeningEvent() && seat.isClosed)) throw cancelled(signal);
  const run = seat.roles.start();
  seat.changes.notify();
  const result = await run.result.finally(() => link.finish());
  const isDeliveredToRoom = (): boolean => room !== undefined && link.isDelivered;
  // Wait for the server's roles to end. Outside a room, the frame handler then closes the
  // connection, which ends this wait. A room's connection stays open for the other clients' events.
  await seat.until(() => isDeliveredToRoom() && link.isPeerDone, signal);
  seat.pausing.signal.throwIfAborted();
  // This side has completed and cannot write an abort any more, so disconnecting is the only way to
  // stop the server.
  if (room === undefined) close(seat, "finished");
  requireServerCompleted(seat);
  if (!isDeliveredToRoom() && !seat.hasAllEvents()) throw seat.failure ?? cancelled(signal);
  return result;
}

/** Computes the `isStored` and `isReconnecting` flags that the application sees. */
function connectionFlags(seat: ClientSeat): RunConnection {
  const link = seat.link;
  // In a room that still waits for other clients, there are no roles yet, and the server has only
  // this client's admission to store.
  const hasNothingToSend = (): boolean =>
    seat.roles === undefined ? seat.hasHeard : link.isDone || seat.options.progress.isIdle;
  const hasStore = seat.wasAdmitted && seat.welcome?.isDurable === true;
  return {
    isStored: hasStore && link.isDelivered && hasNothingToSend(),
    isReconnecting: seat.wasAdmitted && seat.connection.phase === "redialling" && !seat.isEnded,
  };
}
