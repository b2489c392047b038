import { expect, it } from "vitest";
import { PeerDiscovery } from "../../../../../hosts/device/network/channel/peer-discovery.ts";
import { RelayChannel } from "../../../../../hosts/device/network/channel/relay-channel.ts";
import { seededEntropy } from "../../../../../runtime/crypto/entropy.ts";
import { virtualClock } from "../../../../../runtime/index.ts";
import type { TimeSource } from "../../../../../runtime/index.ts";
import { MemoryRelay } from "../../world/relay.ts";

it("keeps the channel to a hidden tab, whose timers fire once a minute", () => {
  const [clock, relay, random] = [virtualClock(), new MemoryRelay(), seededEntropy("hidden")];
  const hidden: TimeSource = {
    epoch: () => clock.epoch(),
    at: (epoch, task) => clock.at(Math.ceil(epoch / 60) * 60, task),
  };
  const relayChannel = new RelayChannel(random(32), random);
  let channels = 0;
  const meetings = [clock, hidden].map(
    (time) =>
      new PeerDiscovery({
        relay: relay.connect(() => true),
        relayChannel,
        time,
        random,
        found: () => (channels += 1),
      }),
  );
  for (; clock.epoch() < 300; clock.advance(1)) while (relay.deliver());
  expect(channels).toBe(meetings.length);
});
