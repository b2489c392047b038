/**
 * The account state of a `FixedLedger`, the small ledger for browser bundles whose members never
 * change. It tracks only sessions and the epoch. That ledger refuses account events, so queries for
 * locks, counters, presence tickets and snapshots return their initial values.
 */
import type { SignedEvent } from "../event/envelope.ts";
import { getOrMake } from "../get-or-make.ts";
import type { AccountRoster } from "./authority.ts";
import { plainConstitution } from "./constitution.ts";
import type { Constitution, Member } from "./constitution.ts";
import type { Counter } from "./counters.ts";
import { EpochClock } from "./epoch-clock.ts";
import { SessionBook } from "./sessions.ts";
import type { SessionState } from "./sessions.ts";
import { stateHash } from "./state-hash.ts";
import type { AccountView } from "./state.ts";

export class FixedState implements AccountView {
  readonly roster: AccountRoster;
  readonly constitution: Constitution;
  /** The generation of presence tickets (short-lived bearer tokens). Only a vote could raise it. */
  readonly sessionEpoch = 0;
  readonly snapshot = undefined;
  readonly #clock = new EpochClock();
  readonly #sessions = new Map<string, SessionBook>();

  /** @param roster a roster whose constitution is the account's first */
  constructor(roster: AccountRoster) {
    this.roster = roster;
    this.constitution = roster.constitution;
  }

  get epoch(): number {
    return this.#clock.epoch(this.constitution);
  }

  past(hash: string): Constitution | undefined {
    return hash === this.constitution.hash ? this.constitution : undefined;
  }

  member(id: string): Member | undefined {
    return this.constitution.members.find((member) => member.id === id);
  }

  ticket(): undefined {}

  lock(): undefined {}

  nextToken(): number {
    return 1;
  }

  counter(): Counter {
    return { value: 0, latest: [] };
  }

  session(id: string): SessionState | undefined {
    return this.#sessions.get(id)?.at(this.epoch);
  }

  sessions(): readonly SessionState[] {
    return [...this.#sessions.keys()].sort().flatMap((id) => this.session(id) ?? []);
  }

  closedRoot(): undefined {}

  /**
   * Hashes the state in the same layout as a full ledger does; the `null` stands for the absent
   * snapshot. Sessions are hashed as of epoch 0, because the epoch is hashed separately.
   */
  hash(): Uint8Array {
    return stateHash([
      ["constitution", () => plainConstitution(this.constitution)],
      ["epochs", () => [this.epoch, this.sessionEpoch, null]],
      ...[...this.#sessions].map(
        ([id, book]) => [`session ${id}`, () => book.at(0) ?? null] as const,
      ),
    ]);
  }

  /** Updates the sessions and the epoch for an event that the ledger has added or retracted. */
  change(event: SignedEvent, isAdded: boolean): void {
    const { session } = event;
    const book = getOrMake(this.#sessions, session, () => new SessionBook(session));
    book.change(event, isAdded);
    if (book.size === 0) this.#sessions.delete(session);
    if (isAdded) this.#clock.add(event);
    else this.#clock.remove(event);
  }
}
