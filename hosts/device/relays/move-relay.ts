/**
 * Implements `Home.moveRelay`: copies the documents to the new relay, announces the move at both
 * relays, and waits until this device has followed.
 */
import { equalBytes } from "../../../runtime/crypto/hash.ts";
import { OLDEST_RELEASE } from "../../../runtime/ledger/format-support.ts";
import type { NegotiatedClient } from "../../wire/log-client.ts";
import { voterIds } from "../account/calls.ts";
import { partsOf } from "../account/device.ts";
import type { PendingWork } from "../account/reconcile.ts";
import { whileMember } from "../account/refusal.ts";
import { idsOf } from "../account/sharing.ts";
import type { RelayConnection } from "../network/account-relay.ts";
import { readAddress } from "../transport/pasted.ts";
import { copyLogs } from "../documents/copy.ts";
import { documentCustody } from "../documents/custody.ts";
import { availableKeys } from "../documents/key-ring.ts";
import { noteUncopied } from "../documents/uncopied-relays.ts";
import type { OpenDevice } from "../context/lifecycle.ts";
import { moveNotes } from "../account/recovery-set/recovery-set.ts";

/** The timeout of each step of a move to another relay, in epochs. */
const STEP_WAIT = 60;
const NAME = "moving the relay";

export async function moveRelay(
  open: OpenDevice,
  address: string,
  signal?: AbortSignal,
): Promise<void> {
  const url = readAddress(address, open.options);
  await open.ready(signal);
  open.require(NAME);
  const { ledger, relay } = open;
  if (relay === undefined)
    throw open.error(
      "InvalidState",
      "this account has no relay to move from",
      "Pass `relay` to Home.open (aura device open --relay) to give it one",
    );
  await whileMember(partsOf(open.account), NAME, signal, async (stop) => {
    const ids = idsOf(ledger.state.constitution.members);
    await open.requireRelease(NAME, ids, OLDEST_RELEASE, stop);
    const move = new RelayMove(open, relay, stop);
    const hide = open.reconciler.show(() => ({ kind: "call", subject: NAME, ...move.awaited() }));
    try {
      await move.prepare();
      await move.copyDocuments(url);
      await move.to(url);
      await move.sendDocuments();
    } finally {
      hide();
    }
  });
}

/** The members that a step of the move waits for, or else the relay, in words. */
type Awaited = Pick<PendingWork, "waitingFor" | "error">;

function relayAwaited(label: "current" | "new"): Awaited {
  return { waitingFor: [], error: `Waiting for the ${label} relay` };
}

class RelayMove {
  /** Describes the current step's wait. */
  awaited = (): Awaited => relayAwaited("current");
  readonly #open: OpenDevice;
  readonly #relay: RelayConnection;
  readonly #signal: AbortSignal | undefined;

  constructor(open: OpenDevice, relay: RelayConnection, signal: AbortSignal | undefined) {
    this.#open = open;
    this.#relay = relay;
    this.#signal = signal;
  }

