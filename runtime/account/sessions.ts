/**
 * Tracks each session's status from its opening, completion and abort records. The records are
 * taken at face value here: only a device with the session's scripts can check that their authors
 * were entitled to write them.
 */
import type { Blame } from "../../dsl/errors/errors.ts";
import type { Participants } from "../../dsl/model/role.ts";
import { holdsReasons } from "../event/encrypted.ts";
import type { SignedEvent } from "../event/envelope.ts";
import { readRecord } from "../event/record.ts";
import type { SessionRecord } from "../event/record.ts";
import { castOf } from "../event/session.ts";
import { sessionOutcome } from "./outcome.ts";
import type { SessionOutcome } from "./outcome.ts";

export type SessionStatus =
  /** The session has an opening record, but no step has been taken. */
  | "Pending"
  | "Active"
  /**
   * A `StartCooldown` event has announced that the session waits until an epoch, which has not been
   * reached.
   */
  | "Cooldown"
  | "Completed"
  | "Aborted"
  /** The session expired before it was completed or aborted. */
  | "TimedOut";

/** Whether the session has completed, aborted or timed out. */
export function isOver({ status }: Pick<SessionState, "status">): boolean {
  return status === "Completed" || status === "Aborted" || status === "TimedOut";
}

/** @tier advanced */
export interface SessionState {
  /** The session id, in hex. */
  readonly id: string;
  readonly status: SessionStatus;
  readonly protocol: string;
  readonly participants: Participants;
  /** The first epoch in which the session has expired. Absent if it never expires. */
  readonly expires?: number;
  /** The devices whose completion or abort records decided the session's outcome. */
  readonly endedBy: readonly string[];
  /** The reason for the abort, if the session was aborted. */
  readonly reason?: string;
  readonly blamed: readonly Blame[];
}

type Decrypt = (event: SignedEvent) => SignedEvent;

interface Recorded {
  readonly event: SignedEvent;
  readonly record: SessionRecord;
}

/** The records of one session. The state is a function of the set of events. */
export class SessionBook {
  readonly #id: string;
  /** The session's records other than protocol steps, by event hash. */
  readonly #records = new Map<string, Recorded>();
  /** The number of the session's events that are protocol steps. */
  #steps = 0;
  /**
   * The last computed state, cached until the events change, because an account has many finished
   * sessions.
   */
  #cached: { readonly epoch: number; readonly state: SessionState | undefined } | undefined;

  constructor(id: string) {
    this.#id = id;
  }

  /** The number of the session's events. */
  get size(): number {
    return this.#records.size + this.#steps;
  }

  /**
   * Adds an event of the session, or retracts it.
   * @returns whether the session's state may have changed
   */
  change(event: SignedEvent, isAdded: boolean): boolean {
    const record = readRecord(event);
    if (record.kind === "step") {
      const before = this.#steps;
      this.#steps += isAdded ? 1 : -1;
      if (before > 0 && this.#steps > 0) return false;
    } else if (isAdded) this.#records.set(event.hash, { event, record });
    else this.#records.delete(event.hash);
    this.#cached = undefined;
    return true;
  }

  /** Returns the session's state at an epoch, or `undefined` if no opening record is known. */
  at(epoch: number): SessionState | undefined {
    const { state } = this.#cached ?? {};
    // A completed or aborted state does not depend on the epoch, so it stays cached.
    const hasEnded = state?.status === "Completed" || state?.status === "Aborted";
    if (!hasEnded && this.#cached?.epoch !== epoch)
      this.#cached = { epoch, state: this.#findAt(epoch) };
    return this.#cached?.state;
  }

  /** Like `at`, with the reasons and the cooldown of an encrypted session if they can be read. */
  decryptedAt(epoch: number, decrypt: Decrypt): SessionState | undefined {
    const stored = this.at(epoch);
    if (stored === undefined) return undefined;
    // Without its key, a `StartCooldown` event is malformed.
    const mayHideMore = isOver(stored)
      ? stored.blamed.some(holdsReasons)
      : [...this.#records.values()].some(({ record }) => record.kind === "malformed");
    if (!mayHideMore) return stored;
    const state = this.#findAt(epoch, decrypt) ?? stored;
    return Object.freeze({ ...state, blamed: state.blamed.filter((each) => !holdsReasons(each)) });
  }

  #findAt(epoch: number, decrypt: Decrypt = (event) => event): SessionState | undefined {
    const records = [...this.#records.values()];
    const [opened] = records.flatMap(({ record }) => (record.kind === "opened" ? [record] : []));
    if (opened === undefined) return undefined;
    const { protocol, participants, expires } = opened.session;
    const endings = records
      .filter(({ record }) => isEnding(record))
      .map(({ event }) => decrypt(event));
    const outcome = sessionOutcome(endings, castOf(opened.session), () => true);
    const ended = outcome.status === "open" ? { by: [], blamed: [] } : outcome;
    return Object.freeze({
      id: this.#id,
      status: this.#statusAt(epoch, outcome, expires, decrypt),
      protocol,
      participants,
      ...(expires === undefined ? {} : { expires }),
      endedBy: Object.freeze(ended.by),
      ...(outcome.status === "aborted" ? { reason: outcome.reason } : {}),
      blamed: Object.freeze(ended.blamed),
    });
  }

  #statusAt(
    epoch: number,
    { status }: SessionOutcome,
    expires: number | undefined,
    decrypt: Decrypt,
  ): SessionStatus {
    if (status === "completed") return "Completed";
    if (status === "aborted") return "Aborted";
    if (expires !== undefined && epoch >= expires) return "TimedOut";
    const cooldowns = [...this.#records.values()]
      .map(({ event, record }) =>
        record.kind === "malformed" ? readRecord(decrypt(event)) : record,
      )
      .map((record) => (record.kind === "cooldown" ? record.until : 0));
    if (epoch < Math.max(0, ...cooldowns)) return "Cooldown";
    return this.#steps > 0 ? "Active" : "Pending";
  }
}

function isEnding({ kind }: SessionRecord): boolean {
  return kind === "completed" || kind === "aborted";
}
