/** Sends an archived session's events again, to a party that has requested them. */
import { ContactOutbox } from "./contact-outbox.ts";
import type { Card } from "./card.ts";
import type { ContactsContext } from "./context.ts";
import { lacking } from "./repetition.ts";
import { lastDue } from "./routing.ts";
import type { StoredPartyLedger } from "./stored-party-ledger.ts";

/** Beyond it, the oldest answer is dropped. Its party requests it again when it next connects. */
const MAX_ANSWERS = 256;

export class LateAnswers {
  readonly #context: ContactsContext;
  /** By session and party, oldest first. */
  readonly #outboxes = new Map<string, ContactOutbox>();

  constructor(context: ContactsContext) {
    this.#context = context;
  }

  /** @param has the number of this device's events that the party has */
  send(stored: StoredPartyLedger, to: Card, has: number): void {
    const key = `${stored.tag} ${to.id}`;
    const sent = lastDue(stored, this.#context.device.id, to) + 1;
    if (lacking(stored.party.events.slice(0, sent), this.#context.device.id, has).length === 0)
      return;
    (this.#outboxes.get(key) ?? this.#add(key, stored, to, sent)).answer(has);
  }

  async close(): Promise<void> {
    await Promise.all([...this.#outboxes.values()].map((outbox) => outbox.drain()));
  }

  #add(key: string, stored: StoredPartyLedger, to: Card, sent: number): ContactOutbox {
    const outbox: ContactOutbox = new ContactOutbox({
      ...this.#context,
      to,
      charter: stored.charter,
      events: stored.party.events,
      sent,
      lastDue: () => -1,
      isWatching: () => false,
      onSent: () => outbox.isEmpty && this.#drop(key),
    });
    const [oldest = key] = this.#outboxes.set(key, outbox).keys();
    if (this.#outboxes.size > MAX_ANSWERS) this.#drop(oldest);
    return outbox;
  }

  #drop(key: string): void {
    void this.#outboxes.get(key)?.close();
    this.#outboxes.delete(key);
  }
}
