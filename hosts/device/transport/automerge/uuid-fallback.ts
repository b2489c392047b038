/**
 * A workaround for sync servers built on automerge-repo 1.x, which ignore a document whose id is
 * not a valid UUID. Document ids here are hashes, which existing accounts must keep. They are
 * therefore converted to UUIDs only until the server answers for a non-UUID id, which proves that
 * it accepts them.
 */
import { isValidDocumentId } from "@automerge/automerge-repo/slim";
import type { Repo } from "@automerge/automerge-repo/slim";
import type { TimeSource } from "../../../../runtime/time/time-source.ts";
import type { RelayClient } from "../../../wire/relay-client.ts";
import { SwitchingClient } from "../switching-client.ts";
import { base58check } from "../../../wire/base58check.ts";

const WAIT_MS = 2000;
const NON_UUID_PROBE_ID = base58check.encode(new Uint8Array(16).fill(1));

/**
 * Wraps a client so that it switches to UUID document ids if the server does not answer the plain
 * ones within two seconds.
 * @param clock a clock that counts milliseconds
 */
export function withUuidFallback(
  plain: RelayClient,
  { networkSubsystem }: Repo,
  clock: TimeSource,
): RelayClient {
  let state: "unknown" | "uuids" | "plain" = "unknown";
  let cancel: (() => void) | undefined;
  const close = (): Promise<void> => {
    state = "plain";
    cancel?.();
    return plain.close();
  };
  const client = new SwitchingClient({ ...plain, close });
  const useUuids = (): void => {
    state = "uuids";
    // Request one id that is certainly not a UUID, since all ids so far may have looked like UUIDs
    // by chance. An answer switches back.
    plain.log(NON_UUID_PROBE_ID);
    client.switchTo({
      ...plain,
      close,
      log: (id) => plain.log(asUuid(id)),
      topic: (id, listener) => plain.topic(asUuid(id), listener),
    });
  };
  networkSubsystem.on("peer", () => {
    if (state === "unknown") cancel ??= clock.at(clock.epoch() + WAIT_MS, useUuids);
  });
  networkSubsystem.on("message", (message) => {
    const documentId = "documentId" in message ? message.documentId : undefined;
    if (state === "plain" || documentId === undefined || hasUuidVariant(documentId)) return;
    cancel?.();
    if (state === "uuids") client.switchTo({ ...plain, close });
    state = "plain";
  });
  return client;
}

/**
 * Sets the version and variant bits of a UUID version 4 in a document id (RFC 9562, section 5.4).
 */
function asUuid(id: string): string {
  return base58check.encode(
    base58check
      .decode(id)
      .map((byte, at) =>
        at === 6 ? (byte & 0x0f) | 0x40 : at === 8 ? (byte & 0x3f) | 0x80 : byte,
      ),
  );
}

function hasUuidVariant(id: string): boolean {
  return isValidDocumentId(id) && (base58check.decode(id)[8] ?? 0) >> 6 === 2;
}
