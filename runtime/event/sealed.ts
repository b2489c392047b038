/**
 * Encrypts (*seals*) a payload to one receiver with HPKE, bound to its session and its *slot*: the
 * event's author, step and iteration. Ledger readers still see the sender, the receiver and the
 * length.
 */
import * as v from "valibot";
import { isBytes } from "../../dsl/support/built-ins.ts";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import type { AnyEvent } from "../../dsl/model/event.ts";
import type { SecretStreams } from "../crypto/entropy.ts";
import { labelled } from "../crypto/hash.ts";
import { open, seal } from "../crypto/hpke.ts";
import type { Device } from "./device.ts";
import { encode, readCbor } from "../value/cbor.ts";
import { validatePayload } from "./record.ts";
import type { Validation } from "./record.ts";
import type { Session } from "./session.ts";
import type { Parser } from "../value/parse.ts";

const info = "aura/send/v1";
/** The limits on the size and nesting of a payload's CBOR encoding before encryption. */
export const SEALED_LIMITS = Object.freeze({ maxBytes: 32 * 1024, maxDepth: 16 });

const wire = v.strictObject({
  to: v.string(),
  sealed: v.custom<Uint8Array>(isBytes, "not bytes"),
});

/** The context of a sealed payload. All of it is authenticated as associated data. */
export interface SealedPlace {
  readonly session: Session;
  /** The step of the event's slot on the ledger. */
  readonly step: string;
  readonly iteration: number;
  readonly event: AnyEvent;
  /** Device ids of author and receiver. */
  readonly from: string;
  readonly to: string;
}

/** Returns the declaration of `event` with the schema of its encrypted ledger payload. */
export function sealedEvent(event: AnyEvent): AnyEvent {
  return { ...event, schema: wire };
}

/**
 * Returns the name under which a device stores the secret key for its public sealing (encryption)
 * key `name`.
 */
export function secretOfKey(name: string): string {
  return `sealing-${name}`;
}

/**
 * Encrypts `payload` to the receiver's device. The same payload in the same slot always gives the
 * same bytes, so a device that replays its script does not equivocate.
 * @param secret the sending role's secret random streams
 * @param recipient the key that the session names for the receiver
 */
export async function sealPayload(
  payload: unknown,
  place: SealedPlace,
  secret: SecretStreams,
  recipient: Uint8Array,
): Promise<unknown> {
  const plaintext = encode(payload);
  const aad = aadOf(place);
  const entropy = secret("aura/send/entropy/v1", aad, plaintext)(64);
  return { to: place.to, sealed: await seal({ recipient, info, aad, plaintext, entropy }) };
}

/**
 * Decrypts and parses a payload that was sealed to this device, or returns the reason why it
 * cannot.
 * @param onWire gets the decrypted payload before its schema does
 */
export async function openPayload(
  payload: unknown,
  place: SealedPlace,
  device: Device,
  onWire?: (payload: unknown) => void,
  parser?: Parser,
): Promise<Validation> {
  const parsed = v.safeParse(wire, payload);
  if (!parsed.success || parsed.output.to !== device.id) {
    return { issue: "it is not sealed to the device that waits for it" };
  }
  const name = place.session.sealingKeys?.[device.id] ?? "";
  const secret = await device.erasable.load(secretOfKey(name));
  if (secret === undefined) {
    throw new ProtocolError({
      code: "InvalidState",
      reason: "StaleKey",
      what: "the session names no sealing key that this device has",
      todo: "Start a new session, which names the latest key of this device",
      where: { step: place.step, device: device.id },
    });
  }
  try {
    const { sealed } = parsed.output;
    const plaintext = await open(secret, { info, aad: aadOf(place), sealed });
    const reading = readCbor(plaintext, SEALED_LIMITS);
    if (reading.ok) onWire?.(reading.value);
    return reading.ok
      ? validatePayload(place.event, reading.value, parser)
      : { issue: reading.detail };
  } catch (error) {
    if (!(error instanceof ProtocolError) || error.code !== "Rejected") throw error;
    return { issue: error.what };
  }
}

/**
 * Returns the associated data, which keeps a ciphertext from being decrypted in another session or
 * slot.
 */
function aadOf({ session, step, iteration, event, from, to }: SealedPlace): Uint8Array {
  const iterationPart = iteration === 0 ? [] : [String(iteration)];
  return labelled("aura/send/aad/v1", session.id, step, event.name, from, to, ...iterationPart);
}
