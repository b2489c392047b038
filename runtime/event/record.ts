/**
 * The records that the runtime itself writes into a session: its opening, and how each role of each
 * device ended.
 */
import * as v from "valibot";
import { isBytes } from "../../dsl/support/built-ins.ts";
import { byName } from "./by-name.ts";
import { KEY_STEP } from "./computed.ts";
import { event } from "../../dsl/model/event.ts";
import type { AnyEvent } from "../../dsl/model/event.ts";
import type { Blame } from "../../dsl/errors/errors.ts";
import type { SignedEvent } from "./envelope.ts";
import { openedBy } from "./session.ts";
import type { OpenedSession, SessionOrigin } from "./session.ts";
import { parse } from "../value/parse.ts";
import type { Unparsed } from "../value/parse.ts";
import { fromWire } from "../value/wire.ts";

const text = v.pipe(v.string(), v.maxLength(200));
/**
 * The schema of an accusation: the device, the reason, and the hashes of the events that prove it.
 */
const blame = v.strictObject({ device: text, reason: text, evidence: v.array(text) });

/** A role ran its script to the end. @tier advanced */
export const SessionCompleted = event(
  "SessionCompleted",
  v.strictObject({ role: text, blamed: v.pipe(v.array(blame), v.maxLength(64)) }),
  "device",
);

const originShape = v.strictObject({
  kind: v.picklist(["opened", "called"]),
  bytes: v.custom<Uint8Array<ArrayBuffer>>(isBytes, "not bytes"),
});

/** The payload of a `SessionConfirmed` record: the role, and its {@link Commitment}. */
const confirmedShape = v.strictObject({
  role: text,
  result: v.optional(v.pipe(v.custom<Uint8Array>(isBytes), v.length(32))),
  sealed: v.optional(byName(v.unknown())),
});

/**
 * A role's commitment to the agreed values, those that every device of the session must have
 * computed alike. It is public in `result`, or encrypted to each participant in `sealed`.
 */
export interface Commitment {
  readonly result?: Uint8Array | undefined;
  readonly sealed?: Record<string, unknown> | undefined;
}

export function isConfirmation(
  payload: unknown,
): payload is Commitment & { readonly role: string } {
  return v.is(confirmedShape, payload);
}

/**
 * A role has reached the end of its script and waits for the other roles to confirm too. The
 * event's causal past shows which events it counted.
 */
export const SessionConfirmed = event("SessionConfirmed", confirmedShape, "device");

/**
 * Opens a session. The payload is the session's origin, whose hash anyone can check against the
 * session id.
 */
export const SessionOpened = event("SessionOpened", originShape, "device");

/** Announces that the session waits until an epoch. A choreography may write it at any step. */
const StartCooldown = event(
  "StartCooldown",
  v.strictObject({ until: v.pipe(v.number(), v.safeInteger(), v.minValue(0)) }),
  "device",
);

/** The step of a session's opening records. */
export const openedStep = "opened";

/** Whether the step only opens a session, and so does not show that its author has begun a role. */
export function isOpeningStep(step: string): boolean {
  return step === openedStep || step === KEY_STEP;
}

/**
 * Returns the step of a role's completion record. It cannot collide with a choreography's labels,
 * which start with a capital.
 */
export function completedStep(role: string): string {
  return `completed.${role}`;
}

/** Returns the step of a role's `SessionConfirmed` record. */
export function confirmedStep(role: string): string {
  return `confirmed.${role}`;
}

/** Returns the step of a role's abort record. */
export function abortedStep(role: string): string {
  return `aborted.${role}`;
}

/**
 * Parses the step of a completion, confirmation or abort record into its kind and role. Returns
 * `undefined` for any other step.
 */
export function recordStep(step: string) {
  // Most events are steps of the protocol, and labels have no dots.
  const dot = step.indexOf(".");
  const kind = dot < 0 ? undefined : step.slice(0, dot);
  if (kind !== "completed" && kind !== "confirmed" && kind !== "aborted") return undefined;
  return { kind, role: step.slice(dot + 1) } as const;
}

const blaming = v.object({ blamed: v.array(blame) });

/** Returns the accusations in a record's payload, or an empty list if it has none. */
export function blamesOf(payload: unknown): readonly Blame[] {
  return v.is(blaming, payload) ? payload.blamed : [];
}

export const MAX_REASON_LENGTH = 200;
const MAX_BLAMED = 64;

/** Cuts a text to the length that a record allows. Cutting may split a surrogate pair, which has no encoding. */
export function truncateReason(reason: string): string {
  return reason.slice(0, MAX_REASON_LENGTH).replaceAll(/\p{Surrogate}/gu, "\uFFFD");
}

/** Deduplicates and truncates accusations so that they fit a record. */
export function plainBlames(blamed: readonly Blame[]): Blame[] {
  const byKey = new Map(blamed.map((entry) => [`${entry.device} ${entry.reason}`, entry]));
  return [...byKey.values()].slice(0, MAX_BLAMED).map(({ device, reason, evidence }) => ({
    device,
    reason: truncateReason(reason),
    evidence: [...evidence],
  }));
}

/** An event, classified by its effect on the session's lifecycle. */
export type SessionRecord =
  | { readonly kind: "opened"; readonly session: OpenedSession; readonly origin: SessionOrigin }
  | { readonly kind: "completed"; readonly role: string }
  | { readonly kind: "aborted"; readonly reason: string; readonly blamed: readonly Blame[] }
  | { readonly kind: "cooldown"; readonly until: number }
  /** A step of the protocol. */
  | { readonly kind: "step" }
  /** An event that uses a record's step or type, but has an invalid payload. */
  | { readonly kind: "malformed" };

const completedShape = v.strictObject({ role: text, blamed: v.array(blame) });
const abortedShape = v.strictObject({ reason: text, blamed: v.array(blame) });
const cooldownShape = v.strictObject({ until: v.number() });

/**
 * Classifies an event as one of the runtime's records or a protocol step. An opening record is
 * valid only if its payload hashes to the session id.
 */
export function readRecord({ session, step, type, payload }: SignedEvent): SessionRecord {
  if (type === StartCooldown.name) {
    return v.is(cooldownShape, payload) ? { kind: "cooldown", until: payload.until } : MALFORMED;
  }
  if (step === openedStep) {
    if (!v.is(originShape, payload)) return MALFORMED;
    const opened = openedBy(payload);
    return opened?.id === session
      ? { kind: "opened", session: opened, origin: payload }
      : MALFORMED;
  }
  const { kind, role } = recordStep(step) ?? {};
  if (kind === "completed") {
    const isOfRole = v.is(completedShape, payload) && payload.role === role;
    return isOfRole && type === SessionCompleted.name
      ? { kind: "completed", role: payload.role }
      : MALFORMED;
  }
  if (kind === "aborted") {
    return v.is(abortedShape, payload) ? { kind: "aborted", ...payload } : MALFORMED;
  }
  return STEP;
}

const STEP = Object.freeze({ kind: "step" } as const);
const MALFORMED = Object.freeze({ kind: "malformed" } as const);

/**
 * A parsed payload, or the reason why it is invalid. The `code` is `NotSigned` if a required group
 * signature is missing or invalid. Without a `code`, the payload does not fit its schema.
 */
export type Validation = { readonly value: unknown } | (Unparsed & { readonly code?: "NotSigned" });

/** Reads a payload in wire form: decodes it and parses it once, by the event's schema. */
export function validatePayload(
  type: Pick<AnyEvent, "schema">,
  payload: unknown,
  parser = parse,
): Validation {
  return parser(type.schema, fromWire(payload));
}
