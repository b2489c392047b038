/**
 * Encodes and decodes a session's manifest (its stored state) as JSON.
 * `state/manifest.ts` explains the fields.
 */
import * as v from "valibot";
import type { ProtocolErrorCode } from "../../../dsl/errors/errors.ts";
import { REASONS } from "../../../dsl/errors/reasons.ts";
import { utf8ToBytes } from "../../../runtime/crypto/hash.ts";
import { refuseNewer } from "../../../runtime/format.ts";
import { keptOrphanShape } from "../../../runtime/session/journal/kept-orphan.ts";
import type { Manifest, Inbox } from "../state/manifest.ts";
import { migrateInbox } from "./migrations/inbox.ts";
import { withCurrentOwner } from "./migrations/seats.ts";
import { REFUSAL_CODES } from "../../wire/web-frames.ts";

/**
 * The manifest format that this release writes. The schema also reads versions 1 to 3. Version 0.5
 * must refuse it, because it would drop the fields that it does not know, such as `orphans`.
 */
const VERSION = 4;

const text = v.optional(v.string());
const time = v.optional(v.number());
const flag = v.optional(v.boolean());
const mark = v.optional(v.literal(true));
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
  passedUndos: v.optional(names),
  hasParams: flag,
  needsMayPlay: flag,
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
  silence: v.optional(v.object({ date: v.number(), span: v.number() })),
});
const start = v.object({
  id: v.string(),
  params: v.string(),
  fingerprint: v.string(),
  users: v.array(
    v.object({
      role: v.string(),
      isMember: v.boolean(),
      owner: v.string(),
      user: v.string(),
      party: text,
      key: text,
    }),
  ),
});
const reassignment = v.object({
  party: v.string(),
  role: v.string(),
  owner: v.string(),
  user: v.string(),
  to: v.string(),
  at: v.number(),
  tickets: names,
  counts: v.optional(counts),
});
const slot = {
  party: v.string(),
  role: v.string(),
  step: v.string(),
  turn: v.optional(v.number()),
};
const notice = v.optional(v.object({ at: v.number(), failures: v.number(), cause: text }));
const route = v.object({
  decisions: v.array(v.object({ choice: v.string(), branch: v.string() })),
  payload: v.picklist(["asked", "empty", "computed"]),
  until: v.optional(v.number()),
});
const answers = v.array(
  v.object({
    ...slot,
    ticket: v.string(),
    key: text,
    call: text,
    follows: text,
    value: v.string(),
    at: v.number(),
    reading: text,
    mayWait: flag,
    isMisdirected: mark,
    isReportOnly: mark,
    unused: v.optional(v.picklist(["late", "further", "abandoned"])),
    notice,
  }),
);
const inbox = v.object({
  serial: v.number(),
  prompts: v.array(
    v.object({
      ...slot,
      id: v.string(),
      moves: v.optional(v.number()),
      call: v.string(),
      form: v.number(),
      routes: v.optional(v.array(route)),
      branchDate: time,
      isRepeated: v.boolean(),
      deadline: time,
      until: time,
      rivalDate: time,
      context: v.array(v.tuple([v.string(), v.number()])),
      notice,
    }),
  ),
  values: names,
  answers,
  misdirected: v.optional(answers),
  tickets: names,
  asked: v.array(
    v.object({
      ...slot,
      taken: v.optional(v.array(v.tuple([v.number(), v.number()]))),
      turnsRepeat: mark,
      once: flag,
    }),
  ),
  refused: v.optional(names),
  missed: v.optional(names),
});
const effects = v.array(
  v.object({
    role: v.string(),
    step: v.string(),
    keys: names,
    omitted: v.optional(v.number()),
    loop: v.optional(v.tuple([v.string(), v.number()])),
    unanswered: text,
  }),
);
const report = v.object({
  reason: v.picklist(["AfterCommit", "Outage", "KeyReused"]),
  at: v.number(),
  effects,
  notRun: names,
  unfinished: names,
  expired: names,
  notice,
});
const orphan = v.intersect([keptOrphanShape, v.object({ id: v.string(), sender: text, notice })]);
const error = v.object({
  code: v.custom<ProtocolErrorCode>((code) => typeof code === "string"),
  reason: v.fallback(v.optional(v.picklist(REASONS)), "Failed"),
  detail: text,
  what: v.string(),
  todo: v.string(),
  blamed: v.array(v.object({ device: v.string(), reason: v.string(), evidence: names })),
  missing: names,
  step: text,
  role: text,
});
const stepCount = v.object({
  session: v.string(),
  role: v.string(),
  label: v.string(),
  isRequired: v.boolean(),
  next: v.array(v.tuple([v.string(), v.number()])),
  counted: v.array(v.tuple([v.string(), v.number(), v.number()])),
});
const manifest = v.object({
  digest: v.string(),
  since: v.number(),
  order: time,
  needsSchemas: flag,
  serverRoles: names,
  start: v.optional(start),
  inbox: v.optional(inbox),
  reassignments: v.optional(v.array(reassignment)),
  departures: v.optional(v.array(v.object({ party: v.string(), why: v.string(), at: v.number() }))),
  stepCounts: v.optional(v.array(stepCount)),
  effects: v.optional(effects),
  ran: v.optional(
    v.array(v.object({ role: v.string(), step: v.string(), idempotencyKey: v.string() })),
  ),
  expired: v.optional(names),
  reports: v.optional(v.array(report)),
  orphans: v.optional(v.array(orphan)),
  result: text,
  privateResult: text,
  isCompleted: flag,
  error: v.optional(error),
  cause: text,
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
  dueSince: time,
  outages: v.optional(v.array(v.tuple([v.number(), v.number()]))),
  isBusy: flag,
  hasActed: flag,
  waits: v.optional(v.array(wait)),
  stream: v.optional(
    v.object({ required: names, patience: v.number(), isScheduled: v.optional(v.boolean()) }),
  ),
  running: v.optional(
    v.array(
      v.object({
        step: v.string(),
        attempt: v.number(),
        retryAt: v.exactOptional(v.number()),
        cause: v.exactOptional(v.string()),
      }),
    ),
  ),
  isWorking: flag,
  crashes: v.optional(v.number()),
  stall: v.optional(
    v.object({ cause: v.string(), attempts: v.number(), retryAt: time, earliest: time }),
  ),
  failures: v.optional(
    v.array(v.object({ step: v.string(), attempts: v.number(), cause: v.string() })),
  ),
  defaultRule: v.optional(v.picklist(["abort", "stall", "stallAfterCommit"])),
  retries: v.optional(v.number()),
  isPaused: mark,
  stallPeriods: v.optional(v.array(v.tuple([v.number(), v.number(), v.number()]))),
  lastTry: v.optional(v.picklist(["undo", "report"])),
});

