/**
 * An in-memory index of one protocol's sessions on the ledger, including those in which this device
 * takes no part. It omits the sessions that the device has archived: see `history/keep.ts`.
 */
import { isEncrypted } from "../../../runtime/event/origin-keys.ts";
import { abortedStep, openedStep, readRecord } from "../../../runtime/event/record.ts";
import { callerOf, membersOf } from "../../../runtime/event/session.ts";
import type { Session } from "../../../runtime/event/session.ts";
import type { Ledger, SignedEvent } from "../../../runtime/index.ts";
import { fits } from "../../../runtime/schema.ts";
import type { Schema } from "../../../runtime/schema.ts";
import { onClose } from "./context.ts";
import type { AccountContext } from "./context.ts";
import { recentSessions } from "../../../runtime/ledger/live.ts";

export interface LoggedSession<Params> extends Session {
  readonly params: Params;
  /** The id of the device in the role that opens the session. */
  readonly leader: string;
  /** The id of the parent session, if this is a sub-protocol's session. */
  readonly caller: string | undefined;
}

interface SessionLogOptions<Params> {
  readonly protocol: string;
  readonly params: Schema<Params>;
  /**
   * The role that opens such sessions. A top-level session is ignored unless the device in this
   * role signed its opening record.
   */
  readonly leader: string;
  /** Called once for each session that is added to the log. */
  readonly onSession?: (session: Session, params: Params) => void;
}

export class SessionLog<Params> {
  readonly #ledger: Ledger;
  readonly #options: SessionLogOptions<Params>;
  readonly #sessions = new Map<string, LoggedSession<Params>>();

  constructor({ ledger, signal }: AccountContext, options: SessionLogOptions<Params>) {
    this.#ledger = ledger;
    this.#options = options;
    for (const { id: session, protocol } of recentSessions(ledger)) {
      if (protocol !== options.protocol) continue;
      for (const event of ledger.events({ session, step: openedStep })) this.#add(event);
    }
    const stop = ledger.subscribe((event) => event.step === openedStep && this.#add(event));
    onClose(signal, stop);
  }

  get(id: string): LoggedSession<Params> | undefined {
    return this.#sessions.get(id);
  }

  all(): readonly LoggedSession<Params>[] {
    for (const id of this.#sessions.keys())
      if (this.#ledger.isArchived?.(id) === true) this.#sessions.delete(id);
    return [...this.#sessions.values()];
  }

  /**
   * Returns the sessions that have not ended or expired, and whose opening device is still a
   * member.
   */
  open(epoch: number): readonly LoggedSession<Params>[] {
    return this.all().filter((session) => this.isOpen(session, epoch));
  }

  isOpen({ id, leader, expires = Infinity }: LoggedSession<Params>, epoch: number): boolean {
    const { state } = this.#ledger;
    if (epoch >= expires || state.member(leader) === undefined) return false;
    const status = state.session(id)?.status;
    return status === "Pending" || status === "Active" || status === "Cooldown";
  }

  /**
   * Adds a session directly, without its opening record, which this device's ledger may never
   * admit.
   */
  include(session: Session): void {
    const { id, params, origin } = session;
    if (!fits(this.#options.params, params) || this.#sessions.has(id)) return;
    const leader = this.#leaderOf(session);
    this.#sessions.set(id, { ...session, params, leader, caller: callerOf(origin) });
    this.#options.onSession?.(session, params);
  }

  #add(event: SignedEvent): void {
    const record = readRecord(event);
    if (record.kind !== "opened" || record.session.protocol !== this.#options.protocol) return;
    const { session, origin } = record;
    // All members must derive the same account, so a session that only some can read has no say in it.
    if (isEncrypted(origin)) return;
    if (origin.kind === "called" || event.author === this.#leaderOf(session))
      this.include({ ...session, origin, account: event.account });
  }

  #leaderOf({ participants }: Cast): string {
    return membersOf(participants, this.#options.leader)[0] ?? "";
  }
}

type Cast = Pick<Session, "id" | "participants">;

/** Returns the devices in `role` that have written an event for `step`. */
export function authorsOf(
  ledger: Ledger,
  { id, participants }: Cast,
  role: string,
  step: string,
): readonly string[] {
  const events = ledger.events({ session: id, step });
  return membersOf(participants, role).filter((one) => events.some(({ author }) => author === one));
}

/** Returns the devices in `role` that have aborted the session. */
export function abortedBy(ledger: Ledger, session: Cast, role: string): readonly string[] {
  return authorsOf(ledger, session, role, abortedStep(role));
}
