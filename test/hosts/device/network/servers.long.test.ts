/** A device finds out by itself which kind of server it has, and which mailbox its peers need. */
import { once } from "node:events";
import { Repo } from "@automerge/automerge-repo";
import {
  WebSocketClientAdapter,
  WebSocketServerAdapter,
} from "@automerge/automerge-repo-network-websocket";
import WebSocket from "isomorphic-ws";
import { expect, it, onTestFinished } from "vitest";
import type { RelayAccess } from "../../../../hosts/device/transport/place.ts";
import { readRelayMessage } from "../../../../hosts/wire/relay-messages.ts";
import { connectRelay } from "./connect-relay.ts";
import { DeviceAgent, MemoryLedger, accountRoster, publicSide } from "../../../../runtime/index.ts";
import { makeDevice } from "../../../runtime/stage.ts";
import { eventually, relayWith } from "../../relay/harness.ts";
import { idleClock } from "../../../idle-clock.ts";
import { base58check } from "../../../../hosts/wire/base58check.ts";

const roster = accountRoster(["alice", "bob"].map((id) => publicSide(makeDevice(id))));
const time = idleClock(50);
const relayAdapter = (url: string) => new WebSocketClientAdapter(url);

/** Events travel through the mailbox only. */
async function arrive(id: string, url: string, access: RelayAccess = {}) {
  const own = { device: makeDevice(id), ledger: new MemoryLedger(roster), time };
  const channels: unknown[] = [];
  const place = { url, channelKey: new Uint8Array(32), left: 0 };
  const relay = await connectRelay(place, {
    ...own,
    ...access,
    found: (channel) => channels.push(channel),
    keep: () => undefined,
    onError: console.error,
  });
  onTestFinished(relay.leave);
  await new DeviceAgent(own).offerSealingKey();
  return { ...own, relay, channels };
}

async function exchange(url: string, access?: RelayAccess) {
  const both = [await arrive("alice", url), await arrive("bob", url, access)] as const;
  for (const { ledger, channels } of both)
    await eventually(() => [ledger.size, channels.length > 0]).toEqual([4, true]);
  return both;
}

/** Ignores ids that are no UUIDs, like automerge-repo 1.x. */
class UuidsOnly extends WebSocketServerAdapter {
  override receiveMessage(bytes: Uint8Array, socket: WebSocket): void {
    const message = readRelayMessage(bytes);
    const id =
      message !== undefined && "documentId" in message
        ? Buffer.from(base58check.decode(message.documentId))
        : undefined;
    if (id === undefined || /^.{12}[1-5]...[89ab]/.test(id.toString("hex")))
      super.receiveMessage(bytes, socket);
  }
}

it.each([
  ["any id", WebSocketServerAdapter],
  ["only UUIDs", UuidsOnly],
])("works through a sync server that takes %s", async (_, Adapter) => {
  const sockets = new WebSocket.Server({ host: "127.0.0.1", port: 0 });
  const repo = new Repo({ network: [new Adapter(sockets)], sharePolicy: async () => false });
  onTestFinished(() => sockets.close());
  await once(sockets, "listening");
  const address = sockets.address();
  await exchange(`ws://127.0.0.1:${typeof address === "object" ? address?.port : 0}`);
  expect(repo.peers).toHaveLength(2);
});

it("fills the Automerge mailbox for a peer that needs it, until it is retired", async () => {
  const { url, get } = await relayWith();
  const [alice, bob] = await exchange(url, { relayAdapter });
  await bob.relay.leave();
  await eventually(async () => (await get("/metrics")).text()).toContain('"automerge"} 0');
  await alice.relay.accountChannel.mailboxes.retireAutomerge();
  const { relay } = await arrive("bob", url);
  await eventually(() => relay.state()).toBe("loaded");
  expect(relay.accountChannel.mailboxes.usesAutomerge).toBe(false);
});
