/**
 * A device's connection to a relay: any sync server of the Automerge ecosystem. An account has a room there, which moves
 * when a device leaves (`AccountRoom`). In it, devices that are there at the same time find each other (`Meeting`), and
 * leave events for those that are not (`Mailbox`).
 */
import * as Automerge from "@automerge/automerge/slim";
import { Repo } from "@automerge/automerge-repo/slim";
import type { NetworkAdapterInterface } from "@automerge/automerge-repo/slim";
import { atOnce } from "../../runtime/store/files.ts";
import { AccountRoom } from "./room/account-room.ts";
import type { AccountRoomOptions } from "./room/account-room.ts";
import { Meeting } from "./room/meeting.ts";
import type { MeetingOptions } from "./room/meeting.ts";
import { requireAddress } from "./place.ts";
import type { RelayAccess, RelayPlace, RoomSecret } from "./place.ts";
import { RelaySocket } from "./relay-socket.ts";
import { Room } from "./room/room.ts";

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
  const adapter: NetworkAdapterInterface = relayAdapter?.(url) ?? new RelaySocket(url, onError);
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

/** An application that has loaded it itself, a smaller way, has it already. */
async function loadAutomerge(): Promise<void> {
  if (Automerge.isWasmInitialized()) return;
  const { automergeWasmBase64 } = await import("@automerge/automerge/automerge.wasm.base64");
  await Automerge.initializeBase64Wasm(automergeWasmBase64);
}
