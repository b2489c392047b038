/** Encrypts a payload to its receiver's one-time key. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { ErrorPlace } from "../../../dsl/errors/errors.ts";
import type { AnyEvent } from "../../../dsl/model/event.ts";
import { equalBytes } from "../../crypto/hash.ts";
import { sealPayload } from "../../event/sealed.ts";
import { settled } from "../../task.ts";
import type { Task } from "../../task.ts";
import { encode } from "../../value/cbor.ts";
import type { SessionWait } from "../../wait/aborts.ts";
import { checkBeforeRepeat } from "../../wait/aborts.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { keyFor } from "./offers.ts";

interface SealedSlot {
  readonly step: string;
  readonly iteration: number;
  readonly event: AnyEvent;
  /** The receiving device. */
  readonly to: string;
}

/**
 * Encrypts a payload. The randomness derives from the role's secret, so a replay of the same
 * payload gives the same ciphertext.
 */
export function* seal(
  wire: unknown,
  slot: SealedSlot,
  { session, device, secret }: RoleEnv,
  wait: SessionWait,
): Task<unknown> {
  const key = yield* keyFor(slot.to, session, wait);
  return yield* settled(
    sealPayload(wire, { ...slot, session, from: device.id }, secret.derive, key),
  );
}

/**
 * Checks that a slot's ciphertext on the ledger equals the one just computed.
 * @throws ProtocolError `InvalidState` if an earlier run sealed a different payload in the slot
 */
export function requireSameCiphertext(written: unknown, sealed: unknown, where: ErrorPlace): void {
  if (equalBytes(encode(written), encode(sealed))) return;
  throw new ProtocolError({
    code: "InvalidState",
    what: "this device has sealed something else for this step before",
    todo: `Abort the session: this device cannot decrypt its first payload. ${checkBeforeRepeat}`,
    where,
  });
}
