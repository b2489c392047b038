/**
 * A device's connection to a relay: any sync server of the Automerge ecosystem. An account has a room there, which moves
 * when a device leaves (`AccountRoom`). In it, devices that are there at the same time find each other (`Meeting`), and
 * leave events for those that are not (`Mailbox`).
 */
import { AccountRoom } from "./room/account-room.ts";
import type { AccountRoomOptions, ChannelState } from "./room/account-room.ts";
import { Meeting } from "./room/meeting.ts";
import type { MeetingOptions } from "./room/meeting.ts";
import { requireAddress } from "./place.ts";
import type { RelayAccess, RelayPlace, RoomSecret } from "./place.ts";
import type { RelayClient } from "./relay-client.ts";
import { Room } from "./room/room.ts";

/** Where an account meets. */
export type AccountPlace = RelayPlace & RoomSecret;

export interface RelayOptions
  extends RelayAccess, Omit<AccountRoomOptions, "relay" | "kept" | "keep"> {
  /** Keeps where the account meets from now on. */
  readonly keep: (place: AccountPlace) => void;
}

/** A device at a relay. */
export interface RelayConnection {
  /** Where its account meets now. */
  readonly place: () => AccountPlace;
  readonly client: RelayClient;
  readonly state: () => ChannelState;
  /** Checks for a key rotation after the roster changed without an event. */
  readonly refresh: () => void;
  readonly leave: () => Promise<void>;
}

/** Connects a device with its account by way of a relay. */
export async function connectRelay(
  { url, ...kept }: AccountPlace,
  { keep, ...options }: RelayOptions,
): Promise<RelayConnection> {
  const relay = await enter(url, options);
  const room = new AccountRoom({ ...options, relay, kept, keep: (next) => keep({ url, ...next }) });
  return {
    place: () => ({ url, ...room.kept }),
    client: relay,
    state: () => room.state,
    refresh: () => room.refresh(),
    leave: () => {
      room.close();
      return relay.close();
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
  options: Omit<MeetingOptions, "relay" | "room"> &
    Entering & { readonly onClosed?: (reason: string) => void },
): Promise<() => Promise<void>> {
  const relay = await enter(url, options);
  const room = new Room(roomKey, options.random);
  const meeting = new Meeting({ ...options, relay, room });
  const { onClosed } = options;
  if (onClosed !== undefined)
    relay.log(room.document("closed")).read((messages) => {
      for (const reason of messages.flatMap((sealed) => room.open(sealed) ?? []))
        onClosed(new TextDecoder().decode(reason));
    });
  return () => {
    meeting.close();
    return relay.close();
  };
}

/** Leaves a message for the `onClosed` of devices that come to the meeting later. */
export function markClosed(relay: RelayClient, room: Room, reason: string): void {
  const [log, sealed] = [
    relay.log(room.document("closed")),
    room.seal(new TextEncoder().encode(reason)),
  ];
  log.append(sealed);
  log.flush(sealed);
}

type Entering = RelayAccess & Pick<RelayOptions, "onError">;

async function enter(url: string, access: Entering): Promise<RelayClient> {
  requireAddress(url, access);
  if (access.connect !== undefined) return access.connect(url);
  // Automerge is large, and an account without a relay never needs it.
  const { connectAutomerge } = await import("./automerge-client.ts");
  return connectAutomerge(url, access, access.onError);
}
