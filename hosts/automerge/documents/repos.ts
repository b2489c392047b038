/**
 * Manages the automerge-repo `Repo`s that use a device's documents: decides when each is sent a
 * document, and collects their latest changes into the library, the device's own copy. The library
 * stores a document as *parts*, which are chunks of Automerge changes. A `repo.find` may be kept
 * waiting while the relay can still deliver the document or a newer state of it.
 */
import type { ProtocolError } from "../../../dsl/errors/errors.ts";
import { Notifier } from "../../../runtime/time/notifier.ts";
import { waitUntil } from "../../../runtime/time/wait-until.ts";
import type { WaitOptions } from "../../../runtime/time/wait-until.ts";
import type { DeviceContext } from "../../device/context/device-context.ts";
import type { DocumentLibrary } from "../../device/documents/library.ts";
import type { DocumentLog } from "../../device/documents/log.ts";
import type { Handover } from "./handover.ts";
import { PacedPort } from "./paced-port.ts";
import { RepoPeer } from "./repo-peer.ts";
import type { EphemeralMessage, RepoPort } from "./paced-port.ts";

/**
 * How many epochs (seconds by default) `repo.find` waits for the relay. `copy` applies if the
 * device has a copy, `offline` if it is offline without one, and `part` if only some of the
 * document has arrived. A `Repo` times out after a minute.
 */
const FIND_WAIT_EPOCHS = { copy: 2, offline: 5, part: 45 };
/**
 * How many epochs `repo.find` waits for the next piece of another device's upload that is under
 * way.
 */
const NEXT_PIECE_EPOCHS = 30;
/**
 * How many epochs `repo.find` waits for an upload to begin, after a change from another device that
 * may link to the document.
 */
const NEXT_UPLOAD_EPOCHS = 3;
/**
 * Milliseconds to wait for a new `Repo` to connect, which it does only after loading its storage's
 * id.
 */
const CONNECT_WAIT_MS = 3000;
/** Milliseconds to wait for a `Repo` to ask its `sharePolicy` about a new document. */
const POLICY_WAIT_MS = 50;
/** Milliseconds to wait for a polled `Repo`, which may first ask its `shareConfig` or its storage. */
const ANSWER_WAIT_MS = 3000;
/** Milliseconds after an edit at which a `Repo` is asked for it, unless it has sent it by then. */
const POLL_AFTER_MS = 1000;

export class Repos {
  /**
   * One test per unconnected adapter, which returns true if a `Repo` has taken the adapter and will
   * connect it.
   */
  readonly connecting: Set<() => boolean> = new Set();
  readonly #open: DeviceContext;
  readonly #library: DocumentLibrary;
  readonly #peers = new Set<RepoPeer>();
  /** Notifies `collect` when a `Repo` connects. */
  readonly #arrivals = new Notifier();
  /** The ids of the documents that the device had before it began to read the relay. */
  readonly #heldAtStart: ReadonlySet<string>;
  /** True if the device has at some time read all that it expected from the relay. */
  #wasCurrent = false;
  /** The function that cancels the next poll of each `Repo` with a recent edit. */
  readonly #duePolls = new Map<RepoPeer, () => void>();

  constructor(open: DeviceContext, library: DocumentLibrary) {
    this.#open = open;
    this.#library = library;
    this.#heldAtStart = new Set([...library.documents.keys()].filter((id) => this.#hasParts(id)));
  }

  /** True if every `Repo` that has taken an adapter has also connected it. */
  get areConnected(): boolean {
    return ![...this.connecting].some((isPending) => isPending());
  }

  has(peer: RepoPeer): boolean {
    return this.#peers.has(peer);
  }

