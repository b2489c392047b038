/**
 * Copies the document logs to another relay message by message, so that each log stays under its
 * data key and its fences (removal markers) keep their positions.
 */
import { ProtocolError } from "../../../../dsl/errors/errors.ts";
import { sha256, toHex } from "../../../../runtime/crypto/hash.ts";
import type { LogClient } from "../../../wire/log-client.ts";
import type { DataKey } from "../../account/secrets/data-keys.ts";
import { documentChannel, fenceTest } from "./fences.ts";
import { readToEnd } from "./read-to-end.ts";

interface Copying {
  readonly keys: readonly DataKey[];
  readonly from: LogClient;
  readonly to: LogClient;
  readonly onProgress: () => void;
}

/**
 * Copies the log of each data key. If the new relay's quota is too small, it deletes the partial
 * copy to leave space for the account's own messages, and returns false.
 */
export async function copyLogs({ keys, from, to, onProgress }: Copying): Promise<boolean> {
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
      const held = new Set((await read(to, channel)).map(nameOf));
      if (held.size === 0) created.push(channel);
      for (const message of messages.filter((one) => !held.has(nameOf(one)))) {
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

function nameOf(message: Uint8Array): string {
  return toHex(sha256(message));
}
