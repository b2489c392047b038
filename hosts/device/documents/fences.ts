/**
 * Posts *fences*, the markers in a document log after which a removed device's messages do not
 * count. The relay has one such log for each of the account's data keys. A removed device keeps the
 * old keys and can still post to their logs, while its earlier changes must stay valid.
 * `Home` posts fences itself, because the device that carries out a removal need not have an
 * automerge-repo `Repo`.
 */
import { equalBytes, joinBytes, toHex } from "../../../runtime/crypto/hash.ts";
import { hkdf } from "../../../runtime/crypto/kdf.ts";
import type { DataKey } from "../account/secrets/data-keys.ts";
import type { LogClient } from "../../wire/log-client.ts";
import type { DeviceContext } from "../context/device-context.ts";

/** The length of each tag in a fence. */
export const TAG_BYTES = 16;
/**
 * Epochs to wait before posting a fence again after the relay has refused it, as when the quota is
 * full.
 */
const RETRY_AFTER = 10;

/** Returns the relay channel of the document log that is encrypted under this data key. */
export function documentChannel({ key }: DataKey): string {
  return toHex(hkdf(key, "aura/documents/channel/v1", "", 16));
}

/**
 * Returns the keyed tag that names a device in a fence (removal marker). A fence is the tag of the
 * empty name, followed by the tag of each removed device.
 */
export function fenceTag({ key }: DataKey, device: string): Uint8Array {
  return hkdf(key, "aura/documents/fence/v1", device, TAG_BYTES);
}

/**
 * Returns a test for whether a message in this data key's log is a fence, the marker after which a
 * removed device's messages are invalid.
 */
export function fenceTest(key: DataKey): (message: Uint8Array) => boolean {
  const mark = fenceTag(key, "");
  return (message) => equalBytes(message.subarray(0, TAG_BYTES), mark);
}

/**
 * Posts a fence, the marker after which a removed device's messages do not count, to every old data
 * key's document log. It does so after each removal, and again on each connection in case the relay
 * lacks it. The relay stores equal messages once, so the first fence keeps its position.
 */
export function postFences(open: DeviceContext): void {
  const posted = new Set<string>();
  let watchedClient: LogClient | undefined;
  let cancelRetry: (() => void) | undefined;
  const post = async (): Promise<void> => {
    const { former } = open.ledger.state.constitution;
    const removed = former.filter(({ kind }) => kind === "device").map(({ id }) => id);
    const keys = open.account.dataKeys;
    const logs = open.relay?.client.logs?.();
    if (removed.length === 0 || open.isClosed || logs?.isConnected() !== true) return;
    if (logs !== watchedClient) {
      watchedClient = logs;
      posted.clear();
      logs.onConnect(() => {
        posted.clear();
        run();
      });
    }
    const lacksLatestFence = ({ id }: DataKey): boolean => !posted.has(id + removed.join());
    for (const key of (await keys.all()).filter(lacksLatestFence)) {
      posted.add(key.id + removed.join());
      // A key that was generated after the last removal is unknown to removed devices, and needs no
      // fence.
      if ([...keys.currentIds(), ...keys.currentIds("interim")].includes(key.id)) continue;
      const fence = joinBytes(["", ...removed.toSorted()].map((id) => fenceTag(key, id)));
      // Retry without reporting, since the account's mailbox already reports a relay that refuses
      // messages.
      logs.append(documentChannel(key), fence, "permanent").catch(retry);
    }
  };
  const retry = (): void => {
    if (open.isClosed) return;
    cancelRetry ??= open.time.at(open.time.epoch() + RETRY_AFTER, () => {
      cancelRetry = undefined;
      posted.clear();
      run();
    });
  };
  // Ignore failures here, since the account already reports a damaged data key file.
  const run = (): void => void post().catch(() => undefined);
  open.watch(() => (open.isClosed ? cancelRetry?.() : run()));
}