  /**
   * Waits until this device has read the current relay, and no removed device knows the channel key
   * under which the new URL will be announced.
   */
  async prepare(): Promise<void> {
    await this.#wait(
      () => this.#hasReadRelay(),
      "the current relay is unreachable, so the other devices cannot be told",
      "If it is permanently unavailable, pass the new URL as `relay` to Home.open (aura device open --relay) on each device, and then on each guardian",
    );
    const isRotated = (): boolean =>
      this.#relay.place().left >= this.#open.ledger.state.constitution.former.length;
    // Any voter rotates the key, after a delay that depends on its rank.
    this.awaited = () => ({
      waitingFor: voterIds(this.#open),
      error: "Waiting for the relay channel's new key, after the removal of a member",
    });
    await this.#wait(
      isRotated,
      "a removed device still knows the relay channel's key",
      "Bring another device online and try again",
    );
  }

  /**
   * Copies the document logs to the new relay, before the move is announced. If the copy is
   * incomplete, it notes on the ledger that documents remain at the old relay, so that the devices
   * fetch them later.
   */
  async copyDocuments(url: string): Promise<void> {
    const open = this.#open;
    const from = this.#relay.place().url;
    if (url === from || this.#relay.client.logs?.() === undefined) return;
    const keys = await availableKeys(open, this.#signal, (senders) => {
      this.awaited = () => ({ waitingFor: senders() });
    });
    this.awaited = () => relayAwaited("new");
    const isCopied = await this.#withConnections([from, url], async (source, target, errors) => {
      const old = source.logs?.();
      const next = target.logs?.();
      if (old === undefined || next === undefined) return false;
      const copy: { steps: number; isWhole?: boolean } = { steps: 0 };
      const onProgress = (): void => void (copy.steps += 1);
      void copyLogs({ keys: keys.all, from: old, to: next, onProgress })
        .then(
          (isWhole) => (copy.isWhole = isWhole),
          (error: unknown) => errors.push(error),
        )
        .finally(() => open.notify());
      const hasCopyEnded = (): boolean =>
        copy.isWhole !== undefined || target.logs?.() === undefined;
      while (!hasCopyEnded()) {
        if (errors.length > 0) throw errors[0];
        const { steps } = copy;
        await this.#wait(
          () => hasCopyEnded() || errors.length > 0 || copy.steps > steps,
          "the new relay did not confirm the move, or the current one did not deliver the documents",
          "Check that both are running, and call moveRelay again",
        );
      }
      return copy.isWhole === true;
    });
    if (!isCopied || !keys.isComplete) noteUncopied(open, this.#relay);
  }

  /**
   * Announces the account's move to the relay at `url`, there and at the old relay, and waits until
   * this device has switched and uploaded the account's records.
   */
  async to(url: string): Promise<void> {
    const relay = this.#relay;
    const from = relay.place().url;
    const { accountChannel } = relay;
    const { moves } = accountChannel;
    const { arrival, departure } = moves.announce(from, url, this.#open.time.epoch());
    const postAtNew = (message: Uint8Array): Promise<readonly Uint8Array[]> =>
      this.#appendAndConfirm(url, moves.channel, message, "new");
    // See `moves.ts` for the order of the announcements.
    const isReturn = url !== from && moves.hasLeft(await postAtNew(moves.probe()));
    if (!isReturn) await postAtNew(arrival);
    if (url !== from) {
      // Record the move even if the relay does not confirm the announcement, which may still take
      // effect.
      await this.#appendAndConfirm(from, moves.channel, departure, "current").finally(() => {
        if (!this.#open.isClosed) moveNotes.write(this.#open, { epoch: this.#open.time.epoch() });
      });
      // Also post the membership votes at the old relay, where no device will post events again.
      // They follow the announcement, so that they cannot use up the quota that it needs.
      accountChannel.board.announcer.postMembership();
    }
    this.awaited = () => relayAwaited("new");
    // Stop waiting if the documents have filled the new relay's quota. That is reported to
    // `onError`, and the device keeps trying.
    const isFull = (): boolean => relay.accountChannel.storedSets.isRefused;
    await this.#wait(
      () =>
        relay.place().url === url &&
        this.#hasReadRelay() &&
        (relay.accountChannel.storedSets.isComplete || isFull()),
      "the move was announced, but the new relay stopped answering or another change came first",
      "Call moveRelay again",
    );
    if (isReturn) await postAtNew(arrival);
    let isOldMailboxRetired = false;
    relay.accountChannel.mailboxes.retireAutomerge().then(
      () => (isOldMailboxRetired = true),
      () => undefined,
    );
    await this.#wait(
      () => isOldMailboxRetired || isFull(),
      "the account has moved, but the new relay stopped answering",
      "Call moveRelay again",
    );
  }

  /** Sends this device's unsent changes to the new relay. */
  sendDocuments(): Promise<void> {
    const custody = documentCustody(this.#open);
    this.awaited = () => {
      const waitingFor = custody.keySenders;
      return waitingFor.length > 0 ? { waitingFor } : relayAwaited("new");
    };
    return custody.send(this.#signal);
  }

  #hasReadRelay(): boolean {
    return !["disconnected", "loading"].includes(this.#relay.accountChannel.state);
  }

  /**
   * Appends a message at a relay, and confirms it by reading it back on a second connection,
   * because an Automerge sync server acknowledges nothing. Returns the log's messages.
   */
  async #appendAndConfirm(
    url: string,
    channel: string,
    message: Uint8Array,
    relayLabel: "current" | "new",
  ): Promise<readonly Uint8Array[]> {
    this.awaited = () => relayAwaited(relayLabel);
    const seen: Uint8Array[] = [];
    const isStored = (): boolean => seen.some((each) => equalBytes(each, message));
    await this.#withConnections([url, url], async (writer, reader, errors) => {
      reader.log(channel).read((messages) => seen.push(...messages));
      writer.log(channel).append(message);
      await this.#wait(
        () => isStored() || errors.length > 0,
        `the ${relayLabel} relay did not confirm the move`,
        "Check that it is running, and call moveRelay again",
      );
      if (!isStored()) throw errors[0];
    });
    return seen;
  }

  /**
   * Runs `work` with a new connection to each of the two URLs, and an array that collects the
   * connections' errors.
   */
  async #withConnections<Result>(
    [one, other]: readonly [string, string],
    work: (one: NegotiatedClient, other: NegotiatedClient, errors: unknown[]) => Promise<Result>,
  ): Promise<Result> {
    const errors: unknown[] = [];
    const connect = (url: string): Promise<NegotiatedClient> =>
      this.#open.connectTo(url, (error) => void errors.push(error));
    const clients = [await connect(one), await connect(other)] as const;
    try {
      return await work(...clients, errors);
    } finally {
      await Promise.all(clients.map((client) => client.close()));
    }
  }

  /**
   * Waits for the condition. Throws `Timeout`, with `what` and `todo` as its message, after
   * `STEP_WAIT`. Also throws if the call is cancelled or the device closes.
   */
  async #wait(condition: () => boolean, what: string, todo: string): Promise<void> {
    const open = this.#open;
    const deadline = open.time.epoch() + STEP_WAIT;
    while (open.time.epoch() < deadline) {
      const holds = await open.until(condition, 1, this.#signal);
      open.requireOpen();
      if (this.#signal?.aborted === true)
        throw open.aborted(
          "Cancelled",
          "moveRelay was cancelled",
          "A move that was already announced still takes effect; call moveRelay again to change it",
        );
      if (holds) return;
    }
    throw open.error("Timeout", what, todo);
  }
}
