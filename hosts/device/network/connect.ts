/** Connects to a relay with the log protocol, and falls back to Automerge's if the server speaks only that. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { equalBytes } from "../../../runtime/crypto/hash.ts";
import { systemEntropy } from "../../../runtime/crypto/system-entropy.ts";
import { downloaded } from "../../../runtime/platform/download.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { waitUntil } from "../../../runtime/time/wait-until.ts";
import { wallClock } from "../../../runtime/time/wall-clock.ts";
import type { connectAutomerge } from "../transport/automerge/automerge-client.ts";
import { WebSocketLogClient } from "../transport/log-connection.ts";
import type { LogClient, NegotiatedClient } from "../../wire/log-client.ts";
import { requireAddress } from "../transport/place.ts";
import type { RelayAccess } from "../transport/place.ts";
import type { RelayClient } from "../../wire/relay-client.ts";
import { SwitchingClient } from "../transport/switching-client.ts";

export interface ConnectOptions extends RelayAccess {
  /** Called when the relay is unreachable or refuses messages. The client keeps trying. */
  readonly onError: (error: unknown) => void;
}

const QUOTA_RETRY_MS = 30_000;
const DOWNLOAD_RETRY_MS = 5000;

/** Creates a client for the relay at `url`. It resolves without waiting for the connection. */
export async function connectClient(
  url: string,
  options: ConnectOptions,
): Promise<NegotiatedClient> {
  const { connect, relayAdapter, afterWriting, onError } = options;
  requireAddress(url, options);
  if (connect !== undefined) return connect(url, afterWriting);
  if (relayAdapter !== undefined) return automergeClient(url, options);
  const clock = wallClock({ epochMs: 1 });
  const listeners = new Set<() => void>();
  const closing = new AbortController();
  let isAutomerge = false;
  const onAutomerge = (): void => {
    isAutomerge = true;
    switchToAutomerge(client, url, options, closing.signal).catch(onError);
    void logs.close();
    for (const listener of listeners) listener();
  };
  const logs = new WebSocketLogClient({
    url,
    clock,
    random: systemEntropy,
    afterWriting,
    onError,
    onAutomerge,
  });
  const transport = permanentLogs(logs, clock, onError);
  const client = new SwitchingClient(transport);
  return {
    logs: () => (isAutomerge ? undefined : logs),
    onFallback: (listener) => {
      listeners.add(listener);
      return () => void listeners.delete(listener);
    },
    isConnected: () => client.isConnected(),
    log: (id) => client.log(id),
    topic: (id, listener) => client.topic(id, listener),
    close: async () => {
      closing.abort();
      await transport.close();
      await client.close();
    },
  };
}

/** Loads the client for Automerge sync servers on demand, together with Automerge's WebAssembly. */
export async function downloadAutomergeClient(): Promise<typeof connectAutomerge> {
  const code = await downloaded("Automerge", import("../transport/automerge/automerge-client.ts"));
  await code.loadRepoAutomerge();
  return code.connectAutomerge;
}

async function automergeClient(url: string, options: ConnectOptions): Promise<RelayClient> {
  const connect = await downloadAutomergeClient();
  return connect(url, options, options.onError);
}

/**
 * Switches the client to Automerge's protocol, retrying the download until it succeeds or the
 * signal fires. Only the first failure is reported.
 */
async function switchToAutomerge(
  client: SwitchingClient,
  url: string,
  options: ConnectOptions,
  signal: AbortSignal,
): Promise<void> {
  const time = wallClock({ epochMs: 1 });
  const isClosed = (): boolean => signal.aborted;
  for (let attempt = 0; !isClosed(); attempt += 1) {
    const transport = await automergeClient(url, options).catch((error: unknown) => {
      if (attempt === 0 && !isClosed()) options.onError(error);
    });
    // If the client was closed during the download, close the new transport here, since `close`
    // does not wait for it.
    if (transport !== undefined) return isClosed() ? transport.close() : client.switchTo(transport);
    const deadline = { time, epoch: time.epoch() + DOWNLOAD_RETRY_MS };
    await waitUntil(isClosed, { watch: () => () => undefined, deadline, signal });
  }
}

/**
 * Adapts a log client to a `RelayClient` whose logs never expire. If the relay loses messages that
 * this client has written or read, they are appended again.
 */
export function permanentLogs(
  logs: LogClient,
  clock: TimeSource,
  onError: (error: unknown) => void,
): RelayClient {
  const refused: (() => void)[] = [];
  let cancelRetry: (() => void) | undefined;
  const append = (id: string, message: Uint8Array): void =>
    void logs.append(id, message, "permanent").catch((error: unknown) => {
      const code = error instanceof ProtocolError ? error.code : undefined;
      if (code !== "Aborted" && cancelRetry === undefined) onError(error);
      if (code === "Storage" && refused.push(() => append(id, message)) === 1)
        cancelRetry = clock.at(clock.epoch() + QUOTA_RETRY_MS, () =>
          refused.splice(0).forEach((retry) => retry()),
        );
    });
  return {
    isConnected: () => logs.isConnected(),
    topic: (id, listener) => logs.topic(id, listener),
    log: (id) => {
      // Messages appended but not yet read back. The relay reports a loss only at the read cursor,
      // and these lie beyond it, so they are sent again on each connection.
      let unread: Uint8Array[] = [];
      logs.onConnect(() => unread.forEach((message) => append(id, message)));
      return {
        read: (onMessages) => {
          const read: Uint8Array[] = [];
          return logs.read(id, "", ({ messages, isGap }) => {
            for (const message of isGap ? read.splice(0) : []) append(id, message);
            read.push(...messages);
            unread = unread.filter((own) => !messages.some((each) => equalBytes(each, own)));
            onMessages(messages);
          });
        },
        append: (message) => {
          unread.push(message);
          append(id, message);
        },
        // There is nothing to flush: `append` sends at once, and `close` waits for the
        // acknowledgement.
        flush: () => undefined,
      };
    },
    close: () => logs.close().finally(() => cancelRetry?.()),
  };
}
