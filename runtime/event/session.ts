/** One run of a protocol: who plays what, about what, under an id that binds it all. */
import * as v from "valibot";
import { isBytes } from "../../dsl/support/built-ins.ts";
import { present } from "../../dsl/support/defined-fields.ts";
import type { Participants } from "../../dsl/model/role.ts";
import { labelled, toHex } from "../crypto/hash.ts";
import { readCbor } from "../value/cbor.ts";
import { fromWire } from "../value/wire.ts";
import { byName } from "./by-name.ts";
import { detached } from "./detached.ts";

/** The devices that play `role`. */
export function membersOf(participants: Participants, role: string): readonly string[] {
  const players = Object.hasOwn(participants, role) ? participants[role] : undefined;
  if (players === undefined) return [];
  return typeof players === "string" ? [players] : players;
}

/** The roles that a device plays. */
export function rolesPlayedBy(participants: Participants, device: string): readonly string[] {
  return Object.keys(participants).filter((role) => membersOf(participants, role).includes(device));
}

/** @tier advanced */
export interface Session {
  /** Hex. Equal on two devices only if everything below is. */
  readonly id: string;
  readonly account: string;
  readonly protocol: string;
  /** Digest of the choreography. */
  readonly digest: string;
  /** Public parameters, as their schema has parsed them. */
  readonly params: unknown;
  readonly participants: Participants;
  /** The first epoch in which the session has run out of time; never where absent. */
  readonly expires?: number;
  /** How many epochs pass for each one that the choreography counts; 1 where absent. */
  readonly pace?: number;
  /** The epoch length that converts durations such as `"30s"`; 1000 if absent. */
  readonly epochMs?: number;
  /** Device id → name of the key that the device is sealed to here; absent where no step is sealed. */
  readonly sealingKeys?: Readonly<Record<string, string>>;
  /** The Ed25519 key of the account's group, where a step is an event that the group signs. */
  readonly groupKey?: Uint8Array;
  /** What the id is the hash of: by it a stranger can check all of the above but the account. */
  readonly origin: SessionOrigin;
  /** @internal */
  readonly segment?: Segment;
}

/** Marks a session as a segment of a stream. @internal */
interface Segment {
  /** The session in which the stream begins. */
  readonly of: string;
  readonly loop: string;
  readonly index: number;
  /** The roles whose records end it, and all that take part. */
  readonly roles: readonly (readonly string[])[];
}

/** The participants whose records end the session, or with `1` all that write such records. @internal */
export function castOf(
  { participants, segment }: Pick<Session, "participants" | "segment">,
  list: 0 | 1 = 0,
): Participants {
  return Object.fromEntries(
    Object.entries(participants).filter(([role]) => segment?.roles[list]?.includes(role) ?? true),
  );
}

/** Canonical bytes of what makes a session this one. @tier advanced */
export interface SessionOrigin {
  readonly kind: "opened" | "called";
  readonly bytes: Uint8Array;
}

/** Stands on the ledger in place of a call's params if they derive from a sealed value. */
export const WITHHELD_PARAMS = "(withheld: derived from a sealed value)";

export function idOf({ kind, bytes }: SessionOrigin): string {
  const label = kind === "opened" ? "aura/session/v1" : "aura/session/child/v1";
  return toHex(labelled(label, bytes));
}

/** Where an epoch is a second, one of such a session is twelve days: no span is beyond all numbers. */
export const MOST_PACE = 2 ** 20;