  attach(port: RepoPort, handover: Handover): RepoPeer {
    const peer = new RepoPeer(this.#library, new PacedPort(port, this.#open.clock), handover);
    this.#peers.add(peer);
    this.#arrivals.notify();
    return peer;
  }

  /** Disconnects a `Repo`, after collecting its last changes. */
  async detach(peer: RepoPeer): Promise<void> {
    await this.#collectFrom([peer]);
    this.#drop(peer);
  }

  /** Schedules a poll, so that a document is saved and sent also while it is edited without pause. */
  pollSoon(peer: RepoPeer): void {
    if (!this.#peers.has(peer) || this.#duePolls.has(peer)) return;
    const poll = (): void => {
      this.#duePolls.delete(peer);
      peer.handover.poll(peer);
    };
    this.#duePolls.set(peer, this.#open.clock.at(this.#epochAfterMs(POLL_AFTER_MS), poll));
  }

  /**
   * Moves the changes that the `Repo`s have made so far to the library, the device's own copy of
   * its documents, as far as they respond. It waits briefly for a `Repo` that has not connected.
   * Returns an error if the library may lack a change.
   * @param own the caller's latest connection, which counts even if it has closed
   */
  async collect(own?: RepoPeer): Promise<ProtocolError | undefined> {
    const deadline = { time: this.#open.clock, epoch: this.#epochAfterMs(CONNECT_WAIT_MS) };
    await waitUntil(() => this.areConnected, { watch: this.#arrivals.watch, deadline });
    return this.#collectFrom([...this.#peers], own);
  }

  /** Like `collect`, but waits for a `Repo` that has not connected until `signal` fires. */
  async collectAll(
    own: RepoPeer | undefined,
    signal: AbortSignal,
  ): Promise<ProtocolError | undefined> {
    await waitUntil(() => this.areConnected, { watch: this.#arrivals.watch, signal });
    return this.#collectFrom([...this.#peers], own);
  }

  /**
   * Sends a document's new parts to the `Repo`s that have it open. If none has, it is sent only if
   * it needs a snapshot or `isNeeded` is true.
   */
  update(id: string, isNeeded: boolean = false): void {
    const peers = [...this.#peers].filter((peer) => peer.hasOpened(id));
    const mustOpen = isNeeded || this.#library.documents.get(id)?.needsSnapshot === true;
    for (const peer of peers.length === 0 && mustOpen ? this.#peers : peers) peer.update(id);
  }

  /**
   * Asks a `Repo` which of these changes its document has. Returns false if there is no `Repo` or
   * no such document.
   */
  ask(id: string, changes: readonly string[]): boolean {
    const [peer] = this.#hasParts(id) ? this.#peers : [];
    peer?.ask(id, changes);
    return peer !== undefined;
  }

  /**
   * Answers the `Repo`s' requests for documents, except those that should wait longer for the
   * relay.
   * @param isFinal true if the device has read all that the relay holds
   * @param log the log that other devices post to
   * @returns the epoch in which to check the remaining requests again
   */
  answer(isFinal: boolean, log: DocumentLog | undefined): number {
    const { time, relay } = this.#open;
    const now = time.epoch();
    let next = Infinity;
    this.#wasCurrent ||= isFinal;
    for (const peer of this.#peers)
      for (const [id, since] of peer.requests()) {
        const isConnected = relay?.isConnected() === true;
        const isDue = isFinal || now >= since + this.#epochsToWaitFor(id, isConnected);
        const mayArrive = isConnected && !this.#hasParts(id) && now < expectedUntil(log, id, since);
        if (isDue && !mayArrive) peer.answer(id);
        else next = now + 1;
      }
    return next;
  }

  broadcast(id: string, message: EphemeralMessage, except?: RepoPeer): void {
    for (const peer of this.#peers)
      if (peer !== except && peer.hasOpened(id)) peer.port.broadcast(id, message);
  }

  close(): void {
    for (const peer of this.#peers) this.#drop(peer);
  }

  #drop(peer: RepoPeer): void {
    this.#duePolls.get(peer)?.();
    this.#duePolls.delete(peer);
    if (this.#peers.delete(peer)) peer.close();
  }

  #epochsToWaitFor(id: string, isConnected: boolean): number {
    const isHeld = this.#hasParts(id);
    if (isHeld && (this.#wasCurrent || this.#heldAtStart.has(id))) return FIND_WAIT_EPOCHS.copy;
    if (!isConnected) return FIND_WAIT_EPOCHS.offline;
    return isHeld ? FIND_WAIT_EPOCHS.part : Infinity;
  }

  #hasParts(id: string): boolean {
    return (this.#library.documents.get(id)?.parts.length ?? 0) > 0;
  }

  async #collectFrom(
    peers: readonly RepoPeer[],
    own?: RepoPeer,
  ): Promise<ProtocolError | undefined> {
    const { clock } = this.#open;
    const end = this.#epochAfterMs(POLICY_WAIT_MS);
    await new Promise<void>((resolve) => clock.at(end, resolve, "deadline"));
    const deadline = (): WaitOptions["deadline"] => ({
      time: clock,
      epoch: this.#epochAfterMs(ANSWER_WAIT_MS),
    });
    const errors = await Promise.all(
      [...new Set([...(own ? [own] : []), ...peers])]
        .filter((peer) => peer === own || !peer.isClosed)
        .map((peer) => peer.handover.collect(peer, deadline)),
    );
    return errors.find((error) => error !== undefined);
  }

  #epochAfterMs(ms: number): number {
    const { clock } = this.#open;
    return clock.epoch() + Math.floor(ms / (clock.epochMs ?? 1000));
  }
}

/**
 * Returns the epoch until which another device may still be posting the document `id`. A change
 * that contains a document's URL can arrive before that document. The wait counts from
 * `lastForeignAt`, when this device last read a piece of another device's upload.
 */
function expectedUntil(log: DocumentLog | undefined, id: string, requestedAt: number): number {
  if (log === undefined) return -Infinity;
  const isUnderWay = log.announced.has(id) || !log.isBetweenUploads;
  return isUnderWay
    ? log.lastForeignAt + NEXT_PIECE_EPOCHS
    : Math.min(log.lastForeignAt, requestedAt) + NEXT_UPLOAD_EPOCHS;
}
