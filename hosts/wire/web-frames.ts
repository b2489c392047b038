/**
 * The messages between a client and a server: one CBOR map per WebSocket message. The client sends
 * `hello`, or `resume` on a later connection, and gets a `welcome` or a `refusal`. In a *room* (a
 * session of several clients), a `roster` of the parties follows. Both sides then exchange
 * `events`.
 */
import * as v from "valibot";
import { SEALING_KEY_BYTES } from "../../runtime/crypto/hpke.ts";
import { DEVICE_ID } from "../../runtime/event/envelope.ts";
import { encode } from "../../runtime/value/cbor.ts";
import { VERSION, binary, readAs } from "./encoding.ts";

export const MAX_FRAME_BYTES: number = 160 * 1024;
/**
 * Seconds for which either side keeps a session without hearing from the other. It allows for a
 * hidden tab, whose timers fire once a minute.
 */
export const RESUME_SECONDS = 150;
/** The value of `waiting.seconds` for a wait without a deadline. */
export const ENDLESS_SECONDS = 2 ** 31;
/** The WebSocket close code by which a client says that it has received all events. */
export const FINISHED = 4000;

export const REFUSAL_CODES = ["NotAdmitted", "Outdated", "InvalidInput", "Aborted"] as const;
/** The longest name of a room, in characters. */
export const MAX_ROOM_NAME = 256;

/**
 * The schema of `have`, an acknowledgement: the number of events that the frame's sender has
 * received from its peer. In a room, the server's events include those of all other parties.
 */
const have = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
/** A party's public keys: `key` verifies its events, and `sealingKey` encrypts messages to it. */
const keys = { key: binary(32), sealingKey: v.optional(binary(SEALING_KEY_BYTES)) };
/**
 * The schema of the random secret that a client sends in `hello`, and repeats in `resume` to
 * identify its session.
 */
const token = binary(32);
const id = v.pipe(v.string(), v.regex(DEVICE_ID));
const names = v.array(v.string());
const flag = v.optional(v.boolean());
/** The schema of the sender's `RELEASE`, by which a peer can ask for a feature. Version 0.5 sends none. */
const release = v.optional(v.number());
const welcome = v.object({
  type: v.literal("welcome"),
  release,
  // The device id that the server has assigned to the client.
  client: id,
  have,
  /**
   * True if the server has side effects: a step marked `once`, or a `save` callback. A client
   * that loses the session then cannot assume that nothing happened, and reports an unknown
   * outcome.
   */
  hasEffects: v.boolean(),
  /** True if the server has a store, and keeps the session while the client is offline. */
  isDurable: flag,
  /**
   * True if the session is a room. A roster then follows on every connection, once the room is
   * complete, and until then frames have no events. A client of 0.5 requires this field in a room.
   */
  isRoom: flag,
  /** An opaque id of the user that the server has authenticated for this client. */
  user: v.string(),
  /** Like `user`, but the same in all of that user's sessions. Version 0.5 sends none. */
  owner: v.optional(v.string()),
  /**
   * True if the server authenticates the client again on resuming, so that an unchanged
   * credential does not imply the same user.
   */
  reauthenticates: flag,
  ...keys,
});
const frame = v.union([
  v.object({
    type: v.literal("events"),
    events: v.array(binary()),
    have,
    // True if the sender has sent all its events, and will write no more.
    isDone: v.boolean(),
    /**
     * The index of this frame's first event among all the events that the sender has for this peer,
     * dropped ones included. The receiver sets its `have` from it. It is present once the sender
     * has dropped old events of an unbounded loop, which it then cannot send again. Without it, the
     * frame continues where the last one ended.
     */
    from: v.optional(have),
    /** True if the sender has more events than fit into this frame. */
    hasMore: flag,
    /**
     * Sent by a client in a room: the step and parties that it is waiting for, and the `seconds`
     * until its deadline.
     */
    waiting: v.optional(v.object({ step: v.string(), from: names, seconds: have })),
    /** Sent by the server of a room: true once every party has ended its roles. */
    isOver: flag,
    /**
     * Sent for a session in which a failed or overdue step *stalls* (waits
     * for an operator's retry) instead of aborting. It keeps the client from timing out because of
     * a stall. The value is the seconds since the last stall ended, or `"now"` during one. It is
     * also `"now"` while an action is running or due, since a hang is detected only at a deadline,
     * and the client must not time out first.
     */
    stall: v.optional(v.union([v.literal("now"), have])),
    /**
     * True while a step is stalled, so that the
     * session's timeouts are paused.
     */
    isPaused: flag,
    /**
     * The recorded stall periods, by which the client
     * extends its deadlines. Each has the step's first attempt, the start of the stall and the
     * period's end, in seconds before now, since the two clocks may differ. A stall that is still
     * going on is signalled by `isPaused`.
     */
    stallAges: v.optional(
      v.array(v.pipe(v.tuple([v.number(), v.number(), v.number()]), v.readonly())),
    ),
  }),
  v.object({
    type: v.literal("hello"),
    release,
    token,
    // The digest of the client's version of the protocol.
    digest: v.string(),
    roles: names,
    credential: v.optional(v.string()),
    room: v.optional(v.string()),
    /** The encoded params that this client requires its room to have. */
    params: v.optional(binary()),
    /** True if the client stores its session in a folder, and so may come back after any time. */
    isDurable: flag,
    /** The steps that count as side effects only because the client passes an `undo` for them. */
    passedUndos: names,
    ...keys,
  }),
  v.object({
    type: v.literal("resume"),
    release,
    token,
    have,
    credential: v.optional(v.string()),
    login: v.object({
      /**
       * The client's claim that its login is still the one that was admitted to the session. The
       * server relies on it where comparing credentials cannot decide: to skip authenticating
       * again if the old or new credential is missing, and to recognize an anonymous user. The
       * client sets it if it is merely reconnecting (this run was admitted before), or if it
       * resumes a stored session with the same credential or none.
       */
      isKnown: v.boolean(),
      /**
       * The `user` from the server's welcome. Like `room` and `roles` from the hello, it is used
       * only if the server does not have the session any more.
       */
      user: v.optional(v.string()),
      room: v.optional(v.pipe(v.string(), v.minLength(1), v.maxLength(MAX_ROOM_NAME))),
      roles: names,
    }),
    /**
     * True if the client lacks the session's protocol version, and will abort its roles if it is
     * admitted.
     */
    isOutdated: flag,
    /** True if the client's run is over, and it reconnects only to report that. */
    isLeaving: flag,
  }),
  welcome,
  v.object({
    type: v.literal("roster"),
    /** The session's parties, which include the server only if it plays a role. */
    parties: v.array(v.object({ id, roles: names, ...keys })),
    params: binary(),
  }),
  v.object({
    type: v.literal("refusal"),
    code: v.picklist(REFUSAL_CODES),
    /** A `ProtocolErrorReason`, perhaps of a newer release. */
    reason: v.string(),
    // The error's description, followed in `todo` by advice on how to fix it.
    what: v.string(),
    todo: v.string(),
    /**
     * True if a `once` action or `save` has begun on the server. Absent if the server does not
     * know.
     */
    hasActed: flag,
    /**
     * True if the server's roles have no result, and will get none. A client undoes its steps only
     * then.
     */
    hasFailed: flag,
    /**
     * True if the refusal rejects only this connection attempt. The session, if there is one, is
     * unharmed, and a later attempt may succeed.
     */
    isTemporary: flag,
    /**
     * Set with `isTemporary` if the cause is the client's login. The session is kept, but a later
     * attempt needs a renewed or different login.
     */
    isDenied: flag,
    /**
     * Qualifies `isDenied`: true if the session belongs to another user. The connection stays open
     * for another greeting.
     */
    isOtherUser: flag,
    /** The protocol digest of a room that refuses a client with a different version. */
    digest: v.optional(v.string()),
  }),
]);

