/** A device refuses a relay whose greeting shows that it is older than version 0.5. */
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { expect, it, onTestFinished } from "vitest";
import { WebSocketServer } from "ws";
import { LOG_VERSION, encodeFrame, readClientFrame } from "../../../hosts/wire/log-frames.ts";
import { clientOf, eventually } from "./harness.ts";

it("names the relay without its token, sends it nothing, and connects once it is upgraded", async () => {
  const server = new WebSocketServer({ host: "127.0.0.1", port: 0 });
  onTestFinished(() => server.close());
  const received: unknown[] = [];
  let greeting = {};
  server.on("connection", (socket) =>
    socket.on("message", (bytes: Buffer) => {
      const type = readClientFrame(bytes)?.type;
      if (type !== "join") received.push(type);
      else socket.send(encodeFrame({ type: "welcome", version: LOG_VERSION, ...greeting }));
    }),
  );
  await once(server, "listening");
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const client = clientOf(`ws://${host}/secret-token`);
  client.read("channel", "", () => undefined);
  await eventually(() => client.errors).toEqual([
    expect.stringContaining(`the relay at ${host} runs a version before 0.5`),
  ]);
  expect(client.errors.join()).not.toContain("secret-token");
  expect(received).toEqual([]);

  greeting = { watches: true };
  await expect.poll(() => received, { timeout: 10_000 }).toContain("read");
  expect(client.errors).toHaveLength(1);
});
