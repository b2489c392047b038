/** Sends an archived session's events again, to a party that has requested them. */
import { ContactOutbox } from "./contact-outbox.ts";
import type { Card } from "./card.ts";
import type { ContactsContext } from "./context.ts";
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

  send(stored: StoredPartyLedger, to: Card): void {
    const [key, last] = [`${stored.tag} ${to.id}`, lastDue(stored, this.#context.device.id, to)];
    if (last < 0 || this.#outboxes.has(key)) return;
    const outbox: ContactOutbox = new ContactOutbox({
      ...this.#context,
      to,
      charter: stored.charter,
      events: stored.party.events,
      lastDue: () => last,
      isWatching: () => false,
      onSent: () => outbox.isEmpty && this.#drop(key),
    });
    const [oldest = key] = this.#outboxes.set(key, outbox).keys();
    if (this.#outboxes.size > MAX_ANSWERS) this.#drop(oldest);
    outbox.flush();
  }

  async close(): Promise<void> {
    await Promise.all([...this.#outboxes.values()].map((outbox) => outbox.drain()));
  }

  #drop(key: string): void {
    void this.#outboxes.get(key)?.close();
    this.#outboxes.delete(key);
  }
}