const text = v.string();
/** Who counts a family would else wait for more devices than there are. */
const family = v.pipe(
  v.array(text),
  v.check((devices) => new Set(devices).size === devices.length),
);
const bound = {
  protocol: text,
  digest: text,
  params: v.unknown(),
  cast: byName(v.lazy((players) => (typeof players === "string" ? text : family))),
  groupKey: v.optional(v.custom<Uint8Array<ArrayBuffer>>(isBytes, "not bytes")),
};
const shapes = Object.freeze({
  opened: v.strictObject({
    ...bound,
    account: text,
    nonce: v.custom<Uint8Array<ArrayBuffer>>(isBytes, "not bytes"),
    expires: v.optional(v.pipe(v.number(), v.safeInteger())),
    pace: v.optional(v.pipe(v.number(), v.safeInteger(), v.minValue(1), v.maxValue(MOST_PACE))),
    epochMs: v.optional(v.pipe(v.number(), v.safeInteger(), v.minValue(1))),
    sealingKeys: v.optional(byName(text)),
  }),
  called: v.strictObject({
    ...bound,
    parent: text,
    label: text,
    iteration: v.optional(v.number()),
    segment: v.optional(v.array(v.array(text))),
  }),
});
const limits = Object.freeze({ maxBytes: 256 * 1024, maxDepth: 32 });

/** A session as its origin has it, with its params decoded but not parsed. */
export type OpenedSession = Omit<Session, "account" | "origin">;

/** A ledger has one origin object for each opening event, and passes it on in every `Session` that it gives out. */
const decoded = new WeakMap<SessionOrigin, OpenedSession>();

/** {@link readOrigin}, once for each origin. Each caller gets its own copy of the values that cannot be frozen. */
export function openedBy(origin: SessionOrigin): OpenedSession | undefined {
  const session = decoded.get(origin) ?? readOrigin(origin);
  if (session === undefined) return undefined;
  if (Object.isFrozen(origin)) decoded.set(origin, session);
  const { params, groupKey } = session;
  return { ...session, params: detached(params), ...present({ groupKey: detached(groupKey) }) };
}

/** A session's params as its opener sent them, before any schema. */
export function sentParams({ origin }: Pick<Session, "origin">): unknown {
  return openedBy(origin)?.params;
}

/** Decodes and hashes an origin. The result is `undefined` if its bytes make no session. */
export function readOrigin(origin: SessionOrigin): OpenedSession | undefined {
  const reading = readCbor(origin.bytes, limits);
  if (!reading.ok) return undefined;
  const parsed = v.safeParse(shapes[origin.kind], reading.value);
  if (!parsed.success) return undefined;
  const { protocol, digest } = parsed.output;
  const params = detached(fromWire(parsed.output.params));
  const participants = frozen(parsed.output.cast);
  const { expires, pace, epochMs, sealingKeys, groupKey } = {
    expires: undefined,
    pace: undefined,
    epochMs: undefined,
    sealingKeys: undefined,
    ...parsed.output,
  };
  const { output } = parsed;
  const segment =
    "parent" in output && output.segment !== undefined
      ? {
          of: output.parent,
          loop: output.label,
          index: output.iteration ?? 0,
          roles: output.segment,
        }
      : undefined;
  const end = present({
    expires,
    pace,
    epochMs,
    sealingKeys: detached(sealingKeys),
    groupKey,
    segment,
  });
  return { id: idOf(origin), protocol, digest, params, participants, ...end };
}

/** Id of the session that called this one; nothing where none did. */
export function callerOf({ kind, bytes }: SessionOrigin): string | undefined {
  const reading = readCbor(bytes, limits);
  if (kind !== "called" || !reading.ok) return undefined;
  const parsed = v.safeParse(shapes.called, reading.value);
  return parsed.success ? parsed.output.parent : undefined;
}

function frozen(participants: Participants): Participants {
  for (const players of Object.values(participants)) Object.freeze(players);
  return Object.freeze(participants);
}

/** The session and the step that called a session. */
export function callSiteOf(
  origin: SessionOrigin,
):
  | { readonly parent: string; readonly label: string; readonly iteration?: number | undefined }
  | undefined {
  const reading = origin.kind === "called" ? readCbor(origin.bytes, limits) : undefined;
  return reading?.ok === true && v.is(shapes.called, reading.value) ? reading.value : undefined;
}
