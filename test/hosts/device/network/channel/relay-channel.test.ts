/** The ids of a relay channel's documents. */
import { expect, it } from "vitest";
import { RelayChannel } from "../../../../../hosts/device/network/channel/relay-channel.ts";
import { seededEntropy } from "../../../../../runtime/crypto/entropy.ts";

it("are those of version 0.2, also with leading zeros", () => {
  const key = new Uint8Array(32);
  const relayChannel = new RelayChannel(key, seededEntropy(1, "channel"));
  expect(relayChannel.document("log 0")).toBe("36egTRSdu4Cv3J851D36rr8vuRLe");
  expect(relayChannel.document("log 601")).toBe("1E1PKEF9nLnBxGWU7bHtjT7srwL");
});
