/** Connects a device to its peers and its relay. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { present } from "../../../dsl/support/defined-fields.ts";
import type { Channel } from "../../../runtime/index.ts";
import { positionStore } from "../disk/positions.ts";
import { openDataChannel } from "../network/data-channel.ts";
import type { Signals } from "../network/data-channel.ts";
import { listenForDevices } from "../network/listen.ts";
import { dialDevice } from "../network/web-socket.ts";
import { DeviceNetwork } from "../network/network.ts";
import { RelayConnection } from "../network/account-relay.ts";
import type { RelayOptions } from "../network/account-relay.ts";
import { connectClient } from "../network/connect.ts";
import type { Listening } from "../network/listen.ts";
import type { NegotiatedClient } from "../../wire/log-client.ts";
import { downloadRelayClient } from "../folder/downloads.ts";
import type { HomeOptions } from "../folder/options.ts";
import { relayAccess } from "../folder/platform.ts";
import {
  uploadDelayAfter,
  membershipEvents,
  recoverySetEvents,
} from "../account/recovery-set/relay-contents.ts";
import { mailboxPosition } from "../disk/mailbox-position.ts";
import { setPosition } from "../network/channel/stored-set.ts";
import { MEMBERSHIP_LOG, RECORDS_LOG } from "../network/channel/stored-sets.ts";
import type { RecoveryContents } from "../network/channel/stored-sets.ts";
import { bytes, record } from "../../../runtime/schema.ts";
import { decidesRecovery } from "../account/recovery-set/recovery-events.ts";
import { supersededLogs } from "../network/channel/superseded-sets.ts";
import type { Closers } from "./closers.ts";
import type { Storage } from "./storage.ts";

export interface Transports {
  /** Absent if the account has no relay. */
  readonly client: NegotiatedClient | undefined;
  /** Absent without the `listen` option. */
  readonly server: Listening | undefined;
}

interface TransportOptions {
  /** Receives each direct connection, whose peer is not authenticated yet. */
  readonly onPeer: (channel: Channel) => void;
  readonly signal: AbortSignal | undefined;
}

/** Creates the relay's client, and then listens for peers. */
export async function openTransports(
  options: HomeOptions,
  { saved, disk }: Storage,
  { onPeer, signal }: TransportOptions,
  closers: Closers,
): Promise<Transports> {
  const { place } = saved();
  if (place !== undefined) await downloadRelayClient(options, signal);
  const access = { ...relayAccess(options, disk), onError: options.onError };
  const client = place && (await connectClient(place.url, access));
  closers.unshift(() => client?.close());
  const server = options.listen && (await listenForDevices(options.listen, onPeer));
  closers.unshift(() => server?.close());
  return { client, server };
}

interface NetworkListener {
  readonly onChange: () => void;
  /** Another running copy of this device has tried to connect. */
  readonly onCopy: () => void;
}

/** Creates the device's peer network, which uses WebRTC where the platform has it. */
export function createNetwork(
  options: HomeOptions,
  { device, ledger, disk: { afterWriting } }: Storage,
  { server }: Transports,
  { onChange, onCopy }: NetworkListener,
): DeviceNetwork {
  const findLine =
    "RTCPeerConnection" in globalThis
      ? (signals: Signals, calls: boolean) => openDataChannel(signals, calls, options)
      : undefined;
  const onRefusal = (error: unknown): void => {
    if (error instanceof ProtocolError && error.reason === "DuplicateDevice") onCopy();
    options.onRefusal?.(error);
  };
  const ways = { ...present({ address: server?.address, findLine }), dial: dialDevice };
  return new DeviceNetwork({
    ...options,
    ...ways,
    device,
    ledger,
    afterWriting,
    onChange,
    onRefusal,
  });
}

type RelayListener = Required<
  Pick<
    RelayOptions,
    "found" | "onProgress" | "onPiece" | "onConnect" | "isRestoring" | "isRemoved" | "hasUnsentKit"
  >
>;

/** Joins the account's channel at its relay. Returns `undefined` if the account has none. */
export function joinRelay(
  options: HomeOptions,
  storage: Storage,
  { client }: Transports,
  listener: RelayListener,
): RelayConnection | undefined {
  const { device, ledger, disk, store, saved, save } = storage;
  const { time, onError } = options;
  const { place } = saved();
  if (place === undefined || client === undefined) return undefined;
  return new RelayConnection(client, place, {
    ...relayAccess(options, disk),
    ...listener,
    device,
    ledger,
    time,
    onError,
    positions: positionStore(store, "mailbox", mailboxPosition),
    lastNotice: positionStore(store, "channel-notice", record({ encoded: bytes() })),
    recoverySet: recoveryContents(storage),
    keep: (next) => save({ place: next }),
  });
}

/**
 * Describes the two sets of events that the relay keeps without expiry for a recovery. The
 * membership votes are permanent: nobody can delete them. The other records can be compacted by the
 * devices. `delayAfter` gives the epochs within which an event is to be uploaded.
 */
function recoveryContents({ ledger, store, isWhole }: Storage): RecoveryContents {
  return {
    membership: {
      name: MEMBERSHIP_LOG,
      isPermanent: true,
      events: () => membershipEvents(ledger),
      delayAfter: ({ type }) => (type === "AdoptConstitution" ? 1 : undefined),
      position: positionStore(store, "membership-position", setPosition, isWhole),
    },
    records: {
      name: RECORDS_LOG,
      isPermanent: false,
      events: () => recoverySetEvents(ledger),
      delayAfter: (event) => uploadDelayAfter(ledger, event),
      isUrgent: ({ session }) => decidesRecovery(ledger, session),
      position: positionStore(store, "recovery-set-position", setPosition, isWhole),
    },
    superseded: positionStore(store, "superseded-sets", supersededLogs),
  };
}
