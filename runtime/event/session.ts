/**
 * Describes a session, one run of a protocol: its participants, its parameters, and the id that is
 * a hash of them.
 */
import * as v from "valibot";
import { isBytes } from "../../dsl/support/built-ins.ts";
import { present } from "../../dsl/support/defined-fields.ts";
import type { Participants } from "../../dsl/model/role.ts";
import { labelled, toHex } from "../crypto/hash.ts";
import { readCbor } from "../value/cbor.ts";
import { fromWire } from "../value/wire.ts";
import { byName } from "./by-name.ts";
import { detached } from "./detached.ts";
import { ORIGIN_LIMITS, plaintextOf } from "./origin-keys.ts";
import type { SessionOrigin } from "./origin-keys.ts";
import { unpackNonce } from "./pinned-keys.ts";
import type { PinnedKeys } from "./pinned-keys.ts";

export type { SessionOrigin };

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
export interface Session extends PinnedKeys {
  /**
   * The session id, in hex. It is a hash of all the other fields, so devices with the same id agree
   * on them.
   */
  readonly id: string;
  readonly account: string;
  readonly protocol: string;
  /** Digest of the choreography. */
  readonly digest: string;
  /** The parameters, as their schema has parsed them. */
  readonly params: unknown;
  readonly participants: Participants;
  /** The first epoch in which the session has expired. Absent if it never expires. */
  readonly expires?: number;
  /** The factor by which the choreography's deadlines are multiplied; 1 if absent. */
  readonly pace?: number;
  /** The epoch length that converts durations such as `"30s"`; 1000 if absent. */
  readonly epochMs?: number;
  /**
   * Device id → the name of the key to which this session encrypts messages for that device. Absent
   * if no step is sealed.
   */
  readonly sealingKeys?: Readonly<Record<string, string>>;
  /**
   * The account's Ed25519 group key. Present if the group must sign one of the session's events.
   */
  readonly groupKey?: Uint8Array;
  /**
   * The preimage of the session id. With it, a third party can verify every other field except
   * `account`.
   */
  readonly origin: SessionOrigin;
  /** @internal */
  readonly segment?: Segment;
}

/**
 * Marks a session as a segment: a nested session that runs a fixed number of a loop's
 * iterations. `loop` is the loop's label, and `index` the segment's position in the series. @internal
 */
interface Segment {
  /** The id of the session in which the stream begins. */
  readonly of: string;
  readonly loop: string;
  readonly index: number;
  /**
   * Two lists of roles. The first has the roles whose completion or abort records decide the
   * outcome of this segment of a stream, and the second all roles that take part in it. A bounded
   * loop adds a third, of the roles for which the segment is kept however far they fall behind.
   */
  readonly roles: readonly (readonly string[])[];
}

/**
 * Returns a session's `segment` if it belongs to a bounded loop with checkpoints.
 * @internal
 */
export function boundedSegment({ segment }: Pick<Session, "segment">): Segment | undefined {
  return segment?.roles[2] === undefined ? undefined : segment;
}

/**
 * Returns all participants of an ordinary session. For a segment of a stream, returns only the
 * roles that decide its outcome (`list` 0), or those that take part in it (`list` 1).
 * @internal
 */
export function castOf(
  { participants, segment }: Pick<Session, "participants" | "segment">,
  list: 0 | 1 = 0,
): Participants {
  return Object.fromEntries(
    Object.entries(participants).filter(([role]) => segment?.roles[list]?.includes(role) ?? true),
  );
}

/**
 * The text that the ledger shows instead of a nested session's params, if those derive from an
 * encrypted value.
 */
export const WITHHELD_PARAMS = "(withheld: derived from a sealed value)";

/** Returns the hex session id for an origin. */
export function idOf({ kind, bytes }: SessionOrigin): string {
  const label = kind === "opened" ? "aura/session/v1" : "aura/session/child/v1";
  return toHex(labelled(label, bytes));
}

/**
 * The maximum pace, which stretches a one-second epoch to twelve days. It keeps scaled deadlines
 * within the safe integers.
 */
export const MAX_PACE = 2 ** 20;

const text = v.string();
/**
 * The schema of a family, the devices that play one role together. They must be distinct, or a step
 * that counts them could wait for more devices than exist.
 */
const family = v.pipe(
  v.array(text),
  v.check((devices) => new Set(devices).size === devices.length),
);
/**
 * The fields that top-level and nested sessions share in their origin, the description whose hash
 * is the session's id. `cast` holds the participants.
 */
const commonFields = {
  protocol: text,
  digest: text,
  params: v.unknown(),
  cast: byName(v.lazy((players) => (typeof players === "string" ? text : family))),
  groupKey: v.optional(v.custom<Uint8Array<ArrayBuffer>>(isBytes, "not bytes")),
};
/**
 * The schema of each kind of origin. A random `nonce` makes a top-level session's id unique. A
 * nested session is identified by its `parent` session, and by the `label` and `iteration` of the
 * call.
 */
