/**
 * Recognises that a device runs from a backup, and keeps it read-only until it has caught up. The
 * folder's *stamp* reveals a restore at once: it records a marker file's change time, which no copy
 * preserves. Any other restore shows when a member or a contact sends an event that this device
 * signed and lacks.
 *
 * The owner then suspends the account, `sessions/contacts.ts` abandons the sessions with contacts,
 * and `disk/last-restore.ts` erases the single-use secrets and the seeds of the sessions' roles.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { SignedEvent } from "../../../runtime/index.ts";
import { endorsements } from "../../../runtime/membership/endorsement.ts";
import { VotingMemory } from "../../../runtime/membership/voting-memory.ts";
import { inSeconds } from "../../wire/seconds.ts";
import { voterIds } from "../account/calls.ts";
import { afterRestoring } from "../account/recovery-set/lost-history.ts";
import type { LocalRecords } from "../account/standing.ts";
import { isCopy, stampFolder, voidStamp } from "../folder/stamp.ts";
import type { ChannelState } from "../network/channel/account-channel.ts";
import { CatchUp } from "./catch-up.ts";
import type { DeviceContext } from "./device-context.ts";

interface RestoreListener {
  /** The device has become read-only while it was running. */
  readonly onRecognised: (error: ProtocolError) => void;
  /** The device may write again. */
  readonly onCaughtUp: () => Promise<void>;
}

type State =
  | { readonly kind: "original" | "caught-up" }
  | { readonly kind: "catching-up"; readonly catchUp: CatchUp };

export class Restore {
  readonly #open: DeviceContext;
  readonly #listener: RestoreListener;
  #state: State = { kind: "original" };

  constructor(open: DeviceContext, listener: RestoreListener) {
    const { options, storage } = open;
    this.#open = open;
    this.#listener = listener;
    if (!(options.restored ?? isCopy(options, storage.disk.files))) {
      storage.lastRestore.finish();
      stampFolder(options, storage.disk.files);
    } else if (storage.saved().place === undefined) {
      // Without a relay, there is nothing to catch up with.
      this.#record();
      afterRestoring(open);
      storage.lastRestore.finish();
      stampFolder(options, storage.disk.files);
    } else this.#begin();
  }

  get records(): Pick<LocalRecords, "restoring" | "wasRestored"> {
    return { restoring: this.#catchUp?.restoring, wasRestored: this.#state.kind !== "original" };
  }

  get #catchUp(): CatchUp | undefined {
    return this.#state.kind === "catching-up" ? this.#state.catchUp : undefined;
  }

  /** The ledger calls this before each of the device's own events. */
  beforeAppend(): void {
    if (this.#catchUp !== undefined) throw this.#catchUp.restoring.error;
  }

  /** The ledger calls this with each new event from a peer. */
  onReceive(event: SignedEvent): void {
    if (this.#catchUp !== undefined) this.#catchUp.received(event);
    else if (event.author === this.#open.device.id) this.#recognise();
  }

  /**
   * A contact has sent an event that this device signed in that second, and has lost. The device
   * never takes such an event back, so the contact can send it again after the restore.
   */
  onForgotten(signedAt: number): void {
    if (this.#catchUp === undefined && !this.#open.storage.lastRestore.explains(signedAt))
      this.#recognise(signedAt);
  }

  /** Another copy of this device is running, so a restored one must stay read-only for now. */
  sawCopy(): void {
    this.#catchUp?.sawCopy();
  }

  /** Renews the stamp, so that a backup taken during this run is recognised even if it is restored in place. */
  close(): void {
    if (this.#catchUp !== undefined) return this.#catchUp.close();
    try {
      stampFolder(this.#open.options, this.#open.storage.disk.files);
    } catch (error) {
      // Closing must work on a full disk.
      if (!(error instanceof ProtocolError) || error.code !== "Storage") throw error;
    }
  }

  #recognise(signedAt?: number): void {
    // The event is taken even while the device closes, and would then prove nothing at the next start.
    if (this.#open.isClosed) return this.#open.reporting(() => this.#record(signedAt));
    this.#listener.onRecognised(this.#begin(signedAt).restoring.error);
  }

  /** @param signedAt the second of a lost event, which a restored clock may not have reached */
  #record(signedAt = 0): void {
    const { storage, time } = this.#open;
    storage.lastRestore.begin(Math.max(inSeconds(time).epoch(), signedAt));
  }

  #begin(signedAt?: number): CatchUp {
    const open = this.#open;
    const { options, storage } = open;
    const catchUp = new CatchUp({
      device: open.device.id,
      ledger: open.ledger,
      time: open.time,
      channel: () => channelState(open),
      onChange: () => open.notify(),
      onDone: () => void this.#finish().catch(options.onError),
    });
    this.#state = { kind: "catching-up", catchUp };
    open.reporting(() => voidStamp(options, storage.disk.files));
    open.reporting(() => this.#record(signedAt));
    open.notify();
    return catchUp;
  }

  /** Abandons the stored voting state, skips counters and locks ahead if needed, and stamps the folder as current. */
  async #finish(): Promise<void> {
    const open = this.#open;
    const { device, ledger, options, storage } = open;
    await new VotingMemory(device.erasable).abandon(ledger.ends(device.id));
    const state = this.#state;
    if (open.isClosed || state.kind !== "catching-up") return;
    storage.lastRestore.finish();
    // Only now does the ledger show the sessions that this device joined after the backup.
    storage.roles.revokeAll();
    this.#state = { kind: "caught-up" };
    try {
      afterRestoring(open);
      stampFolder(options, storage.disk.files);
    } catch (error) {
      this.#state = state;
      throw error;
    }
    state.catchUp.close();
    await this.#listener.onCaughtUp();
  }
}

/**
 * Returns the relay channel's state as `CatchUp` should see it. If events have expired at the
 * relay (`incomplete`), a voter waits until another member is connected to supply them. A sole
 * device or a guardian may meet nobody for a year, so it gets `empty`, and continues with the
 * records that the relay keeps permanently.
 */
function channelState(open: DeviceContext): ChannelState {
  const state = open.relay?.state() ?? "empty";
  if ((state === "incomplete" || state === "locked-out") && isBeforeRecovery(open)) return "empty";
  const waitsForPeer = hasPeerToAsk(open) && open.network.connected.length === 0;
  return state === "incomplete" && !waitsForPeer ? "empty" : state;
}

/**
 * Returns true if a restored device's backup predates a recovery: a guardian or a kit has endorsed
 * one for this constitution, and a later channel key is announced. The device cannot read the new channel,
 * so it must finish catching up without it in order to adopt the recovery.
 */
export function isBeforeRecovery({ ledger, relay }: DeviceContext): boolean {
  if (relay?.accountChannel.board.laterNotice() === undefined) return false;
  return endorsements
    .read(ledger)
    .some(
      ({ author, payload }) =>
        payload.base === ledger.state.constitution.hash &&
        ledger.state.member(author)?.kind === "guardian",
    );
}

/** Whether this device can expect another to supply the events that have expired at the relay. */
export function hasPeerToAsk(open: DeviceContext): boolean {
  const voters = voterIds(open);
  return voters.length > 1 && voters.includes(open.device.id);
}
