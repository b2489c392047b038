/**
 * Encrypts (seals) the hashes of computed values separately to each receiver. If a value depends on
 * a secret, its plain hash on the ledger would let anyone test guesses of that secret.
 */
import type { AnyEvent } from "../../../dsl/model/event.ts";
import { openPayload, sealPayload } from "../../event/sealed.ts";
import { settled } from "../../task.ts";
import type { Task } from "../../task.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { offeredBy } from "./offers.ts";

/**
 * The maximum number of receivers of a sealed hash. Each receiver's ciphertext takes 1.2 kB of an
 * event's 64 kB.
 */
const MAX_RECEIVERS = 40;

interface Slot {
  readonly step: string;
  readonly iteration: number;
  readonly event: AnyEvent;
}

/**
 * Seals each receiver's content to its one-time key, and returns the ciphertexts by device id. A
 * receiver whose key is unknown is left out. The result is empty if there are more than
 * `MAX_RECEIVERS`.
 */
export function* sealToEach(
  contents: ReadonlyMap<string, unknown>,
  slot: Slot,
  { session, ledger, device, secret }: RoleEnv,
): Task<Record<string, unknown>> {
  const sealed: Record<string, unknown> = {};
  for (const [to, content] of contents.size > MAX_RECEIVERS ? [] : contents) {
    const offer = offeredBy(ledger, to).find(({ name }) => name === session.sealingKeys?.[to]);
    if (offer === undefined) continue;
    const place = { ...slot, session, from: device.id, to };
    sealed[to] = yield* settled(sealPayload(content, place, secret.derive, offer.key));
  }
  return sealed;
}

/**
 * Decrypts the content that `from` sealed to this device. Returns `undefined` if there is none that
 * it can read.
 */
export async function openOwn(
  sealed: Readonly<Record<string, unknown>>,
  slot: Slot & { readonly from: string },
  { session, device }: RoleEnv,
): Promise<unknown> {
  if (session.sealingKeys === undefined) return undefined;
  const opened = await openPayload(sealed[device.id], { ...slot, session, to: device.id }, device);
  return "value" in opened ? opened.value : undefined;
}
