/**
 * The record in which a device publishes the hashes of values that it computed locally, just before
 * an event that depends on them. Receivers that compute the same values compare hashes to detect a
 * disagreement.
 * The record is not a step of the protocol, so the monitor, which checks events against their
 * author's script, allows it at any point. Call counts ({@link callsStep}) and the vector clocks of
 * `commit.ts` use the same event type.
 */
import * as v from "valibot";
import { event } from "../../dsl/model/event.ts";
import { labelled, toHex } from "../crypto/hash.ts";
import { keyedHash } from "../crypto/siv.ts";
import { canonicalText } from "../value/canonical.ts";
import { byName } from "./by-name.ts";
import { keyOf } from "./origin-keys.ts";
import type { SessionOrigin } from "./origin-keys.ts";

/**
 * The length in hex digits of the first part of a computed value's hash, which covers the value's
 * description as text. A mismatch there is a disagreement. An optional second part covers the state
 * behind the value's `toJSON` methods. A mismatch there proves nothing, because that state may hold
 * a device's settings or caches.
 */
export const TEXT_DIGITS = 32;

/** The hashes of values, by their names. */
export const hashesShape = byName(v.string());

/**
 * The payload of `SessionComputed`. `hashes` holds the public hashes of locally computed values.
 * Hashes of values that may depend on a secret are encrypted instead, and `sealed` maps each
 * receiver's device id to its ciphertext.
 */
const computedShape = v.strictObject({
  hashes: hashesShape,
  sealed: v.optional(byName(v.unknown())),
});

export type ComputedPayload = v.InferOutput<typeof computedShape>;

export const SessionComputed = event("SessionComputed", computedShape, "device");

/**
 * Returns the step name of the `SessionComputed` record that precedes the event of `step`, in the
 * same iteration.
 */
export function computedStep(step: string): string {
  return `computed.${step}`;
}

/** The step of the `SessionComputed` record that carries an encrypted session's secret: see `key-record.ts`. */
export const KEY_STEP = "computed.session-key";

/**
 * Returns the step name of the `SessionComputed` record that counts a role's completed calls of
 * other protocols. Its `hashes` field holds no hashes, but maps each call's label to a decimal
 * count. A receipt's checker uses it to notice missing calls.
 */
export function callsStep(role: string): string {
  return computedStep(`${role}.calls`);
}

/**
 * Returns the step name of the `SessionComputed` record in which a role that ends states how far
 * it has come in the segments of a bounded loop.
 */
export function progressStep(role: string): string {
  return computedStep(`${role}.progress`);
}

/**
 * Returns the step name of the `SessionComputed` record in which a device commits to the epoch that
 * the date `name` has for these inputs. A device that later computes another epoch, as after a move
 * to another time zone, writes a second record in iteration 1.
 * @param origin the session's. Its key, if it has one, keeps the step from confirming a guess of the inputs
 */
export function dateStep(name: string, inputs: object, origin?: SessionOrigin): string {
  const parts = ["aura/session/date/v1", name, canonicalText(inputs)] as const;
  const key = keyOf(origin);
  const hash = key === undefined ? labelled(...parts) : keyedHash(key, ...parts);
  return computedStep(`until.${toHex(hash).slice(0, TEXT_DIGITS)}`);
}

/** Reads the epoch from the payload of a {@link dateStep} record. It is `NaN` if there is none. */
export function committedEpoch(payload: unknown): number {
  return Number(isComputedPayload(payload) ? payload.hashes["epoch"] : undefined);
}

export function isComputedStep(step: string): boolean {
  return step.startsWith("computed.");
}

export function isComputedPayload(payload: unknown): payload is ComputedPayload {
  return v.is(computedShape, payload);
}
