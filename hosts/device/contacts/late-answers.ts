/** Answers a party's request independently of the session's end: with an archived session's events, or by confirming an abort. */
import { ContactOutbox } from "./contact-outbox.ts";
import type { Card } from "./card.ts";
import { PATIENCE_SECONDS } from "./context.ts";
import type { ContactsContext } from "./context.ts";
import type { KeptMessages } from "./kept-messages.ts";
import { lacking } from "./repetition.ts";
import { lastDue } from "./routing.ts";
import type { StoredPartyLedger } from "./stored-party-ledger.ts";

/** Beyond it, the oldest answer is dropped. Its party requests it again when it next connects. */
const MAX_ANSWERS = 256;

interface Answer {
  readonly outbox: ContactOutbox;
  /** The name of the kept request. */
  request?: string | undefined;
}

export class LateAnswers {
  readonly #context: ContactsContext;
  readonly #requests: KeptMessages;
  /** By session and party, oldest first. */
  readonly #answers = new Map<string, Answer>();

  /** @param requests keeps a request until its answer has left, because a party that stays connected asks only once */
  constructor(context: ContactsContext, requests: KeptMessages) {
    this.#context = context;
    this.#requests = requests;
  }

  /** @param has the number of this device's events that the party has */
  send(stored: StoredPartyLedger, to: Card, has: number, request: Uint8Array): void {
    const { device, time } = this.#context;
    const { events } = stored.party;
    const due = events.slice(0, lastDue(stored, device.id, to) + 1);
    if (lacking(due, device.id, has, stored.party.dropped).length === 0) return;
    const isRecent = time.epoch() < (due.at(-1)?.epoch ?? 0) + PATIENCE_SECONDS;
    const kept = isRecent ? this.#requests.add(request) : undefined;
    const answer = this.#answerTo(stored, to);
    if (kept !== answer.request) this.#forget(answer);
    answer.request = kept;
    answer.outbox.answer(has);
  }

  /** Tells the party that this device has the abort. */
  confirm(stored: StoredPartyLedger, to: Card): void {
    this.#answerTo(stored, to).outbox.request();
  }

  async close(): Promise<void> {
    await Promise.all([...this.#answers.values()].map(({ outbox }) => outbox.drain()));
  }

  #answerTo(stored: StoredPartyLedger, to: Card): Answer {
    const key = `${stored.tag} ${to.id}`;
    const answer: Answer = this.#answers.get(key) ?? {
      outbox: new ContactOutbox({
        ...this.#context,
        to,
        charter: stored.charter,
        events: stored.party.events,
        dropped: () => stored.party.dropped,
        sent: lastDue(stored, this.#context.device.id, to) + 1,
        lastDue: () => -1,
        isWatching: () => false,
        isAborted: () => stored.isAborted,
        onSent: () => answer.outbox.isIdle && this.#drop(key),
      }),
    };
    const [oldest = key] = this.#answers.set(key, answer).keys();
    if (this.#answers.size > MAX_ANSWERS) this.#drop(oldest);
    return answer;
  }

  #drop(key: string): void {
    const answer = this.#answers.get(key);
    if (answer === undefined) return;
    void answer.outbox.close();
    this.#answers.delete(key);
    this.#forget(answer);
  }

  #forget({ request }: Answer): void {
    try {
      if (request !== undefined) this.#requests.remove(request);
    } catch (error) {
      this.#context.onError(error);
    }
  }
}
