/** The temporary relay channel in which an inviting device and a joining device find each other. */
import type { LentClient } from "./account-relay.ts";
import { connectClient } from "./connect.ts";
import type { ConnectOptions } from "./connect.ts";
import { PeerDiscovery } from "./channel/peer-discovery.ts";
import type { PeerDiscoveryOptions } from "./channel/peer-discovery.ts";
import type { RelayPlace } from "../transport/place.ts";
import type { RelayClient } from "../../wire/relay-client.ts";
import { RelayChannel } from "./channel/relay-channel.ts";

/**
 * Joins an invitation's relay channel, and passes a connection to each peer there to
 * `options.found`. `options.onClosed` receives the reason that `markClosed` has stored.
 * `options.lent` is an open relay client to use instead of a new connection.
 * @returns a function that leaves the channel
 */
export async function meetAtRelay(
  { url, channelKey }: RelayPlace,
  options: Omit<PeerDiscoveryOptions, "relay" | "relayChannel"> &
    ConnectOptions & {
      readonly onClosed?: (reason: string) => void;
      readonly lent?: LentClient | undefined;
    },
): Promise<() => Promise<void>> {
  const { lent, onClosed } = options;
  const relay = lent?.client ?? (await connectClient(url, options));
  const relayChannel = new RelayChannel(channelKey, options.random);
  const discovery = new PeerDiscovery({ ...options, relay, relayChannel });
  if (onClosed !== undefined)
    relay.log(relayChannel.document("closed")).read((messages) => {
      for (const reason of messages.flatMap((sealed) => relayChannel.open(sealed) ?? []))
        onClosed(new TextDecoder().decode(reason));
    });
  return () => {
    discovery.close();
    return lent?.release() ?? relay.close();
  };
}

/**
 * Stores why an invitation has ended, for the `onClosed` callback of devices that use its code
 * later.
 */
export function markClosed(relay: RelayClient, relayChannel: RelayChannel, reason: string): void {
  const log = relay.log(relayChannel.document("closed"));
  const sealed = relayChannel.seal(new TextEncoder().encode(reason));
  log.append(sealed);
  log.flush(sealed);
}
