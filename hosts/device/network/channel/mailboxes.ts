/**
 * Chooses between the two kinds of *mailbox*, the storage at the relay that carries events to
 * offline devices. The log mailbox is used if the relay has logs, and the Automerge mailbox
 * otherwise. Both are used once an Automerge client has opened the channel: a device with a
 * `relayAdapter`, or one of version 0.1, whose events may still be there.
 */
import { automergeMarker } from "../../../wire/log-client.ts";
import type { NegotiatedClient } from "../../../wire/log-client.ts";
import { LogMailbox } from "./log-mailbox.ts";
import type { LogMailboxOptions } from "./log-mailbox.ts";
import { Mailbox } from "./mailbox.ts";

interface MailboxesOptions extends LogMailboxOptions {
  readonly relay: NegotiatedClient;
}

export class Mailboxes {
  readonly #options: MailboxesOptions;
  /** The id of a side log that is non-empty while an Automerge client uses this channel. */
  readonly #marker: string;
  readonly #stops: readonly ((() => void) | undefined)[];
  #markerCursor = "";
  #log: LogMailbox | undefined;
  #automerge: Mailbox | undefined;

  constructor(options: MailboxesOptions) {
    const { relay, relayChannel } = options;
    const logs = relay.logs?.();
    this.#options = options;
    // "letters 0" names the first document of the Automerge mailbox, which every Automerge client
    // opens.
    this.#marker = automergeMarker(relayChannel.document("letters 0"));
    this.#stops = [
      logs?.read(this.#marker, "", ({ cursor }) => {
        this.#markerCursor = cursor;
        if (cursor !== "") this.#openAutomerge();
      }),
      relay.onFallback?.(() => {
        this.#openAutomerge();
        this.#log?.close();
        this.#log = undefined;
      }),
    ];
    if (logs === undefined) this.#openAutomerge();
    else this.#log = new LogMailbox(logs, options);
  }

  /**
   * The progress of reading the events that the relay stores for offline devices. It is the log
   * mailbox's state, unless that has loaded and Automerge is in use too. `empty` means that the
   * Automerge mailbox has sent nothing yet.
   */
  get state(): LogMailbox["state"] | "empty" {
    const state = this.#log?.state;
    if (state !== undefined && (state === "loading" || this.#automerge === undefined)) return state;
    return this.#automerge?.isLoaded === true ? "loaded" : "empty";
  }

  /** Returns true if either mailbox may hold messages that this device has not read. */
  isBehind(): boolean {
    return this.#log?.isBehind === true || this.#automerge?.isBehind() === true;
  }

  /** See `LogMailbox.hasGap`. */
  get hasGap(): boolean {
    return this.#log?.hasGap === true;
  }

  /** Returns true if this device's event has not been read back from the log mailbox yet. */
  isUnsent(hash: string): boolean {
    return this.#log?.fresh.has(hash) === true;
  }

  check(): void {
    this.#log?.check();
  }

  /**
   * Notes a new connection to the relay, after which stored Automerge messages may still be
   * arriving.
   */
  noteConnection(): void {
    this.#automerge?.noteConnection();
  }

  get usesAutomerge(): boolean {
    return this.#automerge !== undefined;
  }

  /** Stops using the Automerge mailbox until an Automerge client returns. Other devices stop when they next open. */
  async retireAutomerge(): Promise<void> {
    const logs = this.#options.relay.logs?.();
    if (logs === undefined || this.#automerge === undefined) return;
    this.#automerge.close();
    this.#automerge = undefined;
    await logs.truncate(this.#marker, this.#markerCursor);
  }

  /** Sends this device's latest events now, since it may not be online again for days. */
  flush(): void {
    this.#log?.flush();
    this.#automerge?.flush();
  }

  close(): void {
    for (const stop of this.#stops) stop?.();
    this.#log?.close();
    this.#automerge?.close();
  }

  #openAutomerge(): void {
    this.#automerge ??= new Mailbox(this.#options, this.#log?.fresh);
    this.#options.onLoaded();
  }
}
