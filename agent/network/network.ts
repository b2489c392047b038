/**
 * Connects a device with the others of its account. Whatever way a connection came about, the other end proves first
 * which device it is; then the two ledgers are kept equal, and the application can send messages of its own.
 */
import { ProtocolError } from "../../dsl/errors.ts";
import { concatBytes, utf8ToBytes } from "../../runtime/crypto/hash.ts";
import type { Device } from "../../runtime/event/device.ts";
import type { MemoryLedger } from "../../runtime/ledger/memory.ts";
import { atOnce } from "../../runtime/store/files.ts";
import type { AfterWriting } from "../../runtime/store/files.ts";
import type { Channel } from "../../runtime/sync/channel.ts";
import { Inbox } from "../../runtime/sync/inbox.ts";
import { replicate } from "../../runtime/sync/replicator.ts";
import { secureChannel } from "../../runtime/sync/secure-channel.ts";
import type { TimeSource } from "../../runtime/time/time-source.ts";
import type { Signals } from "./data-channel.ts";

/** Options of the `DeviceNetwork` constructor. */
export interface DeviceNetworkOptions {
  /** This device's id and keys, with which it authenticates itself. */
  readonly device: Device;
  /** The replica to synchronize. Its membership decides which peers are accepted. */
  readonly ledger: MemoryLedger;
  /** The clock for handshake timeouts, pings and periodic synchronization. */
  readonly time: TimeSource;
  /** Receives the reason when a connection fails or is refused, such as one from a stranger. */
  readonly onRefusal?: (error: unknown) => void;
  /** Called when `connected` has changed. */
  readonly onChange?: () => void;
  /** The address at which this device accepts direct connections. It is sent to connected peers. */
  readonly address?: string;
  /** Opens a direct connection to a peer's `address`. `Home` uses a WebSocket. */
  readonly dial?: (address: string) => Promise<Channel>;
  /**
   * Negotiates a direct connection to a peer without an address, as `Home` does with WebRTC in browsers. `signals`
   * carries the negotiation, and `calls` is true on exactly one side.
   */
  readonly findLine?: (signals: Signals, calls: boolean) => Promise<Channel>;
  /** Holds outgoing messages back until earlier writes are durable. By default, they are sent at once. */
  readonly afterWriting?: AfterWriting;
}

/** The transport of a connection. A direct connection is preferred to one through the relay. */
export type Way = "direct" | "relayed";

/** So long the other end has to prove who it is, in epochs. */
const PROOF_WITHIN = 10;
/** Ledgers are compared so often, in epochs: that finds what was lost on the way. */
const COMPARE_EVERY = 10;
/** A direct line is pinged so often, in epochs, and closed after so many pings without a word. `Meeting` watches the others. */
const PING_EVERY = 2;
const MOST_UNANSWERED = 3;
/** Of each way to one device; the oldest makes room. */
const MOST_LINES = 4;

/** Of one message of the application: it fits a frame on every kind of line. */
const MAX_MESSAGE_BYTES = 500_000;

/** What a message is about: its first byte says it. */
const [LEDGER, APPLICATION, ADDRESS, SIGNAL, PING, PONG] = [0, 1, 2, 3, 4, 5];

interface Line {
  readonly way: Way;
  readonly channel: Channel;
  /** What the other device says of the ledger, while this is the best line. */
  readonly inbox: Inbox;
}

/** A device's authenticated, encrypted connections to the other members. It replicates the ledger over them. */
export class DeviceNetwork {
  readonly #options: DeviceNetworkOptions;
  /** By the peers' ids, the best line first. */
  readonly #lines = new Map<string, readonly Line[]>();
  /** What runs over the best line to a peer. */
  readonly #replicators = new Map<string, { readonly line: Line; readonly close: () => void }>();
  readonly #inboxes = new Map<string, Inbox>();
  /** Ids of the devices that it is about to reach directly. */
  readonly #dialled = new Set<string>();
  /** Gives up the connections whose other end is still to prove who it is. */
  readonly #unproved = new Set<AbortController>();
  readonly #unsubscribe: () => void;
  #isClosed = false;

