/** Automerge clients at the relay and at a stock sync server. Whatever would end its process fails the run. */
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import * as Automerge from "@automerge/automerge";
import { Repo, cbor } from "@automerge/automerge-repo";
import { WebSocketServerAdapter } from "@automerge/automerge-repo-network-websocket";
import WebSocket from "isomorphic-ws";
import { beforeEach, expect, it, onTestFinished } from "vitest";
import { eventually, relayWith } from "./harness.ts";
import { proxyTo } from "./proxy.ts";
import { readRelayMessage } from "../../../hosts/wire/relay-messages.ts";
import { startRelay } from "../../../hosts/relay/server.ts";
import { RelaySocket } from "../../../hosts/device/transport/automerge/relay-socket.ts";
import { virtualClock } from "../../../runtime/index.ts";
import { found } from "../../runtime/stage.ts";
import {
  CBOR_BOMBS,
  about,
  changeOf,
  joined,
  relayChannel,
  syncOf,
  until,
  visit,
} from "../device/network/wire.ts";

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(`${tmpdir()}/relay-`);
});

async function start() {
  const errors: Error[] = [];
  const relay = await startRelay({
    host: "127.0.0.1",
    port: 0,
    folder,
    onError: (error) => errors.push(error),
  });
  onTestFinished(relay.close);
  return { ...relay, errors };
}

async function serve(kind: "stock" | "ours") {
  if (kind === "ours") return start();
  const sockets = new WebSocket.Server({ host: "127.0.0.1", port: 0 });
  const adapter = new WebSocketServerAdapter(sockets);
  const repo = new Repo({ network: [adapter], sharePolicy: async () => false });
  onTestFinished(() => {
    adapter.disconnect();
    sockets.close();
  });
  await once(sockets, "listening");
  const address = sockets.address();
  const url = `ws://127.0.0.1:${typeof address === "object" ? address?.port : 0}`;
  return { url, repo };
}

async function carries(url: string, text: string): Promise<void> {
  visit(url).leave(text);
  await visit(url).hears(text);
}

it("puts out whoever sends too long a frame, a CBOR bomb, or joins twice", async () => {
  const { url } = await start();
  const again = cbor.encode({ type: "join", senderId: "another" });
  for (const frame of [new Uint8Array(3 << 20), again, ...CBOR_BOMBS]) {
    const socket = await joined(url);
    socket.send(frame);
    await until(() => socket.readyState === socket.CLOSED);
  }
  await carries(url, "still there");
});

it("lets no CBOR tag, and no Bloom filter with millions of probes, reach the library", () => {
  expect(readRelayMessage(syncOf({}, { tagged: 1n << 80n }))).toBeUndefined();
  const have = [{ lastSync: [], bloom: Uint8Array.of(1, 10, 255, 255, 255, 127, 255, 255) }];
  expect(readRelayMessage(syncOf({ have }))).toEqual(found(readRelayMessage(syncOf({}))));
});

it("writes no file that a client names, and gives nobody another's connection", async () => {
  const { url, close } = await start();
  const first = await joined(url);
  const peerMetadata = { storageId: "../../../../token" };
  (await joined(url, { peerMetadata })).send(syncOf({ changes: [changeOf("hello")] }));
  await carries(url, "later");
  expect.soft(first.readyState).toBe(first.OPEN);
  await close();
  expect(`/${readFileSync(`${folder}/token`, "utf8")}`).toBe(new URL(url).pathname);
});

it.each(["ours", "stock"] as const)(
  "%s: no whole document or foreign change reaches a device",
  async (kind) => {
    const { url } = await serve(kind);
    const bob = visit(url);
    await carries(url, "before");
    const mallory = await joined(url);
    const bomb = Automerge.save(Automerge.from({ bomb: new Uint8Array(100_000) }));
    mallory.send(syncOf({ changes: [bomb, changeOf("with it")] }));
    await bob.hears("with it");
    await carries(url, "after");
    expect((await bob.repo.find(about.documentId)).doc()).not.toHaveProperty("bomb");
  },
);

it("a change with the actor and sequence number of a letter does not keep the letter out", async () => {
  const { url } = await start();
  const bob = visit(url);
  const { actor } = Automerge.decodeChange(changeOf("genuine"));
  const forged = Automerge.getAllChanges(Automerge.from({ forged: true }, { actor }));
  (await joined(url)).send(syncOf({ changes: [...forged, changeOf("with it")] }));
  await bob.hears("with it");
  await carries(url, "genuine");
});

