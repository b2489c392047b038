/** One document at a relay, for honest visitors and for mallory, who writes the messages by hand. */
import { once } from "node:events";
import * as Automerge from "@automerge/automerge";
import { Repo, cbor } from "@automerge/automerge-repo";
import { expect, onTestFinished } from "vitest";
import { WebSocket } from "ws";
import {
  automergeClient,
  documentId,
} from "../../../../hosts/device/transport/automerge/automerge-client.ts";
import { RelaySocket } from "../../../../hosts/device/transport/automerge/relay-socket.ts";
import { RelayChannel } from "../../../../hosts/device/network/channel/relay-channel.ts";
import { seededEntropy } from "../../../../runtime/crypto/entropy.ts";
import { utf8ToBytes } from "../../../../runtime/crypto/hash.ts";
import { documentOf } from "../../../../runtime/ledger/sync/document.ts";

export const relayChannel = new RelayChannel(new Uint8Array(32), seededEntropy("wire"));
export const about = {
  senderId: "mallory",
  targetId: "relay",
  documentId: documentId(relayChannel.document("one")),
};
export const OTHER_DOCUMENT = documentId(relayChannel.document("other"));

/** Deep arrays, arrays that claim to be long, and a big number, which takes quadratic time to decode. */
export const CBOR_BOMBS = [
  "81".repeat(100_000),
  "9a01ffffff".repeat(10),
  `c25a00040000${"ff".repeat(0x40000)}`,
].map((hex) => Buffer.from(hex, "hex"));

export async function until(isSo: () => boolean): Promise<void> {
  await expect.poll(isSo, { interval: 5 }).toBe(true);
}

export const changeOf = (text: string) => documentOf([{ bytes: utf8ToBytes(text) }]);

export function syncOf(parts: Partial<Automerge.DecodedSyncMessage>, fields = {}): Uint8Array {
  const data = Automerge.encodeSyncMessage({
    heads: [],
    need: [],
    have: [],
    changes: [],
    ...parts,
  });
  return new Uint8Array(cbor.encode({ type: "sync", ...about, data, ...fields }));
}

/** Mallory's connection. It ends with the relay. */
export async function joined(url: string, fields = {}): Promise<WebSocket> {
  const socket = new WebSocket(url, { perMessageDeflate: false }).on("error", () => undefined);
  await once(socket, "open");
  socket.send(cbor.encode({ type: "join", senderId: "mallory", ...fields }));
  await once(socket, "message");
  return socket;
}

/** Reads and leaves letters as a device does, until the test ends. */
export function visit(relay: string | RelaySocket) {
  const socket = typeof relay === "string" ? new RelaySocket(relay, console.error) : relay;
  const repo = new Repo({ network: [socket] });
  onTestFinished(() => repo.shutdown());
  const letters = automergeClient(repo).log(about.documentId);
  const heard: string[] = [];
  letters.read((some) => heard.push(...some.map((each) => Buffer.from(each).toString())));
  const leave = (text: string) => letters.append(utf8ToBytes(text));
  const hears = (text: string) => until(() => heard.includes(text));
  return { repo, socket, letters, heard, leave, hears };
}
