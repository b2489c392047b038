/** Reads this device's inbox at one relay, and deletes the messages once they are stored. */
import { connectClient } from "../../network/connect.ts";
import type { LogPage } from "../../network/log/log-client.ts";
import { RETRY_SECONDS } from "./context.ts";
import type { ContactsContext } from "./context.ts";

/**
 * @param take rejects if the message could not be stored; it is then read again later
 * @returns how to stop
 */
export async function readInbox(
  url: string,
  channel: string,
  { access, time, onError }: ContactsContext,
  take: (message: Uint8Array) => Promise<void>,
): Promise<() => Promise<void>> {
  // The account's own connection reports an outage.
  const client = await connectClient(url, { ...access, onError: () => undefined });
  const logs = client.logs?.();
  let queue: Promise<void> = Promise.resolve();
  let stop: () => void;
  const read = (): void => {
    let isStopped = false;
    const takePage = async ({ messages, cursor }: LogPage): Promise<void> => {
      for (const message of messages) if (!isStopped) await take(message);
      // A message that stays is recognised when it is read again.
      if (!isStopped && messages.length > 0) logs?.truncate(channel, cursor).catch(() => undefined);
    };
    const retry = (error: unknown): void => {
      if (isStopped) return;
      stop();
      stop = time.at(time.epoch() + RETRY_SECONDS, read);
      onError(error);
    };
    const unsubscribe = logs?.read(channel, "", (page) => {
      queue = queue.then(() => takePage(page)).catch(retry);
    });
    stop = () => {
      isStopped = true;
      unsubscribe?.();
    };
  };
  read();
  return () => {
    stop();
    return client.close();
  };
}