it("waits for no document: the library would end the process after a minute", async () => {
  const { url } = await start();
  const socket = await joined(url);
  const answers: unknown[] = [];
  socket.on("message", (answer: Buffer) => answers.push(cbor.decode(answer)));
  socket.send(syncOf({}, { type: "request" }));
  await once(socket, "message");
  await carries(url, "later");
  expect(answers).not.toContainEqual(expect.objectContaining({ type: "doc-unavailable" }));
});

it("takes more letters at once than fit a frame", async () => {
  const { url } = await start();
  const alice = visit(url);
  for (let at = 0; at < 9; at += 1) alice.letters.append(randomBytes(250_000));
  const bob = visit(url);
  await until(() => bob.heard.length === alice.heard.length);
});

it("disconnects a client that opens thousands of documents", async () => {
  const socket = await joined((await start()).url);
  const data = cbor.encode(Uint8Array.of(1));
  for (let count = 0; count <= 4096; count += 1)
    socket.send(
      cbor.encode({
        type: "ephemeral",
        ...about,
        documentId: relayChannel.document(`${count}`),
        data,
        count,
      }),
    );
  expect(String(await once(socket, "close"))).toContain("more than 4096 channels");
});

it("has a token, though it was killed while it wrote the first", async () => {
  for (const name of ["token", "token.tmp"]) writeFileSync(`${folder}/${name}`, "");
  expect((await start()).url).toMatch(/\/[0-9a-f]{32}$/);
});

it("takes a message again that it could not store", async () => {
  const time = virtualClock();
  const { issue, get, credentials } = await relayWith({ time });
  const url = await issue("ada", 1);
  const alice = visit(url);
  for (const digit of "12345") alice.leave(digit.repeat(250_000));
  await eventually(async () => (await get("/metrics")).text()).toMatch(/status="quota"} [3-9]/);
  await credentials.setQuota("ada", Infinity);
  time.advance(10);
  const bob = visit(url);
  await until(() => bob.heard.length === alice.heard.length);
});

it("reads the files behind one that a kill has torn", async () => {
  const files = `${folder}/documents/${about.documentId.replace(/^../, "$&/")}/incremental`;
  mkdirSync(files, { recursive: true });
  writeFileSync(`${files}/a`, changeOf("torn").subarray(0, 50));
  writeFileSync(`${files}/b`, changeOf("whole"));
  await visit((await start()).url).hears("whole");
});

it("closes though a stranger holds a connection", async () => {
  const { url, close } = await start();
  const stranger = connect(Number(new URL(url).port), "127.0.0.1").on("error", () => undefined);
  stranger.resume().write("GET /");
  await joined(url);
  await close();
  await until(() => stranger.destroyed);
});

it.each(["ours", "stock"] as const)(
  "%s: a quiet connection stays, a half-open one is replaced",
  async (kind) => {
    const { url, stall } = await proxyTo((await serve(kind)).url);
    const time = virtualClock();
    let [received, connections] = [0, 0];
    class Counting extends RelaySocket {
      override receiveMessage(bytes: Uint8Array): boolean {
        received += 1;
        return super.receiveMessage(bytes);
      }
    }
    const socket = new Counting(url, console.error, time);
    socket.on("peer-candidate", () => (connections += 1));
    const alice = visit(socket);
    alice.leave("before");
    await visit(url).hears("before");
    for (let pings = 0; pings < 8; pings += 1) {
      const before = received;
      time.advance(10_000);
      await until(() => received > before);
    }
    expect([connections, alice.repo.peers.length]).toEqual([1, 1]);
    stall();
    alice.leave("after");
    time.advance(31_000);
    await visit(url).hears("after");
  },
);

it("greets a busy client once, and again only during an upload that gets no other answer", async () => {
  const time = virtualClock();
  const socket = await joined((await relayWith({ time })).url);
  const types: unknown[] = [];
  socket.on("message", (data: Buffer) => types.push(readRelayMessage(data)?.type));
  const roundTrip = async (): Promise<void> => {
    socket.ping();
    await once(socket, "pong");
  };
  const data = cbor.encode(new Uint8Array(50_000));
  const upload = async (): Promise<void> => {
    socket.send(cbor.encode({ type: "ephemeral", ...about, sessionId: "s", count: 1, data }));
    await roundTrip();
    time.advance(10);
    await roundTrip();
  };
  await upload();
  expect(types).toEqual([]);
  await upload();
  expect(types).toEqual(["peer"]);
});