const originShapes = Object.freeze({
  opened: v.strictObject({
    ...commonFields,
    account: text,
    nonce: v.custom<Uint8Array<ArrayBuffer>>(isBytes, "not bytes"),
    expires: v.optional(v.pipe(v.number(), v.safeInteger())),
    pace: v.optional(v.pipe(v.number(), v.safeInteger(), v.minValue(1), v.maxValue(MAX_PACE))),
    epochMs: v.optional(v.pipe(v.number(), v.safeInteger(), v.minValue(1))),
    sealingKeys: v.optional(byName(text)),
  }),
  called: v.strictObject({
    ...commonFields,
    parent: text,
    label: text,
    iteration: v.optional(v.number()),
    segment: v.optional(v.array(v.array(text))),
  }),
});

/**
 * A session decoded from its origin, the payload of its opening event. Its params have not been
 * parsed by their schema.
 */
export type OpenedSession = Omit<Session, "account" | "origin">;

/**
 * Caches decoded origins. A ledger has one origin object per opening event, and reuses it in every
 * `Session` that it returns.
 */
const decoded = new WeakMap<SessionOrigin, OpenedSession>();

/**
 * Decodes a session from its origin, caching the result of {@link readOrigin}. Each caller gets its
 * own copy of the values that cannot be frozen.
 */
export function openedBy(origin: SessionOrigin): OpenedSession | undefined {
  const session = decoded.get(origin) ?? readOrigin(origin);
  if (session === undefined) return undefined;
  if (Object.isFrozen(origin)) decoded.set(origin, session);
  // Detach each value by itself, which costs nothing for one that is frozen or absent.
  const [groupKey, keys] = [detached(session.groupKey), detached(session.keys)];
  return { ...session, params: detached(session.params), ...present({ groupKey, keys }) };
}

/** A session's params as its opener sent them, before any schema. */
export function sentParams({ origin }: Pick<Session, "origin">): unknown {
  return openedBy(origin)?.params;
}

/** Returns the nonce of a top-level session, or `undefined` for a nested one. */
export function nonceOf(origin: SessionOrigin): Uint8Array | undefined {
  const reading = origin.kind === "opened" ? readCbor(origin.bytes, ORIGIN_LIMITS) : undefined;
  return reading?.ok === true && v.is(originShapes.opened, reading.value)
    ? unpackNonce(reading.value.nonce).nonce
    : undefined;
}

/** Decodes and hashes an origin. The result is `undefined` if its bytes make no session. */
export function readOrigin(origin: SessionOrigin): OpenedSession | undefined {
  const reading = readCbor(origin.bytes, ORIGIN_LIMITS);
  if (!reading.ok) return undefined;
  const parsed = v.safeParse(originShapes[origin.kind], reading.value);
  if (!parsed.success) return undefined;
  const { protocol } = parsed.output;
  const { digest, params: wire } = plaintextOf(origin) ?? parsed.output;
  const params = detached(fromWire(wire));
  const participants = freezeParticipants(parsed.output.cast);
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
  const { keys, deviceNames }: PinnedKeys = "nonce" in output ? unpackNonce(output.nonce) : {};
  const optionalFields = present({
    keys: detached(keys),
    deviceNames: detached(deviceNames),
    expires,
    pace,
    epochMs,
    sealingKeys: detached(sealingKeys),
    groupKey,
    segment,
  });
  return { id: idOf(origin), protocol, digest, params, participants, ...optionalFields };
}

/** Returns the id of the session that called this one, or `undefined` for a top-level session. */
export function callerOf({ kind, bytes }: SessionOrigin): string | undefined {
  const reading = readCbor(bytes, ORIGIN_LIMITS);
  if (kind !== "called" || !reading.ok) return undefined;
  const parsed = v.safeParse(originShapes.called, reading.value);
  return parsed.success ? parsed.output.parent : undefined;
}

function freezeParticipants(participants: Participants): Participants {
  for (const players of Object.values(participants)) Object.freeze(players);
  return Object.freeze(participants);
}

/**
 * Returns the parent session and the step that called a nested session, or `undefined` for a
 * top-level session.
 */
export function callSiteOf(
  origin: SessionOrigin,
):
  | { readonly parent: string; readonly label: string; readonly iteration?: number | undefined }
  | undefined {
  const reading = origin.kind === "called" ? readCbor(origin.bytes, ORIGIN_LIMITS) : undefined;
  return reading?.ok === true && v.is(originShapes.called, reading.value)
    ? reading.value
    : undefined;
}
