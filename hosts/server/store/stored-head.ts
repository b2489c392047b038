/** The stored form of a session's head. */
import * as v from "valibot";
import { REASONS } from "../../../dsl/reasons.ts";
import { utf8ToBytes } from "../../../runtime/crypto/hash.ts";
import { refuseNewer } from "../../../runtime/format.ts";
import { restore } from "../../../runtime/value/snapshot.ts";
import type { Head, Seat } from "../state/head.ts";
import { ownershipOf } from "../state/owner.ts";
import { REFUSAL_CODES } from "../../wire/web-frames.ts";

const VERSION = 1;

const [text, time, flag] = [
  v.optional(v.string()),
  v.optional(v.number()),
  v.optional(v.boolean()),
];
const names = v.array(v.string());
const counts = v.record(v.string(), v.number());
const wait = v.object({ step: v.string(), from: names, deadline: v.number() });
const ending = v.optional(
  v.object({
    code: v.exactOptional(v.picklist(REFUSAL_CODES)),
    reason: v.picklist(REASONS),
    why: v.string(),
    todo: v.exactOptional(v.string()),
  }),
);
const seat = v.object({
  id: v.string(),
  token: v.string(),
  roles: names,
  key: v.string(),
  sealingKey: text,
  owner: text,
  credential: text,
  formerTokens: v.optional(names),
  user: text,
  isDurable: v.boolean(),
  hasParams: flag,
  awayAt: time,
  abortedAt: time,
  isDone: flag,
  ending,
  wait: v.optional(wait),
});
const room = v.object({
  name: v.string(),
  sizes: v.array(v.object({ role: v.string(), min: v.number(), max: v.number() })),
  deadline: v.number(),
  params: text,
  duration: time,
});
const head = v.object({
  digest: v.string(),
  since: v.number(),
  serverRoles: names,
  sealingKey: text,
  seats: v.array(v.object({ ...seat.entries, displaced: v.optional(seat) })),
  room: v.optional(room),
  session: text,
  isOpened: flag,
  isAborted: flag,
  activeAt: v.number(),
  wasJoined: flag,
  saved: v.optional(counts),
  dropped: v.optional(v.object({ version: v.number(), counts })),
  isSaved: flag,
  isDone: v.boolean(),
  ending,
  overAt: time,
  isErased: flag,
  reportedAt: time,
  lease: v.optional(v.object({ holder: v.string(), until: v.number(), opening: v.string() })),
  wake: time,
  isBusy: flag,
  hasActed: flag,
  waits: v.optional(v.array(wait)),
  stream: v.optional(v.object({ required: names, patience: v.number() })),
  running: v.optional(
    v.array(
      v.object({ step: v.string(), attempt: v.number(), retryAt: v.exactOptional(v.number()) }),
    ),
  ),
  isWorking: flag,
  crashes: v.optional(v.number()),
  stall: v.optional(
    v.object({ cause: v.string(), attempts: v.number(), retryAt: time, earliest: time }),
  ),
  lastTry: v.optional(v.picklist(["undo", "report"])),
});

export function encodeHead(value: Head): Uint8Array {
  return utf8ToBytes(JSON.stringify({ version: VERSION, ...value }));
}

/** @throws ProtocolError `Outdated` for the head of a newer release */
export function decodeHead(bytes: Uint8Array): Head {
  const value: unknown = JSON.parse(new TextDecoder().decode(bytes));
  refuseNewer("a session in the server's store", value, VERSION);
  const read = v.parse(head, value);
  return { ...read, seats: read.seats.map(withCurrentOwner) };
}

/** Version 0.2 knew fewer kinds of ids. */
function withCurrentOwner(stored: Seat): Seat {
  if (stored.credential !== undefined || stored.user === undefined) return stored;
  return { ...stored, owner: ownershipOf(restore(stored.user)).owner };
}
