/**
 * A device's connection to a relay: any sync server of the Automerge ecosystem. An account has a room there, which moves
 * when a device leaves (`AccountRoom`). In it, devices that are there at the same time find each other (`Meeting`), and
 * leave events for those that are not (`Mailbox`).
 */
import * as Automerge from "@automerge/automerge/slim";
import { Repo } from "@automerge/automerge-repo/slim";
import type { NetworkAdapterInterface } from "@automerge/automerge-repo/slim";
import { WebSocketClientAdapter } from "@automerge/automerge-repo-network-websocket";
import { ProtocolError } from "../../dsl/errors.ts";
import { atOnce } from "../../runtime/store/files.ts";
import { AccountRoom } from "./account-room.ts";
import type { AccountRoomOptions } from "./account-room.ts";
import { Meeting } from "./meeting.ts";
import type { MeetingOptions } from "./meeting.ts";
import { requireAddress } from "./place.ts";
import type { RelayAccess, RelayPlace, RoomSecret } from "./place.ts";
import { Room } from "./room.ts";

/** Where an account meets. */
export type AccountPlace = RelayPlace & RoomSecret;

export interface RelayOptions
  extends RelayAccess, Omit<AccountRoomOptions, "repo" | "kept" | "keep"> {
  /** Keeps where the account meets from now on. */
  readonly keep: (place: AccountPlace) => void;
}

/** A device at a relay. */
export interface RelayConnection {
  /** Where its account meets now. */
  readonly place: () => AccountPlace;
  readonly leave: () => Promise<void>;
}

/** Milliseconds until it connects again, where the connection was lost. */
const RETRY_MS = 1000;

/** Connects a device with its account by way of a relay. */
export async function connectRelay(
  { url, ...kept }: AccountPlace,
  { keep, ...options }: RelayOptions,
): Promise<RelayConnection> {
  const { repo, leave } = await enter(url, options);
  const room = new AccountRoom({ ...options, repo, kept, keep: (next) => keep({ url, ...next }) });
  return {
    place: () => ({ url, ...room.kept }),
    leave: () => {
      room.close();
      return leave();
    },
  };
}

/**
 * Connects two devices that have no account together yet: the one invites the other.
 *
 * @returns how to leave
 */
export async function meetAtRelay(
  { url, roomKey }: RelayPlace,
  options: Omit<MeetingOptions, "repo" | "room"> & Entering,
): Promise<() => Promise<void>> {
  const { repo, leave } = await enter(url, options);
  const meeting = new Meeting({ ...options, repo, room: new Room(roomKey, options.random) });
  return () => {
    meeting.close();
    return leave();
  };
}

type Entering = RelayAccess & Pick<RelayOptions, "onError">;

async function enter(url: string, { relayAdapter, afterWriting = atOnce, onError }: Entering) {
  requireAddress(url, { relayAdapter });
  await loadAutomerge();
  const adapter: NetworkAdapterInterface = relayAdapter?.(url) ?? new Connection(url, onError);
  // Whatever carries it, nothing leaves the device before it is on its disk.
  const send = adapter.send.bind(adapter);
  adapter.send = (message) => afterWriting(() => send(message));
  // To the relay it has a new name each time, which says nothing.
  const repo = new Repo({ network: [adapter] });
  let left: Promise<void> | undefined;
  // The library can do it once.
  const leave = (): Promise<void> => (left ??= repo.shutdown());
  return { repo, leave };
}

/** Whatever a relay sends or does, and where there is none, is nothing that ends this process. */
class Connection extends WebSocketClientAdapter {
  /** Hears once that nobody lets this device in: later, a relay comes and goes. */
  #onClosed: ((error: unknown) => void) | undefined;
  #isLeft = false;

  constructor(url: string, onClosed: (error: unknown) => void) {
    super(url, RETRY_MS);
    this.#onClosed = onClosed;
  }

  /** The library would throw it at nobody. It tries again in any case. */
  override onError = (): void => undefined;

  override connect(...about: Parameters<WebSocketClientAdapter["connect"]>): void {
    if (this.#isLeft) return;
    super.connect(...about);
    // The library stops listening to one that does not open, and its error would end the process.
    this.socket?.addEventListener("error", () => this.#tell(closed(this.url)));
    this.socket?.addEventListener("open", () => this.#tell());
  }

  #tell(error?: ProtocolError): void {
    const onClosed = this.#onClosed;
    this.#onClosed = undefined;
    if (error !== undefined && !this.#isLeft) onClosed?.(error);
  }

  override disconnect(): void {
    this.#isLeft = true;
    super.disconnect();
  }

  override send(...message: Parameters<WebSocketClientAdapter["send"]>): void {
    if (this.socket?.readyState === this.socket?.OPEN) super.send(...message);
  }

  override receiveMessage(message: Uint8Array): void {
    try {
      super.receiveMessage(message);
    } catch {
      this.socket?.close();
    }
  }
}

function closed(url: string): ProtocolError {
  return new ProtocolError({
    code: "InvalidState",
    // Not the whole address: it ends in the relay's token.
    what: `no relay at ${new URL(url).host} lets this device in`,
    todo: "See that it is on, and that its address is whole, to its last letter",
  });
}

/** An application that has loaded it itself, a smaller way, has it already. */
async function loadAutomerge(): Promise<void> {
  if (Automerge.isWasmInitialized()) return;
  const { automergeWasmBase64 } = await import("@automerge/automerge/automerge.wasm.base64");
  await Automerge.initializeBase64Wasm(automergeWasmBase64);
}
