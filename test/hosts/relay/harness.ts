/** Relays and log clients that end with the test. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished } from "vitest";
import { WebSocketLogClient } from "../../../hosts/device/transport/log-connection.ts";
import type { LogClient, LogPage } from "../../../hosts/wire/log-client.ts";
import { startRelay } from "../../../hosts/relay/index.ts";
import type { RelayServerOptions } from "../../../hosts/relay/index.ts";
import { systemEntropy } from "../../../runtime/crypto/system-entropy.ts";
import { wallClock } from "../../../runtime/index.ts";

export const bytesOf = (text: string): Uint8Array => new TextEncoder().encode(text);
export const textOf = (bytes: Uint8Array): string => new TextDecoder().decode(bytes);

export function eventually<T>(read: () => T) {
  return expect.poll(read, { interval: 5 });
}

export function temporaryFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), "aura-relay-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

export async function relayWith({
  folder = temporaryFolder(),
  ...options
}: RelayServerOptions = {}) {
  const errors: Error[] = [];
  const relay = await startRelay({
    port: 0,
    folder,
    onError: (error) => errors.push(error),
    ...options,
  });
  onTestFinished(relay.close);
  const { origin, port } = new URL(relay.url);
  return {
    ...relay,
    folder,
    errors,
    port: Number(port),
    get: (path: string) => fetch(origin.replace("ws", "http") + path),
    issue: async (name: string, quotaBytes?: number) =>
      `${origin}/${await relay.credentials.issue(name, { quotaBytes })}`,
  };
}

export function clientOf(url: string, clock = wallClock({ epochMs: 1 })) {
  const errors: string[] = [];
  const client = new WebSocketLogClient({
    url,
    clock,
    random: systemEntropy,
    onError: (error) => errors.push(String(error)),
    onAutomerge: () => errors.push("not a log relay"),
  });
  onTestFinished(() => client.close());
  return Object.assign(client, { errors });
}

/** The texts in a channel, growing as more arrive. */
export function follow(client: LogClient, channel: string): readonly string[] {
  const texts: string[] = [];
  client.read(channel, "", ({ messages }) => texts.push(...messages.map(textOf)));
  return texts;
}

export function readAll(client: LogClient, channel: string, from = "") {
  const pages: LogPage[] = [];
  return new Promise<{ texts: string[]; cursor: string; isGap: boolean }>((resolve) => {
    const stop = client.read(channel, from, (page) => {
      pages.push(page);
      if (!page.isCurrent) return;
      stop();
      resolve({
        texts: pages.flatMap(({ messages }) => messages.map(textOf)),
        cursor: page.cursor,
        isGap: pages.some(({ isGap }) => isGap),
      });
    });
  });
}
