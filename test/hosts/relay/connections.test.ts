/** Slow, silent and refused connections, on virtual clocks. */
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { WebSocket } from "ws";
import { CLOSE, encodeFrame } from "../../../hosts/wire/log-frames.ts";
import { virtualClock } from "../../../runtime/index.ts";
import {
  bytesOf,
  clientOf,
  eventually,
  follow,
  readAll,
  relayWith,
  temporaryFolder,
} from "./harness.ts";
import { proxyTo } from "./proxy.ts";

async function throughProxy() {
  const [time, clock] = [virtualClock(), virtualClock()];
  const relay = await relayWith({ time });
  const proxy = await proxyTo(relay.url);
  const client = clientOf(proxy.url, clock);
  await readAll(client, "c");
  const pass = async (seconds: number, bytesPerSecond = 0): Promise<void> => {
    for (let second = 0; second < seconds; second += 1) {
      proxy.carry(bytesPerSecond);
      time.advance(1);
      clock.advance(1000);
      await proxy.settle();
    }
  };
  return { relay, proxy, client, time, clock, pass };
}

it("carries a megabyte each way at 128 kbit/s on one connection", async () => {
  const { relay, proxy, client, pass } = await throughProxy();
  const other = clientOf(relay.url);
  for (let n = 0; n < 30; n += 1) await other.append("down", bytesOf(`${n}`.padEnd(33_000)));
  proxy.stall();
  const [uploaded, appended] = [follow(other, "up"), client.append("up", new Uint8Array(1e6))];
  while (uploaded.length === 0) await pass(1, 16_000);
  const downloaded = follow(client, "down");
  while (downloaded.length < 30) await pass(1, 16_000);
  await appended;
  expect([proxy.connections(), client.errors]).toEqual([1, []]);
});

it("replaces a half-open connection at both ends, and resends", async () => {
  const { relay, proxy, client, pass } = await throughProxy();
  proxy.stall();
  const appended = client.append("c", bytesOf("late"));
  await pass(31);
  await appended;
  await pass(170);
  expect(await (await relay.get("/metrics")).text()).toContain('connections{protocol="log"} 1\n');
});

it("revives a silent connection at once, and leaves a live one alone", async () => {
  const { proxy, client, clock } = await throughProxy();
  client.revive();
  expect(client.isConnected()).toBe(true);
  proxy.stall();
  const reading = readAll(client, "c");
  clock.advance(1000);
  client.revive();
  await reading;
  expect([proxy.connections(), client.errors]).toEqual([2, []]);
});

it("delivers a last message at close, although its connection is dead", async () => {
  const { relay, proxy, client, clock } = await throughProxy();
  proxy.stall();
  const [appended, closed] = [client.append("c", bytesOf("cancel")), client.close()];
  clock.advance(1500);
  await Promise.all([appended, closed]);
  expect((await readAll(clientOf(relay.url), "c")).texts).toEqual(["cancel"]);
});

it("keeps a client whose timers do not fire", async () => {
  const { proxy, client, time } = await throughProxy();
  for (let checks = 0; checks < 60; checks += 1) {
    time.advance(10);
    await proxy.settle();
  }
  expect(client.isConnected()).toBe(true);
});

it("reports an outage once it lasts, once, and without the token", async () => {
  const { relay, client, pass } = await throughProxy();
  await relay.close();
  await pass(10);
  expect(client.errors).toEqual([]);
  await pass(90);
  expect(client.errors).toEqual([
    expect.stringContaining("cannot connect to the relay at 127.0.0.1"),
  ]);
  expect(client.errors.join()).not.toContain(new URL(relay.url).pathname);
});

it("limits the connections of one credential only", async () => {
  const { issue } = await relayWith({ maxConnections: 1 });
  const url = await issue("ada");
  await readAll(clientOf(url), "c");
  const { errors } = clientOf(url);
  await eventually(() => errors.join()).toContain("too many connections");
  await readAll(clientOf(await issue("bob")), "c");
});

it("refuses an invalid request at either end", async () => {
  const { url, errors } = await relayWith();
  const client = clientOf(url);
  await expect(client.append("c", new Uint8Array(2 << 20))).rejects.toMatchObject({
    code: "InvalidInput",
  });
  for (const frame of [
    Buffer.alloc(100_000, 0x81),
    encodeFrame({ type: "read", id: 1, channel: "a b", cursor: "" }),
  ]) {
    const socket = new WebSocket(url);
    await once(socket, "open");
    socket.send(encodeFrame({ type: "join", senderId: "a", logVersion: 2 }));
    socket.send(frame);
    expect((await once(socket, "close"))[0]).toBe(1002);
  }
  await client.append("c", bytesOf("still there"));
  expect(errors).toEqual([]);
});

it("keeps the default token revoked after a restart, and stores no issued token", async () => {
  const { folder, credentials, close } = await relayWith();
  const token = await credentials.issue("ada");
  await credentials.revoke("default");
  await close();
  const stored = readFileSync(`${folder}/relay.db`, "latin1");
  expect([stored.includes("ada"), stored.includes(token)]).toEqual([true, false]);
  expect(new URL((await relayWith({ folder })).url).pathname).toBe("/");
});

it("tells a page of a wrong token by a close code, and serves it nothing", async () => {
  const { url } = await relayWith();
  const socket = new WebSocket(`${url}0`, { origin: "https://notes.example" });
  const messages: unknown[] = [];
  socket.on("message", (message) => messages.push(message));
  const [code] = await once(socket, "close");
  expect([code, messages]).toEqual([CLOSE.revoked, []]);
});

it("refuses a retention without a unit, and takes the one that it advises", async () => {
  for (const [given, advised] of [
    [90, "90d"],
    [Infinity, "unlimited"],
  ] as const) {
    await expect(relayWith({ retention: given as never })).rejects.toThrow(`"${advised}"`);
    await relayWith({ retention: advised });
  }
});

it("names the cause of a failed start, without the password", async () => {
  for (const [options, cause] of [
    [{ database: "mysql://u:hunter2@db" }, "postgres://"],
    [{ database: `postgres://u:hunter2@localhost/db?host=${temporaryFolder()}` }, "ENOENT"],
    [{ retention: "0s" }, "retention"],
    [{ retention: "-1d" }, 'retention cannot be "-1d"'],
    [{ port: 0, retentionSeconds: 60 }, '"retentionSeconds" is not an option of startRelay'],
    [{ tls: { cert: "x", key: "hunter2" } }, "TLS"],
    [{ tls: { cert: "", key: "" } }, "TLS"],
  ] as const) {
    const message = await relayWith(options).catch(String);
    expect(message).toContain(cause);
    expect(message).not.toContain("hunter2");
  }
});