const absent = v.optional(v.never());
/**
 * The handshake frames of a peer that is older than 0.5. Such a peer names no release, so it is
 * known by a field that it lacks. One that has all these fields speaks the current protocol.
 */
const outdatedFrame = v.union([
  v.object({ type: v.literal("hello"), token, passedUndos: absent }),
  v.object({ type: v.literal("resume"), token, login: absent }),
  v.object({ type: v.literal("welcome"), key: keys.key, user: absent }),
  v.object({ type: v.literal("refusal"), what: v.string(), reason: absent }),
]);
/** A welcome in a client's folder. One from a server of 0.2 has no `user`, and may lack `hasEffects`. */
const storedWelcome = v.partial(welcome, ["user", "hasEffects"]);

/** The server's welcome as a client remembers it. */
export type Welcome = Omit<Frame<"welcome">, "user"> & { readonly user?: string | undefined };

type AnyFrame = v.InferOutput<typeof frame>;
export type Frame<Type extends AnyFrame["type"] = AnyFrame["type"]> = Extract<
  AnyFrame,
  { type: Type }
>;

export function writeFrame(value: Frame | Welcome): Uint8Array {
  return encode({ version: VERSION, ...value });
}

export function readFrame(bytes: Uint8Array): Frame | undefined {
  return readAs(frame, bytes, "the peer's message");
}

/** Returns true if bytes that `readFrame` does not accept come from a release before 0.5. */
export function isFromOutdatedPeer(bytes: Uint8Array): boolean {
  return readAs(outdatedFrame, bytes, "the peer's message") !== undefined;
}

export function readStoredWelcome(bytes: Uint8Array): Welcome | undefined {
  const stored = readAs(storedWelcome, bytes, "a session in the client's folder");
  return stored && { ...stored, hasEffects: stored.hasEffects ?? true };
}

/**
 * Returns the WebSocket subprotocol for a protocol, by which several protocols can share one URL.
 */
export function subprotocolOf({ name }: { readonly name: string }): string {
  return `aura.${encodeURIComponent(name)}`;
}