  constructor(options: DeviceNetworkOptions) {
    this.#options = options;
    const { ledger } = options;
    this.#unsubscribe = ledger.subscribe(() => this.disconnectFormer(), {
      session: ledger.account,
    });
  }

  /** Ids of the devices that this one is connected with. */
  get connected(): readonly string[] {
    return [...this.#lines.keys()];
  }

  /** Whether the connection to a device is direct or relayed; `undefined` if there is none. */
  wayTo(peer: string): Way | undefined {
    return this.#lines.get(peer)?.[0]?.way;
  }

  /** Authenticates a new connection and uses it. It is closed if the other end is not a member of the account. */
  add(channel: Channel, way: Way): void {
    const { device, ledger, time, onRefusal, afterWriting } = this.#options;
    if (this.#isClosed) return channel.close();
    const giving = new AbortController();
    this.#unproved.add(giving);
    const cancel = time.at(time.epoch() + PROOF_WITHIN, () => giving.abort());
    secureChannel(heldBack(channel, afterWriting), { device, ledger, signal: giving.signal })
      .then(({ peer, channel: secure }) => this.#addLine(peer, secure, way))
      .catch((error: unknown) => onRefusal?.(error))
      .finally(() => {
        cancel();
        this.#unproved.delete(giving);
      });
  }

  /**
   * An end-to-end encrypted channel for the application's messages to and from another device. Messages are dropped
   * while the two are not connected.
   *
   * @throws ProtocolError `InvalidInput` if the account has no such device. `send` throws it for more than 500,000
   *   bytes
   */
  connect(peer: string): Channel {
    if (this.#options.ledger.state.member(peer) === undefined) {
      throw new ProtocolError({
        code: "InvalidInput",
        what: `the account has no device '${peer}'`,
        todo: "Connect to one of its members",
      });
    }
    return this.#inboxOf(peer).channel({
      send: (message) => {
        requireShort(message, peer);
        this.#lines.get(peer)?.[0]?.channel.send(about(APPLICATION, message));
      },
      close: () => {
        this.#inboxOf(peer).close();
        this.#inboxes.delete(peer);
      },
    });
  }

  /** Closes all connections and accepts no new ones. */
  close(): void {
    this.#isClosed = true;
    for (const giving of this.#unproved) giving.abort();
    this.#unsubscribe();
    for (const { channel } of [...this.#lines.values()].flat()) channel.close();
  }

  #inboxOf(peer: string): Inbox {
    const inbox = this.#inboxes.get(peer) ?? new Inbox();
    this.#inboxes.set(peer, inbox);
    return inbox;
  }

  #addLine(peer: string, channel: Channel, way: Way): void {
    const [inbox, signals] = [new Inbox(), new Inbox()];
    const line = { way, channel, inbox };
    // The newest first: the other device may have gone and come back before anybody noticed.
    const all = [line, ...(this.#lines.get(peer) ?? [])];
    const [direct, relayed] = [all.filter(isDirect), all.filter((each) => !isDirect(each))];
    this.#use(peer, [...direct, ...relayed]);
    for (const lines of [direct, relayed]) lines[MOST_LINES]?.channel.close();
    channel.onMessage((message) => {
      const content = message.subarray(1);
      // The other device may take another line for the best.
      if (message[0] === LEDGER) this.#lines.get(peer)?.[0]?.inbox.receive(content);
      else if (message[0] === APPLICATION) this.#inboxOf(peer).receive(content);
      else if (message[0] === ADDRESS) this.#dial(peer, content);
      else if (message[0] === SIGNAL) signals.receive(content);
      else if (message[0] === PING) channel.send(Uint8Array.of(PONG));
    });
    if (way === "relayed") this.#announce(channel);
    else this.#watch(channel);
    const signal = (message: Uint8Array): void => channel.send(about(SIGNAL, message));
    if (way === "relayed") this.#findLine(peer, { send: signal, next: () => signals.next() });
    channel.onClose(() => {
      inbox.close();
      signals.close();
      this.#use(
        peer,
        (this.#lines.get(peer) ?? []).filter((each) => each !== line),
      );
    });
  }

  /** Says now and then where this device is: that can be lost on the way, and so can the line that came of it. */
  #announce(channel: Channel): void {
    const { address } = this.#options;
    if (address === undefined) return;
    this.#repeat(channel, COMPARE_EVERY, () => channel.send(about(ADDRESS, utf8ToBytes(address))));
  }

  /** Closes a line that is half-open, so that the next one is used. It counts pings: a clock that jumps closes nothing. */
  #watch(channel: Channel): void {
    let unanswered = 0;
    channel.onMessage(() => (unanswered = 0));
    this.#repeat(channel, PING_EVERY, () => {
      unanswered += 1;
      if (unanswered > MOST_UNANSWERED) channel.close();
      else channel.send(Uint8Array.of(PING));
    });
  }

  /** Now, and every so many epochs until the channel is closed. */
  #repeat(channel: Channel, epochs: number, task: () => void): void {
    const { time } = this.#options;
    let cancel: () => void;
    const run = (): void => {
      cancel = time.at(time.epoch() + epochs, run);
      task();
    };
    run();
    channel.onClose(() => cancel());
  }

  /** Has the two speak without anybody in between, and again when that line is lost. */
  #findLine(peer: string, signals: Signals): void {
    const { findLine, device, onRefusal } = this.#options;
    findLine?.(signals, device.id < peer)
      .then((channel) => {
        channel.onClose(() => this.#findLine(peer, signals));
        return this.add(channel, "direct");
      })
      .catch((error: unknown) => onRefusal?.(error));
  }

  /** Of two devices that others can reach, one connects to the other. */
  #dial(peer: string, theirs: Uint8Array): void {
    const { dial, device, address, onRefusal } = this.#options;
    const isConnected = this.#lines.get(peer)?.some(isDirect) === true;
    const isCalled = address !== undefined && device.id > peer;
    if (dial === undefined || isConnected || isCalled) return;
    // A device that says thousands is not to have this one call at thousands of doors.
    if (this.#dialled.has(peer)) return;
    this.#dialled.add(peer);
    dial(new TextDecoder().decode(theirs))
      .then((channel) => this.add(channel, "direct"))
      .catch((error: unknown) => onRefusal?.(error))
      .finally(() => this.#dialled.delete(peer));
  }

  /** Keeps the two ledgers equal over the best of these. */
  #use(peer: string, lines: readonly Line[]): void {
    const [best] = lines;
    if (best === undefined) this.#lines.delete(peer);
    else this.#lines.set(peer, lines);
    const before = this.#replicators.get(peer);
    if (before?.line === best) return;
    if (before === undefined || best === undefined) this.#options.onChange?.();
    before?.close();
    this.#replicators.delete(peer);
    if (best === undefined) return;
    const { ledger, time } = this.#options;
    const every = { time, epochs: COMPARE_EVERY };
    const send = (message: Uint8Array): void => best.channel.send(about(LEDGER, message));
    const channel = best.inbox.channel({ send, close: () => best.channel.close() });
    const replicator = replicate(ledger, channel, peer, { every });
    this.#replicators.set(peer, { line: best, close: () => replicator.close() });
  }

  /** Closes the connections to devices that have been removed from the account. */
  disconnectFormer(): void {
    for (const [peer, lines] of this.#lines)
      if (this.#options.ledger.state.member(peer) === undefined)
        for (const { channel } of lines) channel.close();
  }
}

function isDirect({ way }: Line): boolean {
  return way === "direct";
}

function heldBack(channel: Channel, afterWriting: AfterWriting = atOnce): Channel {
  return { ...channel, send: (message) => afterWriting(() => channel.send(message)) };
}

function requireShort({ length }: Uint8Array, peer: string): void {
  if (length <= MAX_MESSAGE_BYTES) return;
  throw new ProtocolError({
    code: "InvalidInput",
    what: `a message to ${peer} has ${length} bytes`,
    todo: `Send it in pieces of at most ${MAX_MESSAGE_BYTES}`,
  });
}

function about(what: number, message: Uint8Array): Uint8Array {
  return concatBytes(Uint8Array.of(what), message);
}
