/**
 * Answers the requests of contacts (devices of other accounts) about a session that has ended here.
 * A contact sends a *request*, with the number of events that it has, when a relay may have lost
 * messages. The *answer* is the events that the contact lacks, or a confirmation that the session
 * was aborted.
 */
import { ContactOutbox } from "./contact-outbox.ts";
import type { Card } from "./card.ts";
import { ARCHIVE_AFTER_SECONDS } from "./context.ts";
import type { ContactsContext } from "./context.ts";
import type { KeptMessages } from "./kept-messages.ts";
import { positionsLacking } from "./retransmission.ts";
import { lastDue } from "./routing.ts";
import type { StoredPartyLedger } from "./stored-party-ledger.ts";

/**
 * The most answers in progress to contacts that ask about ended sessions. Above it the oldest is
 * dropped, and its contact repeats the request when it next connects.
 */
const MAX_ANSWERS = 256;

interface Answer {
  readonly outbox: ContactOutbox;
  /** The name under which the contact's request for lost messages is stored in `KeptMessages`. */
  request?: string | undefined;
}

export class LateAnswers {
  readonly #context: ContactsContext;
  readonly #requests: KeptMessages;
  /**
   * The replies being sent to contacts that asked about an ended session, keyed by session and
   * contact, oldest first.
   */
  readonly #answers = new Map<string, Answer>();

  /**
   * @param requests stores each request until its answer has been sent, so that it is handled again
   * after a restart. A contact that stays connected asks only once
   */
  constructor(context: ContactsContext, requests: KeptMessages) {
    this.#context = context;
    this.#requests = requests;
  }

  /**
   * Sends a contact the events of an archived session that it lacks.
   * @param has the number of this device's events that the contact has
   * @param request the contact's inbox message. It is stored for a retry after a restart only if
   * the last event due to the contact is younger than `ARCHIVE_AFTER_SECONDS`
   */
  send(stored: StoredPartyLedger, to: Card, has: number, request: Uint8Array): void {
    const { device, time } = this.#context;
    const { events } = stored.party;
    const due = events.slice(0, lastDue(stored, device.id, to) + 1);
    if (positionsLacking(due, device.id, has, stored.party.dropped).length === 0) return;
    const isRecent = time.epoch() < (due.at(-1)?.epoch ?? 0) + ARCHIVE_AFTER_SECONDS;
    const requestName = isRecent ? this.#requests.add(request) : undefined;
    const answer = this.#getOrStartAnswer(stored, to);
    if (requestName !== answer.request) this.#deleteStoredRequest(answer);
    answer.request = requestName;
    answer.outbox.answer(has);
  }

  /**
   * Tells a contact that this device knows of the session's abort. The confirmation is a request of
   * this device's own, since every request carries an `aborted` flag.
   */
  confirm(stored: StoredPartyLedger, to: Card): void {
    this.#getOrStartAnswer(stored, to).outbox.request();
  }

  async close(): Promise<void> {
    await Promise.all([...this.#answers.values()].map(({ outbox }) => outbox.drain()));
  }

  #getOrStartAnswer(stored: StoredPartyLedger, to: Card): Answer {
    const key = `${stored.tag} ${to.id}`;
    const answer: Answer = this.#answers.get(key) ?? {
      outbox: new ContactOutbox({
        ...this.#context,
        to,
        charter: stored.charter,
        events: stored.party.events,
        dropped: () => stored.party.dropped,
        // Treat all events as sent and none as due, so that the outbox sends only what was
        // requested.
        sent: lastDue(stored, this.#context.device.id, to) + 1,
        lastDue: () => -1,
        // Do not watch the contact's relay for lost messages: the outbox closes once it is idle.
        isWatching: () => false,
        isAborted: () => stored.isAborted,
        onSent: () => answer.outbox.isIdle && this.#endAnswer(key),
      }),
    };
    const [oldest = key] = this.#answers.set(key, answer).keys();
    if (this.#answers.size > MAX_ANSWERS) this.#endAnswer(oldest);
    return answer;
  }

  #endAnswer(key: string): void {
    const answer = this.#answers.get(key);
    if (answer === undefined) return;
    void answer.outbox.close();
    this.#answers.delete(key);
    this.#deleteStoredRequest(answer);
  }

  #deleteStoredRequest({ request }: Answer): void {
    try {
      if (request !== undefined) this.#requests.remove(request);
    } catch (error) {
      this.#context.onError(error);
    }
  }
}
