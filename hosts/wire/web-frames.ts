/** The messages between a client and a server: one CBOR map per WebSocket message. */
import * as v from "valibot";
import { SEALING_KEY_BYTES } from "../../runtime/crypto/hpke.ts";
import { DEVICE_ID } from "../../runtime/event/envelope.ts";
import { encode } from "../../runtime/value/cbor.ts";
import { VERSION, binary, readAs } from "./encoding.ts";

export const MAX_FRAME_BYTES: number = 160 * 1024;
/** How long either side keeps a session without hearing from the other. A hidden tab's timers fire once a minute. */
export const RESUME_SECONDS = 150;
/** The `seconds` of a wait without a deadline. */
export const ENDLESS_SECONDS = 2 ** 31;
/** The close code by which a client says that it has everything. */
export const FINISHED = 4000;

export const REFUSAL_CODES = ["NotAdmitted", "Outdated", "InvalidInput", "Aborted"] as const;
/** The longest name of a room, in characters. */
export const MAX_ROOM_NAME = 256;

/** How many of the receiver's events the sender has. In a room, the server's are those of all other parties. */
const have = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const keys = { key: binary(32), sealingKey: v.optional(binary(SEALING_KEY_BYTES)) };
const token = binary(32);
const id = v.pipe(v.string(), v.regex(DEVICE_ID));
const names = v.array(v.string());
/** Version 0.2 sends none of these, and ignores them. */
const flag = v.optional(v.boolean());
const frame = v.union([
  v.object({
    type: v.literal("events"),
    events: v.array(binary()),
    have,
    isDone: v.boolean(),
    /** The position of the first event, once the sender has dropped segments of a stream. */
    from: v.optional(have),
    /** The sender has more events than fit into this message. */
    hasMore: flag,
    /** From a client in a room: its latest wait. `seconds` remain until its deadline. */
    waiting: v.optional(v.object({ step: v.string(), from: names, seconds: have })),
    /** From the server of a room: every party has ended its roles. */
    isOver: flag,
    /** From a server with `onFailure: "stall"`: a step is stalled or may stall now, or else the seconds since the last stall. Version 0.3 ignores it. */
    stall: v.optional(v.union([v.literal("now"), have])),
    /** From such a server: a step is stalled, so the session's time stands still. */
    isPaused: flag,
    /** From such a server: each `StallPeriod`, in seconds before now. */
    stallAges: v.optional(
      v.array(v.pipe(v.tuple([v.number(), v.number(), v.number()]), v.readonly())),
    ),
  }),
  v.object({
    type: v.literal("hello"),
    token,
    digest: v.string(),
    roles: names,
    credential: v.optional(v.string()),
    room: v.optional(v.string()),
    /** In a room, the params that this client insists on. */
    params: v.optional(binary()),
    /** The client has a folder, and may come back after any time. */
    isDurable: flag,
    /** The steps that are side effects only by an `undo` that the client passes. Version 0.3 sends none, and ignores it. */
    passedUndos: v.optional(names),
    ...keys,
  }),
  v.object({
    type: v.literal("resume"),
    token,
    have,
    credential: v.optional(v.string()),
    /** Version 0.2 sends neither this nor its credential. */
    login: v.optional(
      v.object({
        /** The server has admitted this run before, or this credential, or the run relies on the session's token. */
        isKnown: v.boolean(),
        /** As in the welcome and the hello. They count only if the server no longer has the session. */
        user: v.optional(v.string()),
        room: v.optional(v.pipe(v.string(), v.minLength(1), v.maxLength(MAX_ROOM_NAME))),
        roles: names,
      }),
    ),
    /** The client lacks the session's version, and will abort its roles if it is admitted. */
    isOutdated: flag,
    /** The client's run is over, and it only wants to say so. */
    isLeaving: flag,
  }),
  v.object({
    type: v.literal("welcome"),
    client: id,
    have,
    /** The server has a `once` step or a `save`. */
    hasEffects: flag,
    /** The server has a store, and keeps the session while the client is offline. */
    isDurable: flag,
    /** A roster follows, on every connection, once the room is complete. Until then, messages have no events. */
    isRoom: flag,
    /** Stands for the seat's user. */
    user: v.optional(v.string()),
    /** An unchanged credential does not show that the user is the same. */
    reauthenticates: flag,
    ...keys,
  }),
  v.object({
    type: v.literal("roster"),
    /** With the server only if it plays a role. */
    parties: v.array(v.object({ id, roles: names, ...keys })),
    params: binary(),
  }),
  v.object({
    type: v.literal("refusal"),
    code: v.picklist(REFUSAL_CODES),
    /** A `ProtocolErrorReason`, perhaps of a newer release. Version 0.2 sends none, and ignores it. */
    reason: v.optional(v.string()),
    what: v.string(),
    todo: v.string(),
    /** A `once` action or `save` has begun on the server. Absent if the server does not know. */
    hasActed: flag,
    /** The server's roles have no result, and will get none. A client undoes its steps only then. */
    hasFailed: flag,
    /** Only this process refuses, and only for now. The session, if there is one, is unharmed. */
    isTemporary: flag,
    /** With `isTemporary`: the same login will be refused again. */
    isDenied: flag,
    /** With `isDenied`: the session is another user's. The connection stays open for another greeting. */
    isOtherUser: flag,
    /** The version of a room that refuses another. */
    digest: v.optional(v.string()),
  }),
]);

type AnyFrame = v.InferOutput<typeof frame>;
export type Frame<Type extends AnyFrame["type"] = AnyFrame["type"]> = Extract<
  AnyFrame,
  { type: Type }
>;

export function writeFrame(value: Frame): Uint8Array {
  return encode({ version: VERSION, ...value });
}

export function readFrame(bytes: Uint8Array): Frame | undefined {
  return readAs(frame, bytes, "the peer's message");
}

/** The WebSocket subprotocol, by which several protocols share one URL. */
export function subprotocolOf({ name }: { readonly name: string }): string {
  return `aura.${encodeURIComponent(name)}`;
}
