import { once } from "node:events";
import { expect, it } from "vitest";
import { WebSocket } from "ws";
import { CLOSE, encodeFrame } from "../../../../hosts/wire/log-frames.ts";
import type { ClientFrame } from "../../../../hosts/wire/log-frames.ts";
import { inboxChannel, inboxUrl } from "../../../../hosts/wire/inbox-address.ts";
import { virtualClock } from "../../../../runtime/index.ts";
import { bytesOf, clientOf, readAll, relayWith } from "../../relay/harness.ts";

const id = "ab".repeat(16);
const channel = inboxChannel(id);

it("an inbox address allows appending to that inbox, within half of the quota, and nothing else", async () => {
  const relay = await relayWith();
  const url = await relay.issue("shop", 100_000);
  const address = inboxUrl(url, id);
  expect(address).not.toContain(new URL(url).pathname.slice(1));
  const [owner, guest] = [clientOf(url), clientOf(address)];
  await guest.append(channel, bytesOf("hello"));
  const { cursor } = await readAll(owner, channel);
  const forbidden: readonly ClientFrame[] = [
    { type: "read", id: 1, channel, cursor: "" },
    { type: "listen", id: 1, channel },
    { type: "truncate", id: 1, channel, cursor },
    { type: "append", id: 1, channel: "other", message: bytesOf("x"), lifetime: "retention" },
  ];
  for (const frame of forbidden) {
    const socket = new WebSocket(address);
    socket.on("open", () => socket.send(encodeFrame(frame)));
    expect((await once(socket, "close"))[0]).toBe(CLOSE.invalid);
  }
  expect((await readAll(owner, channel)).texts).toEqual(["hello"]);
  await expect(guest.append(channel, new Uint8Array(60_000))).rejects.toThrow(/quota/);
  await owner.append("other", new Uint8Array(60_000));
  await expect(once(new WebSocket(address.replace(id, "cd".repeat(16))), "open")).rejects.toThrow(
    /401/,
  );
  await relay.credentials.revoke("shop");
  await expect(once(new WebSocket(address), "open")).rejects.toThrow(/401/);
});

it("senders that only wait give way to a new one when the inbox has no connection left", async () => {
  const time = virtualClock();
  const address = inboxUrl((await relayWith({ maxConnections: 1, time })).url, id);
  await clientOf(address).append(channel, bytesOf("first"));
  await expect(once(new WebSocket(address), "open")).rejects.toThrow(/429/);
  time.advance(10);
  await expect(clientOf(address).append(channel, bytesOf("second"))).resolves.toBeUndefined();
});
