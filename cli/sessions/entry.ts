/**
 * Summarizes a stored session for an operator. The summary omits params, payloads and results, and
 * shows only a user's id and name.
 */
import { present } from "../../dsl/support/defined-fields.ts";
import type { OpenSession } from "../../hosts/server/options/serve-options.ts";
import { storedStall } from "../../hosts/server/state/stall.ts";
import { toListEntry } from "../../hosts/server/views.ts";
import { NEVER, isOpen } from "../../hosts/server/state/manifest.ts";
import type { Manifest } from "../../hosts/server/state/manifest.ts";
import { openPrompts } from "../../hosts/server/state/inbox.ts";
import { failureCause, outcomeOf } from "../../hosts/server/state/outcome.ts";
import { withoutPasswords } from "../../runtime/session/journal/cause.ts";
import { fieldOf } from "../../runtime/value/schema-node.ts";
import { restore } from "../../runtime/value/snapshot.ts";

export type State = "stalled" | "blocked" | "open" | "ended";

/** A role of the session, and the user who plays it. */
export interface Player {
  readonly role: string;
  /** The id of the party that plays the role. Absent until an invited client connects. */
  readonly party?: string | undefined;
  /**
   * The user's id: the user value itself if it is a string or number, or else the first of its
   * `ID_FIELDS`.
   */
  readonly user?: string | undefined;
  /** The user's display name, from the first of its `NAME_FIELDS`. */
  readonly name?: string | undefined;
}

/**
 * One thing that a session waits for: a person's `answer` to a prompt, a `message`, a client's
 * `connection`, or a `timer`.
 */
export interface Waiting {
  readonly kind: "answer" | "message" | "connection" | "timer";
  readonly step: string | undefined;
  readonly from: readonly Player[];
  readonly deadline: Date | undefined;
}

/** The summary of one session, as `aura sessions` prints it. */
export interface Entry extends Omit<OpenSession, "clients" | "waiting"> {
  /** The session's row id in the store's tables. */
  readonly key: string;
  readonly protocol: string | undefined;
  readonly state: State;
  readonly users: readonly Player[];
  readonly waiting: readonly Waiting[];
  readonly endedAt?: Date;
  /** The session's error without its message, which may quote a payload. */
  readonly error?: {
    readonly code: string;
    readonly reason: string | undefined;
    readonly step: string | undefined;
    /**
     * The reason given by an `abort` step. A cancellation's reason is omitted, since it may be a
     * user's private text.
     */
    readonly detail?: string;
  };
  /** The message of the application error that failed the session, with passwords removed. */
  readonly cause?: string;
}

const ID_FIELDS = ["id", "sub", "_id", "userId", "user_id", "uid"];
const NAME_FIELDS = ["name", "username", "email"];

/** Returns a session's state. One that has ended is `blocked` while it cannot be undone. */
export function stateOf(manifest: Manifest): State {
  const stall = storedStall(manifest);
  if (stall !== undefined) return stall.step === undefined ? "blocked" : "stalled";
  return isOpen(manifest) ? "open" : "ended";
}

/** Builds the summary from a session's manifest, its stored state apart from its events. */
export function entryOf(id: string, manifest: Manifest, protocol: string | undefined): Entry {
  const {
    clients: _,
    waiting,
    stalled,
    blocked,
    running,
    ...rest
  } = toListEntry(id, { ...manifest, stall: storedStall(manifest) }, new Map());
  const users = playersOf(manifest);
  const { error } = isOpen(manifest) ? {} : outcomeOf(manifest, protocol ?? "");
  const detail = error?.reason === "AbortStep" ? error.detail : undefined;
  const cause = failureCause(manifest);
  return {
    ...rest,
    key: id,
    protocol,
    state: stateOf(manifest),
    users,
    waiting: mergeWaits(waiting.map((wait) => waitingOf(wait, manifest, users))),
    ...(stalled && { stalled: { ...stalled, cause: withoutPasswords(stalled.cause) } }),
    ...(blocked && { blocked: { ...blocked, cause: withoutPasswords(blocked.cause) } }),
    ...(running && {
      running: running.map((each) =>
        each.cause === undefined ? each : { ...each, cause: withoutPasswords(each.cause) },
      ),
    }),
    ...(manifest.overAt !== undefined && { endedAt: new Date(manifest.overAt * 1000) }),
    ...(error && {
      error: {
        code: error.code,
        reason: error.reason,
        step: error.where.step,
        ...present({ detail }),
      },
    }),
    ...(cause !== undefined && { cause: withoutPasswords(cause) }),
  };
}

/**
 * Lists each role's users: the connected clients, and those that `service.start` named. A *seat* is
 * the stored record of one client. `owner` is a hash of a user's id, by which a named user who
 * already has a seat is listed only once.
 */
export function playersOf({ start, seats }: Manifest): readonly Player[] {
  const seated = seats.flatMap(({ id, roles, user, owner }) =>
    roles.map((role) => ({ role, party: id, user, owner })),
  );
  const notConnected = (start?.users ?? []).filter(
    ({ role, owner }) => !seated.some((seat) => seat.role === role && seat.owner === owner),
  );
  return [...notConnected, ...seated].map(({ role, party, user }) => {
    const value = user === undefined ? undefined : restore(user);
    const firstFound = (fields: readonly string[]): string | undefined =>
      fields.map((field) => textOf(fieldOf(value, field))).find(Boolean);
    return {
      role,
      party,
      user: textOf(value) ?? firstFound(ID_FIELDS),
      name: firstFound(NAME_FIELDS),
    };
  });
}

function textOf(value: unknown): string | undefined {
  return typeof value === "string" || typeof value === "number" || typeof value === "bigint"
    ? `${value}`
    : undefined;
}

function waitingOf(
  wait: OpenSession["waiting"][number],
  manifest: Manifest,
  users: readonly Player[],
): Waiting {
  const { step, roles, from: parties } = wait;
  const from = roles.flatMap((role) => {
    const awaited = users.filter(
      ({ role: own, party }) => own === role && (party === undefined || parties.includes(party)),
    );
    return awaited.length > 0 ? awaited : { role };
  });
  // A stored deadline of `NEVER` seconds or more means that the wait has none.
  const deadline = wait.deadline.getTime() < NEVER * 1000 ? wait.deadline : undefined;
  // A wait has no step while the session waits for clients to connect.
  if (step === undefined) return { kind: "connection", step, from, deadline };
  if (parties.length === 0) return { kind: "timer", step, from, deadline };
  const isPrompt = openPrompts(manifest).some(
    (each) => each.step === step && parties.includes(each.party),
  );
  return { kind: isPrompt ? "answer" : "message", step, from, deadline };
}

/**
 * Merges waits for the same step. Each member of a family has its own prompt, and several roles may
 * wait for one message.
 */
function mergeWaits(waits: readonly Waiting[]): readonly Waiting[] {
  const all = new Map<string, Waiting>();
  for (const wait of waits) {
    const key = `${wait.kind} ${wait.step}`;
    const firstFound = all.get(key) ?? wait;
    const players = new Map(
      [...firstFound.from, ...wait.from].map((each) => [JSON.stringify(each), each]),
    );
    all.set(key, { ...firstFound, from: [...players.values()] });
  }
  return [...all.values()];
}
