/**
 * Message types. Every message of a choreography is a ledger event, signed by its author and
 * validated by a schema.
 */

import { ProtocolError } from "../errors/errors.ts";
import type { Blame } from "../errors/errors.ts";
import type { HasSecret, SecretEvent } from "./secret.ts";
import type { SenderType } from "./sendable.ts";

/**
 * A payload codec: any validator that implements Standard Schema 1
 * (https://standardschema.dev), such as Valibot's, Zod's or ArkType's. Schemas of params and
 * aborts must be synchronous. The sender gives an `Input`, and every device reads a `Payload`.
 * @tier advanced
 */
export interface PayloadSchema<out Payload, out Input = unknown> {
  readonly "~standard": StandardSchema<Payload, string, Input>;
}

/**
 * The `~standard` property of a Standard Schema validator. It is a named interface so that the
 * compiler compares schemas by their type arguments.
 * @tier advanced
 */
export interface StandardSchema<out Payload, out Vendor extends string, out Input = unknown> {
  readonly version: 1;
  readonly vendor: Vendor;
  readonly validate: (value: unknown) => SchemaResult<Payload> | Promise<SchemaResult<Payload>>;
  readonly types?: { readonly input: Input; readonly output: Payload } | undefined;
}

/** The result of a Standard Schema validation: the value, or the issues found in it. @tier advanced */
export type SchemaResult<Payload> =
  | { readonly value: Payload; readonly issues?: undefined }
  | { readonly issues: readonly SchemaIssue[] };

/** A validation issue, with the path to the invalid part of the value. @tier advanced */
export interface SchemaIssue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

/**
 * The signatures that an event needs: only its author's (`"device"`), or also a threshold signature
 * by the account's devices (`"threshold"`).
 * @tier advanced
 */
export type Authorization = "device" | "threshold";

/** @tier advanced */
export interface EventType<Name extends string, Payload, Input = unknown> {
  readonly kind: "event";
  readonly name: Name;
  readonly schema: PayloadSchema<Payload, Input>;
  readonly authorization: Authorization;
}

/** A phantom marker on events with `"threshold"` authorization. @tier internal */
export interface ByGroup {
  readonly "~by": "group";
}

/** Maps an event's authorization to the phantom marker that its type gets. */
interface Marks {
  readonly device: unknown;
  readonly threshold: ByGroup;
}

/** Any event type. @tier internal */
export type AnyEvent = EventType<string, unknown>;

/** The payload of an abort event: the reason, and the blamed devices with their evidence. @tier advanced */
export interface AbortPayload {
  readonly reason: string;
  readonly blamed: readonly Blame[];
}

/** The event that a device writes when it aborts a session. @tier internal */
export type AbortEvent = EventType<string, AbortPayload>;

/** The payload of an empty message. @tier internal */
export interface NoPayload {
  readonly [field: string]: never;
}

/** The payload that devices read from an event: the output type of its schema. @tier advanced */
export type PayloadOf<E extends AnyEvent> =
  E extends EventType<string, infer Payload> ? Payload : never;

/** The type that a step's `payload` function returns: the input type of the event's schema. @tier advanced */
export type InputOf<E> =
  E extends EventType<string, infer Payload, infer Input> ? SenderType<Input, Payload> : never;

/** The names of the events that change an account's state. Choreographies cannot declare them. @tier internal */
export const accountEvents: ReadonlySet<string> = new Set([
  ...["ProposeConstitution", "SupportConstitution", "AdoptConstitution"],
  ...["CommitSnapshot", "BumpSessionEpoch", "CachePresenceTicket"],
  ...["GrantOperationLock", "ReleaseOperationLock", "IncrementCounter", "ReserveCounterRange"],
  "OfferSealingKey",
]);

/** Whether a choreography can declare an event of this name. @tier internal */
export function isEventName(name: string): boolean {
  return !accountEvents.has(name) && /^[A-Za-z][A-Za-z0-9_.-]{0,63}$/.test(name);
}

/** Declares a message type. If its payload holds a secret, only sealed steps can carry it. @tier everyday */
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
 * @tier everyday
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
  const isReserved = accountEvents.has(name);
  if (!isEventName(name)) {
    throw new ProtocolError({
      code: "InvalidDeclaration",
      what: `'${name}' ${isReserved ? "is reserved for account events" : "is not a valid event name"}`,
      todo: "Use letters and digits, like CastVote, and avoid the names of account events",
    });
  }
  return Object.freeze({ kind: "event", name, schema, authorization });
}
