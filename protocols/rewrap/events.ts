/**
 * The events of rewrap, which rotates an account's symmetric *data key* for each new constitution
 * (membership configuration). The data keys are encrypted separately to each device.
 */
import { event } from "../../dsl/index.ts";
import { abortPayload, bytes, list, nothing, record } from "../../runtime/schema.ts";
import { MAX_EARLIER } from "./member-keys.ts";

/** Announces the id of the current constitution's data key. @tier advanced */
export interface NameKey {
  readonly name: Uint8Array;
}

/** @tier advanced */
export const NameKey = event("NameKey", record<NameKey>({ name: bytes(16) }), "device");

/** The current and earlier data keys, encrypted to one device. @tier advanced */
export interface HandKeys {
  readonly present: Uint8Array;
  readonly earlier: readonly Uint8Array[];
}

/** @tier advanced */
export const HandKeys = event(
  "HandKeys",
  record<HandKeys>({ present: bytes(32), earlier: list(bytes(32), { max: MAX_EARLIER }) }),
  "device",
);

/** A member confirms that it has stored the keys durably. */
export const KeepKeys = event("KeepKeys", nothing, "device");

/** A device aborts the session. */
export const AbortRewrap = event("AbortRewrap", abortPayload, "device");
