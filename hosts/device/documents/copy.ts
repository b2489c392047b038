/**
 * Copies an account's document logs, one for each data key, to another relay. It copies the
 * encrypted messages one by one, which preserves their order. That matters because a *fence*, the
 * marker of a device's removal, invalidates only that device's later messages.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { sha256, toHex } from "../../../runtime/crypto/hash.ts";
import type { LogClient } from "../../wire/log-client.ts";
import type { DataKey } from "../account/secrets/data-keys.ts";
import { documentChannel, fenceTest } from "./fences.ts";
import { readToEnd } from "./read-to-end.ts";

interface CopyOptions {
  readonly keys: readonly DataKey[];
  readonly from: LogClient;
  readonly to: LogClient;
  readonly onProgress: () => void;
}

/**
 * Copies the log of each data key. If the new relay's quota is too small, it deletes the partial
 * copy to leave space for the account's own messages, and returns false.
 */
export async function copyLogs({ keys, from, to, onProgress }: CopyOptions): Promise<boolean> {
  const read = async (logs: LogClient, channel: string): Promise<readonly Uint8Array[]> =>
    (await readToEnd(logs, channel, onProgress)).flatMap(({ messages }) => messages);
  const created: string[] = [];
  try {
    for (const key of keys) {
      const channel = documentChannel(key);
      const isFence = fenceTest(key);
      const messages = await read(from, channel);
      if (messages.length === 0) continue;
      // Skip messages that the target already has. The two URLs may lead to the same relay, and an
      // earlier call may have copied some.
      const hashesAtTarget = new Set((await read(to, channel)).map(messageHash));
      if (hashesAtTarget.size === 0) created.push(channel);
      for (const message of messages.filter((one) => !hashesAtTarget.has(messageHash(one)))) {
        await to.append(channel, message, isFence(message) ? "permanent" : "until-truncated");
        onProgress();
      }
    }
    return true;
  } catch (error) {
    if (!(error instanceof ProtocolError) || error.code !== "Storage") throw error;
    for (const channel of created)
      await to.truncate(channel, (await readToEnd(to, channel, onProgress)).at(-1)?.cursor ?? "");
    return false;
  }
}

function messageHash(message: Uint8Array): string {
  return toHex(sha256(message));
}