export function encodeManifest(value: Manifest): Uint8Array {
  const stored = value.inbox && storedInbox(value.inbox);
  return utf8ToBytes(JSON.stringify({ version: VERSION, ...value, inbox: stored }));
}

/** Misdirected answers are stored in a field of their own, which is where version 0.5 reads them. */
function storedInbox({ refusesFurtherAnswers: _derived, ...given }: Inbox): object {
  const misdirected = given.answers.filter((each) => each.isMisdirected);
  if (misdirected.length === 0) return given;
  return { ...given, answers: given.answers.filter((each) => !each.isMisdirected), misdirected };
}

/**
 * Parses a stored manifest.
 * @throws ProtocolError `Outdated` for the manifest of a newer release
 */
export function decodeManifest(bytes: Uint8Array): Manifest {
  const value: unknown = JSON.parse(new TextDecoder().decode(bytes));
  refuseNewer("a session in the server's store", value, VERSION);
  const { inbox: stored, ...read } = v.parse(manifest, value);
  const seats = read.seats.map(withCurrentOwner);
  if (stored === undefined) return { ...read, seats };
  const { misdirected = [], ...routed } = stored;
  const current = migrateInbox(routed, read);
  return { ...read, seats, inbox: { ...current, answers: [...current.answers, ...misdirected] } };
}
