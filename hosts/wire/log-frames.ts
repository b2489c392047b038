/**
 * The frames of the relay's log protocol, one CBOR map per WebSocket message. The client chooses
 * the `id` of each request and subscription.
 */
import * as v from "valibot";
import { isBytes } from "../../dsl/support/built-ins.ts";
import { present } from "../../dsl/support/defined-fields.ts";
import { CborReader } from "../../runtime/value/cbor-reader.ts";
import { encode } from "../../runtime/value/cbor.ts";

export const LOG_VERSION = 2;
export const MAX_MESSAGE_BYTES: number = 1024 * 1024;
/**
 * The largest WebSocket message that the relay accepts, including the frame around a stored
 * message.
 */
export const MAX_WIRE_BYTES: number = 2 * MAX_MESSAGE_BYTES;

const MAX_DEPTH = 32;
const MAX_NOTICE_BYTES = 256;

const id = v.pipe(v.number(), v.safeInteger());
const name = v.pipe(v.string(), v.regex(/^[\w-]{1,64}$/));
const cursor = v.pipe(v.string(), v.regex(/^(?:\d{1,15}:[\w-]{22})?$/));
const message = v.custom<Uint8Array>(
  (value) => isBytes(value) && value.length <= MAX_MESSAGE_BYTES,
);
const notice = v.pipe(
  message,
  v.check(({ length }) => length <= MAX_NOTICE_BYTES),
);
/** The presence messages that the relay publishes on a listener's behalf. See `Notices`. */
const notices = v.optional(v.object({ busy: notice, closed: notice, silent: notice }));
/** The schema of an optional boolean field. */
const flag = v.optional(v.boolean());
const lifetime = v.picklist(["retention", "until-truncated", "permanent"]);
/**
 * The schema of an append's `budget`, which says whether it may exceed the quota.
 */
const budget = v.optional(v.picklist(["quota", "headroom"]));
/**
 * The schema of the range of messages that a `truncate` erases. Such a frame has an empty `cursor`,
 * so that a relay that ignored the range would delete nothing.
 */
const range = v.optional(v.object({ after: cursor, upTo: cursor }));

/**
 * The frames that a client sends. `append` and `truncate` change a channel's log, and get a
 * `result`. `read` subscribes to a log, and `more` asks for its next `page`. `listen` subscribes to
 * a topic, whose messages are not stored, and `publish` sends on that subscription. `stop` ends
 * either kind of subscription.
 */
const clientFrame = v.variant("type", [
  v.object({ type: v.literal("append"), id, channel: name, message, lifetime, budget }),
  v.object({ type: v.literal("publish"), id, message, to: v.optional(name) }),
  v.object({ type: v.literal("ping") }),
  v.object({ type: v.literal("read"), id, channel: name, cursor }),
  v.object({ type: v.literal("more"), id }),
  v.object({ type: v.literal("listen"), id, channel: name, address: v.optional(name), notices }),
  v.object({ type: v.literal("stop"), id }),
  v.object({ type: v.literal("truncate"), id, channel: name, cursor, range }),
  // The client's greeting. It is also valid for an Automerge sync server, which answers `peer`
  // instead of `welcome`.
  v.object({ type: v.literal("join"), senderId: name, logVersion: id, takesPieces: flag }),
]);

/**
 * The frames that the relay sends. `page` answers `read` and `more`, and `message` delivers a
 * topic's message. A `result` is `done`, `quota` if there is no space, or `unavailable` if the
 * request could not be carried out.
 */
const serverFrame = v.variant("type", [
  v.object({
    type: v.literal("page"),
    id,
    messages: v.array(message),
    cursor,
    isGap: v.boolean(),
    isCurrent: v.boolean(),
  }),
  v.object({
    type: v.literal("result"),
    id,
    outcome: v.picklist(["done", "quota", "unavailable"]),
  }),
  v.object({ type: v.literal("message"), id, message }),
  // Part of a long frame, for a client that has set `takesPieces`.
  v.object({ type: v.literal("piece"), message }),
  // The answer to a ping. With `isUnasked`, it is a heartbeat which says that the client's upload
  // is arriving.
  v.object({ type: v.literal("pong"), isUnasked: flag }),
  // The relay's greeting. With `watches`, it publishes presence notices for its clients, and shows
  // the progress of every long frame. A device refuses a relay without it as outdated.
  v.object({ type: v.literal("welcome"), version: id, watches: flag }),
  v.object({ type: v.literal("peer") }),
]);

export type ClientFrame = v.InferOutput<typeof clientFrame>;
export type ServerFrame = v.InferOutput<typeof serverFrame>;
export type Outcome = Extract<ServerFrame, { type: "result" }>["outcome"];

/**
 * The WebSocket close codes for a relay that stops or drops the connection (`stopping`), a
 * malformed frame (`invalid`), a wrong or revoked token (`revoked`), and too many open channels
 * (`subscriptions`).
 */
export const CLOSE = { stopping: 1001, invalid: 1002, revoked: 4001, subscriptions: 4002 } as const;

export function encodeFrame(frame: ClientFrame | ServerFrame): Uint8Array {
  return encode(present(frame));
}

export function isValidFrame(frame: ClientFrame): boolean {
  return v.is(clientFrame, frame);
}

export function readClientFrame(bytes: Uint8Array): ClientFrame | undefined {
  return read(clientFrame, bytes);
}

export function readServerFrame(bytes: Uint8Array): ServerFrame | undefined {
  return read(serverFrame, bytes);
}

function read<Frame>(
  schema: v.GenericSchema<unknown, Frame>,
  bytes: Uint8Array,
): Frame | undefined {
  try {
    // Accept non-canonical CBOR, which Automerge sync servers and their clients write.
    return v.parse(schema, new CborReader(bytes, false).read(MAX_DEPTH));
  } catch {
    return undefined;
  }
}
