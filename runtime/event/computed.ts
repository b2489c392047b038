/**
 * The record in which a device publishes the hashes of values that it computed locally, just before
 * an event that depends on them. Receivers that compute the same values compare hashes to detect a
 * disagreement. The record is not a step of the protocol, so the monitor allows it at any point of
 * a role.
 */
import * as v from "valibot";
import { event } from "../../dsl/model/event.ts";
import { byName } from "./by-name.ts";

/**
 * The hash of a computed value has two parts. This many leading hex digits hash the value's text
 * form, and the rest hash the detail that the text omits.
 */
export const TEXT_DIGITS = 32;

/** The hashes of values, by their names. */
export const hashesShape = byName(v.string());

/**
 * The payload of `SessionComputed`: the hashes of values that a device computed locally. `sealed`
 * holds those of values that may depend on a secret, encrypted to each receiver.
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

/**
 * Returns the step name of a special `SessionComputed` record, whose `hashes` hold the number of
 * calls that the role completed at each label. A receipt's checker uses it to notice missing calls.
 */
export function callsStep(role: string): string {
  return computedStep(`${role}.calls`);
}

export function isComputedStep(step: string): boolean {
  return step.startsWith("computed.");
}

export function isComputedPayload(payload: unknown): payload is ComputedPayload {
  return v.is(computedShape, payload);
}
