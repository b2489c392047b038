/** The sessions of one protocol as the ledger records them, whether or not this device takes part. */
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
  /** The device in the leading role. */
  readonly leader: string;
  /** The session that called this one. */
  readonly caller: string | undefined;
}

interface Logged<Params> {
  readonly protocol: string;
  readonly params: Schema<Params>;
  /** The role that opens such sessions. Sessions opened in its name by another device are ignored. */
  readonly leader: string;
  /** Called once for each session. */
  readonly onSession?: (session: Session, params: Params) => void;
}

export class SessionLog<Params> {
  readonly #ledger: Ledger;
  readonly #logged: Logged<Params>;
  readonly #sessions = new Map<string, LoggedSession<Params>>();

  constructor({ ledger, signal }: AccountContext, logged: Logged<Params>) {
    this.#ledger = ledger;
    this.#logged = logged;
    for (const { id: session, protocol } of recentSessions(ledger)) {
      if (protocol !== logged.protocol) continue;
      for (const event of ledger.events({ session, step: openedStep })) this.#add(event);
    }
    const stop = ledger.subscribe((event) => event.step === openedStep && this.#add(event));
    onClose(signal, stop);
  }

  get(id: string): LoggedSession<Params> | undefined {
    return this.#sessions.get(id);
  }

  all(): readonly LoggedSession<Params>[] {
    return [...this.#sessions.values()];
  }

  /** Sessions that their leader can still finish. */
  open(epoch: number): readonly LoggedSession<Params>[] {
    return this.all().filter((session) => this.isOpen(session, epoch));
  }

  isOpen({ id, leader, expires = Infinity }: LoggedSession<Params>, epoch: number): boolean {
    const { state } = this.#ledger;
    if (epoch >= expires || state.member(leader) === undefined) return false;
    const status = state.session(id)?.status;
    return status === "Pending" || status === "Active" || status === "Cooldown";
  }

  /** Adds a session whose opening record this device may never admit. */
  include(session: Session): void {
    const { id, params, origin } = session;
    if (!fits(this.#logged.params, params) || this.#sessions.has(id)) return;
    const leader = this.#leaderOf(session);
    this.#sessions.set(id, { ...session, params, leader, caller: callerOf(origin) });
    this.#logged.onSession?.(session, params);
  }

  #add(event: SignedEvent): void {
    const record = readRecord(event);
    if (record.kind !== "opened" || record.session.protocol !== this.#logged.protocol) return;
    const { session, origin } = record;
    if (origin.kind === "called" || event.author === this.#leaderOf(session))
      this.include({ ...session, origin, account: event.account });
  }

  #leaderOf({ participants }: Cast): string {
    return membersOf(participants, this.#logged.leader)[0] ?? "";
  }
}

type Cast = Pick<Session, "id" | "participants">;

/** The devices in the role that have written the step. */
export function authorsOf(
  ledger: Ledger,
  { id, participants }: Cast,
  role: string,
  step: string,
): readonly string[] {
  const events = ledger.events({ session: id, step });
  return membersOf(participants, role).filter((one) => events.some(({ author }) => author === one));
}

/** The devices that have aborted the role. */
export function abortedBy(ledger: Ledger, session: Cast, role: string): readonly string[] {
  return authorsOf(ledger, session, role, abortedStep(role));
}
