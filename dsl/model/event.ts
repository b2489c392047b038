/** Ledger events: every communication of a choreography is one of these, signed by its author. */

import { ProtocolError } from "../errors/errors.ts";
import type { Blame } from "../errors/errors.ts";
import type { HasSecret, SecretEvent } from "./secret.ts";
import type { SenderType } from "./sendable.ts";

/**
 * A payload codec: any validator that implements Standard Schema 1
 * (https://standardschema.dev), such as Valibot's, Zod's or ArkType's. Schemas of params and
 * aborts must be synchronous. The sender gives an `Input`, and every device reads a `Payload`.
 */
export interface PayloadSchema<out Payload, out Input = unknown> {
  readonly "~standard": StandardSchema<Payload, string, Input>;
}

/** What a validator of the standard offers. One interface, so that schemas compare by its arguments. */
export interface StandardSchema<out Payload, out Vendor extends string, out Input = unknown> {
  readonly version: 1;
  readonly vendor: Vendor;
  readonly validate: (value: unknown) => SchemaResult<Payload> | Promise<SchemaResult<Payload>>;
  readonly types?: { readonly input: Input; readonly output: Payload } | undefined;
}

/** What a Standard Schema validator answers: the value, or the issues found in it. */
export type SchemaResult<Payload> =
  | { readonly value: Payload; readonly issues?: undefined }
  | { readonly issues: readonly SchemaIssue[] };

/** One issue: what is wrong, and where in the value. */
export interface SchemaIssue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

/**
 * Whose word an event is: that of the device which writes it; or of the account's group too, which has signed it
 * before it counts.
 */
export type Authorization = "device" | "threshold";

export interface EventType<Name extends string, Payload, Input = unknown> {
  readonly kind: "event";
  readonly name: Name;
  readonly schema: PayloadSchema<Payload, Input>;
  readonly authorization: Authorization;
}

/** Type level: an event that the group signs. */
export interface ByGroup {
  readonly "~by": "group";
}

interface Marks {
  readonly device: unknown;
  readonly threshold: ByGroup;
}

/** Any event type. */
export type AnyEvent = EventType<string, unknown>;

/** What an abort says: why, and who is to blame with which events as evidence. */
export interface AbortPayload {
  readonly reason: string;
  readonly blamed: readonly Blame[];
}

/** The event that a device writes when it gives a session up. */
export type AbortEvent = EventType<string, AbortPayload>;

/** The payload of an event that says nothing but its name. */
export interface NoPayload {
  readonly [field: string]: never;
}

/** The payload that devices read from an event: the output type of its schema. */
export type PayloadOf<E extends AnyEvent> =
  E extends EventType<string, infer Payload> ? Payload : never;

/** The type that a step's `payload` function returns: the input type of the event's schema. */
export type InputOf<E> =
  E extends EventType<string, infer Payload, infer Input> ? SenderType<Input, Payload> : never;

/** By these an account changes: no choreography writes them. */
export const accountEvents: ReadonlySet<string> = new Set([
  ...["ProposeConstitution", "SupportConstitution", "AdoptConstitution"],
  ...["CommitSnapshot", "BumpSessionEpoch", "CachePresenceTicket"],
  ...["GrantOperationLock", "ReleaseOperationLock", "IncrementCounter", "ReserveCounterRange"],
  "OfferSealingKey",
]);

/** Whether a choreography can declare an event of this name. */
export function isEventName(name: string): boolean {
  return !accountEvents.has(name) && /^[A-Za-z][A-Za-z0-9_.-]{0,63}$/.test(name);
}

/** Declares a message type whose payload holds a secret, and which only sealed steps can carry. */
export function event<
  const Name extends string,
  Payload,
  By extends Authorization,
  Input = unknown,
>(
  name: Name,
  schema: PayloadSchema<Payload, Input> & (true extends HasSecret<Payload> ? unknown : never),
  authorization: By,
): EventType<Name, Payload, Input> & Marks[By] & SecretEvent;
/**
 * Declares a message type.
 *
 * @param name the event's type on the ledger, unique in the account
 * @param schema validates the payload when it is sent and when it is received
 * @param authorization `"device"` if its author's signature is enough; `"threshold"` if a threshold of the account's
 *   devices must also sign it with the account's key
 * @throws ProtocolError `InvalidDeclaration` for an invalid name
 */
export function event<
  const Name extends string,
  Payload,
  By extends Authorization,
  Input = unknown,
>(
  name: Name,
  schema: PayloadSchema<Payload, Input>,
  authorization: By,
): EventType<Name, Payload, Input> & Marks[By];
export function event(
  name: string,
  schema: PayloadSchema<unknown>,
  authorization: Authorization,
): AnyEvent {
  const isOfAccount = accountEvents.has(name);
  if (!isEventName(name)) {
    throw new ProtocolError({
      code: "InvalidDeclaration",
      what: `'${name}' ${isOfAccount ? "is reserved for account events" : "is not a valid event name"}`,
      todo: "Use letters and digits, like CastVote, and avoid the names of account events",
    });
  }
  return Object.freeze({ kind: "event", name, schema, authorization });
}
