/** One client session as `connect` sees it: the handshake, the run, and the exchange of the last events. */
import type { Participants } from "../../../dsl/model/role.ts";
import { makeFixedReceipt } from "../../../runtime/receipt/make.ts";
import type { AnyProtocol } from "../../../runtime/session/parties/requirements.ts";
import type { Receipt } from "../../../runtime/receipt/receipt.ts";
import type { RunConnection } from "../../../runtime/session/observe/progress.ts";
import { waitUntil } from "../../../runtime/time/wait-until.ts";
import { cancelled, noStore, paused } from "../errors.ts";
import type { ClientOptions } from "../options.ts";
import { ABORT_SECONDS, close, deliverEnd, leave, mustDeliverEnd, pause } from "./closing.ts";
import { handshake } from "./handshake.ts";
import { errorFor, requireServerCompleted } from "./outcome.ts";
import { ClientSeat } from "./seat.ts";

/** Who takes part in a session. @tier everyday */
export interface ClientRoster<Params = unknown, Who = Participants> {
  /** The session's id. It covers every party's keys and roles, so people who compare it rule out a server in the middle. */
  readonly session: string;
  /** This client's id in `participants`. */
  readonly self: string;
  readonly participants: Who;
  readonly params: Params;
}

export class ClientSession {
  readonly #seat: ClientSeat;

  constructor(protocol: AnyProtocol, options: ClientOptions) {
    this.#seat = new ClientSeat(protocol, options);
    const update = (): void => options.progress.connect(shownConnection(this.#seat));
    this.#seat.changes.watch(update);
    options.progress.watch(update);
  }

  async run(): Promise<unknown> {
    const seat = this.#seat;
    try {
      await handshake(seat);
      return await play(seat);
    } catch (thrown) {
      const error = errorFor(seat, thrown);
      if (mustDeliverEnd(seat)) await deliverEnd(seat);
      throw seat.pausing.signal.reason ?? error;
    } finally {
      // An invalid option of this call must not cost a stored session.
      const isUntouched =
        seat.isUnconfirmed ||
        (!seat.applicant && seat.welcome !== undefined && seat.closeCause !== "serverFailed");
      seat.moveRun("settled");
      seat.cancelAbortGrace?.();
      seat.changes.notify();
      if (isUntouched) pause(seat, paused());
      void leave(seat);
      if (seat.stored !== undefined)
        await seat.stored.close(
          !seat.pausing.signal.aborted && !isUntouched,
          seat.roles?.host.settlement,
        );
    }
  }

  /** Stops the run, and leaves its session to the next one. Returns false if it has no folder to leave it in. */
  pause(): boolean {
    const seat = this.#seat;
    const { folder, signal } = seat.options;
    if (folder !== undefined && !signal.aborted && !seat.isEnded) pause(seat, paused());
    return folder !== undefined;
  }

  /** Call once a run that was closed has ended. */
  reportUnanswered(): void {
    void this.#seat.roles?.host.settlement.reportUnanswered();
  }

  /** Returns nothing if the run ends before its session begins. */
  async roster(): Promise<ClientRoster | undefined> {
    const seat = this.#seat;
    await waitUntil(() => seat.roles?.run !== undefined || seat.isEnded, seat.changes);
    if (seat.roles?.run === undefined || seat.welcome === undefined) return undefined;
    const { id, participants, params } = seat.roles.session;
    return { session: id, self: seat.welcome.client, participants, params };
  }

  /** Returns false if the run ends before the server has stored all that it has sent. */
  async stored(): Promise<boolean> {
    const seat = this.#seat;
    const { progress } = seat.options;
    const hasNoStore = (): boolean => seat.wasAdmitted && seat.welcome?.isDurable !== true;
    const stop = progress.watch(() => seat.changes.notify());
    await waitUntil(
      () => progress.connection.isStored || hasNoStore() || seat.isEnded,
      seat.changes,
    );
    stop();
    if (hasNoStore()) throw noStore();
    return !seat.isEnded;
  }

  /** Call once `run` has ended. Returns nothing if no session was opened. */
  async receipt(): Promise<Receipt | undefined> {
    const seat = this.#seat;
    const party = seat.roles?.party;
    if (party?.session === undefined) return undefined;
    await seat.until(() => false);
    return makeFixedReceipt(party.ledger, party.session.id);
  }
}

async function play(seat: ClientSeat): Promise<unknown> {
  const { link } = seat;
  const { signal, room } = seat.options;
  const isNew = (): boolean => seat.roles !== undefined && seat.roles.party.session === undefined;
  await seat.until(() => isNew() || seat.roles?.run !== undefined, signal);
  // The room may have begun since the last run. Its other clients then need this one's abort.
  if (room !== undefined && seat.stored?.welcome !== undefined && seat.roles === undefined)
    await seat.until(() => seat.hasHeard, undefined, seat.options.time.epoch() + ABORT_SECONDS);
  seat.pausing.signal.throwIfAborted();
  if (seat.roles === undefined || (isNew() && seat.isClosed)) throw cancelled(signal);
  const run = seat.roles.start();
  seat.changes.notify();
  const result = await run.result.finally(() => link.finish());
  const isAccepted = (): boolean => room !== undefined && link.isDelivered;
  await seat.until(() => isAccepted() && link.isPeerDone, signal);
  seat.pausing.signal.throwIfAborted();
  // This side has completed, so it can write no abort. Only leaving stops the server.
  if (room === undefined) close(seat, "finished");
  requireServerCompleted(seat);
  if (!isAccepted() && !seat.hasAllEvents()) throw seat.failure ?? cancelled(signal);
  return result;
}

function shownConnection(seat: ClientSeat): RunConnection {
  const link = seat.link;
  // In a room that is still filling, the seat is all that there is to store.
  const hasNothingToSend = (): boolean =>
    seat.roles === undefined ? seat.hasHeard : link.isDone || seat.options.progress.isIdle;
  const hasStore = seat.wasAdmitted && seat.welcome?.isDurable === true;
  return {
    isStored: hasStore && link.isDelivered && hasNothingToSend(),
    isReconnecting: seat.wasAdmitted && seat.connection.phase === "redialling" && !seat.isEnded,
  };
}
