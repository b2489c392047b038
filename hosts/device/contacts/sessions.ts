/**
 * A device's sessions with contacts (devices of other accounts): loads them from disk, and routes
 * inbox messages to them by *tag*, a hash of the session's id.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { equalBytes } from "../../../runtime/crypto/hash.ts";
import type { SignedEvent } from "../../../runtime/event/envelope.ts";
import type { Session } from "../../../runtime/event/session.ts";
import type { Settlement } from "../../../runtime/session/host/settlement.ts";
import { RESTORED } from "../../../runtime/session/journal/secret.ts";
import { rootOpenedBy } from "../../wire/ledger.ts";
import type { ContactsContext } from "./context.ts";
import { LateAnswers } from "./late-answers.ts";
import { charterIn, eventsIn, readMessage, requestIn } from "./messages.ts";
import type { Message } from "./messages.ts";
import type { KeptMessages } from "./kept-messages.ts";
import { OpenSession } from "./open-session.ts";
import { mayBeStarter } from "./session-nonce.ts";
import { StoredPartyLedger } from "./stored-party-ledger.ts";

interface SessionsOptions extends ContactsContext {
  /** The HPKE secret key that decrypts invitations to this device. */
  readonly sealingSecret: Uint8Array;
  /** Stores the messages that only a newer release can read, until the device is upgraded. */
  readonly newer: KeptMessages;
  /**
   * Stores contacts' requests for the events of archived sessions, until they have been answered.
   */
  readonly requests: KeptMessages;
  /** Receives the error for an invalid inbox message, which is then dropped. */
  readonly onRefusal: ((error: unknown) => void) | undefined;
  /** Receives the second of an event whose loss proves that this device was restored from a backup. */
  readonly onForgotten: (signedAt: number) => void;
  /**
   * Offers a session to the application's handlers: when its invitation arrives, and again when it
   * has side effects to undo.
   */
  readonly onInvitation: (session: OpenSession) => void;
}

export class Sessions {
  /** The open sessions with contacts, by tag (a hash of the session's id), oldest first. */
  readonly open: Map<string, OpenSession> = new Map();
  /**
   * The objects that undo or report each session's side effects. An archived session's stays here
   * while one of its actions is running.
   */
  readonly settlements: Set<Settlement> = new Set();
  readonly #options: SessionsOptions;
  readonly #lateAnswers: LateAnswers;
  /** The `Outdated` error of each open session file that a newer release wrote, by tag. */
  readonly #newerFiles = new Map<string, unknown>();
  #retrying: Promise<void> | undefined;
  #hasReportedNewer = false;
  #isClosed = false;

  constructor(options: SessionsOptions) {
    this.#options = options;
    this.#lateAnswers = new LateAnswers(options, options.requests);
  }

  /**
   * Opens the stored sessions. A device restored from a backup abandons them instead, since it
   * cannot know what it has signed since.
   * @param isRestored checks whether a backup has brought the session back
   */
  load(isRestored: (session: Pick<Session, "id" | "participants">) => boolean): void {
    const { files, onError } = this.#options;
    for (const tag of files.openTags()) {
      try {
        if (files.has("archive", tag)) {
          // The open file stays until an abandoned session's side effects are reported.
          this.add(
            new StoredPartyLedger(this.#options, "archive", files.read("archive", tag)),
          ).archiveUnsettled();
          continue;
        }
        const stored = files.read("open", tag);
        const session = this.add(new StoredPartyLedger(this.#options, "open", stored));
        const { participants = {} } = session.stored.party.session ?? {};
        if (isRestored({ id: stored.charter.session, participants })) session.abandon(RESTORED);
        else if (stored.isDamaged === true) session.abandon("its file is damaged");
        else session.update();
      } catch (error) {
        if (error instanceof ProtocolError && error.code === "Outdated")
          this.#newerFiles.set(tag, error);
        onError(error);
      }
    }
  }

  /** Opens a session on this ledger, and tracks it until it is archived. */
  add(stored: StoredPartyLedger): OpenSession {
    const context = { ...this.#options, isClosed: () => this.#isClosed };
    const session = new OpenSession(context, stored, () => {
      this.open.delete(stored.tag);
      void settlement.drain().then(() => this.settlements.delete(settlement));
    });
    const { settlement } = session.agent.host;
    settlement.onAwaitingUndo(() => this.#options.onInvitation(session));
    this.settlements.add(settlement);
    this.open.set(stored.tag, session);
    return session;
  }

  /** Returns the ledger of the open or archived session with this tag. */
  find(tag: string): StoredPartyLedger | undefined {
    const { files } = this.#options;
    if (this.open.has(tag) || !files.has("archive", tag)) return this.open.get(tag)?.stored;
    return new StoredPartyLedger(this.#options, "archive", files.read("archive", tag));
  }

  /**
   * Handles one inbox message. It rejects only if the disk fails, since an invalid message must not
   * block the inbox.
   */
  async receive(bytes: Uint8Array): Promise<void> {
    await this.retryKept();
    if (!(await this.#handleMessage(bytes)) && !this.#isClosed) this.#options.newer.add(bytes);
  }

  /**
   * Handles the contacts' messages that an earlier process stored for later. It runs once, before
   * any message from the inbox.
   */
  retryKept(): Promise<void> {
    const { newer, requests, onError } = this.#options;
    const retry = async (): Promise<void> => {
      for (const name of newer.names()) {
        const isHandled = await this.#handleMessage(newer.read(name));
        if (this.#isClosed) return;
        if (isHandled) newer.remove(name);
      }
      for (const name of requests.names()) {
        if (this.#isClosed) return;
        const bytes = requests.read(name);
        requests.remove(name);
        await this.#handleMessage(bytes);
      }
    };
    return (this.#retrying ??= retry().catch(onError));
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([...this.open.values(), this.#lateAnswers].map((each) => each.close()));
  }

  /**
   * Delivers a message to its session, or treats it as an invitation. Returns false if the message
   * needs a newer release.
   */
  async #handleMessage(bytes: Uint8Array): Promise<boolean> {
    if (this.#isClosed) return true;
    try {
      const message = readMessage(bytes);
      if (message !== undefined && !this.#deliver(message)) await this.#openInvitedSession(message);
    } catch (error) {
      if (error instanceof ProtocolError && error.code === "Outdated") {
        if (!this.#hasReportedNewer) this.#options.onError(error);
        this.#hasReportedNewer = true;
        return false;
      }
      if (error instanceof ProtocolError && error.code === "Storage" && error.cause !== undefined)
        throw error;
      this.#options.onRefusal?.(error);
    }
    return true;
  }

  /** Passes a message to its session. Returns false if the session is unknown. */
  #deliver(message: Message): boolean {
    const stored = this.find(message.tag);
    if (this.#newerFiles.has(message.tag)) throw this.#newerFiles.get(message.tag);
    // A session whose file failed to load is known too. Drop its messages, so that none creates it
    // anew.
    if (stored === undefined) return this.#options.files.has("open", message.tag);
    const events = eventsIn(message, stored.charter);
    const session = this.open.get(stored.tag);
    // An archived session proves nothing, since its file may have been damaged.
    if (session !== undefined && this.#hasForgotten(stored, events)) session.abandon(RESTORED);
    stored.receive(events);
    this.#answerRequest(message, stored);
    if (this.open.get(stored.tag)?.isUnsolicited === true) this.#archiveExcessInvitations();
    return true;
  }

  /** Checks for an event that this device has signed and lacks, and reports the restore that it proves. */
  #hasForgotten(stored: StoredPartyLedger, events: readonly SignedEvent[]): boolean {
    const forgotten = events.filter((event) => stored.hasForgotten(event));
    const lost = forgotten.filter((event) => !stored.mayHaveDropped(event));
    if (lost.length > 0) this.#options.onForgotten(Math.max(...lost.map(({ epoch }) => epoch)));
    return forgotten.length > 0;
  }

  /**
   * Answers the message's request for missing events, if it has one. Also confirms an abort if the
   * sender asks for that.
   */
  #answerRequest(message: Message, stored: StoredPartyLedger): void {
    const { id: self } = this.#options.device;
    const others = stored.cards.filter(({ id }) => id !== self);
    const request = requestIn(message, stored.charter, others);
    if (request === undefined) return;
    const { from: to } = request;
    const session = this.open.get(stored.tag);
    if (session === undefined) this.#lateAnswers.send(stored, to, request.has, message.bytes);
    else session.answer(request);
    const asksAboutAbort = request.aborted === true && request.sent !== undefined;
    if (asksAboutAbort && stored.isAborted && stored.hasTakenPart)
      this.#lateAnswers.confirm(stored, to);
  }

  /**
   * Creates a session from a message with a valid invitation that names this device. Any other
   * message is ignored.
   */
  async #openInvitedSession(message: Message): Promise<void> {
    const { sealingSecret, device, time, onInvitation } = this.#options;
    const charter = await charterIn(message, sealingSecret);
    // Try delivering again, since an inbox at another relay may have created the session during the
    // await.
    if (charter === undefined || this.#isClosed || this.#deliver(message)) return;
    const stored = new StoredPartyLedger(this.#options, "open", {
      charter,
      since: time.epoch(),
      events: [],
    });
    const events = eventsIn(message, charter);
    const [opening] = events;
    // The first event must belong to this session and come from its starter, whose card is first.
    const [starter] = stored.cards;
    if (opening?.session !== charter.session || opening.author !== starter?.id) return;
    // A nested session has no file of its own, so this device's events in it would look forgotten.
    if (rootOpenedBy(opening) === undefined || !mayBeStarter(starter.key, opening)) return;
    if (
      !stored.cards.some(
        ({ id, key }) => id === device.id && equalBytes(key, device.signing.publicKey),
      )
    )
      return;
    // This device took part before it was restored from a backup, so joining could sign a step
    // twice. It proves no restore, since the user may have deleted the session's file.
    if (events.some((event) => stored.hasForgotten(event))) return;
    stored.receive([opening]);
    // Ignore the invitation if the ledger has refused the opening event.
    if (stored.party.session === undefined) return;
    const session = this.add(stored);
    try {
      this.#deliver(message);
    } finally {
      session.update();
      onInvitation(session);
    }
  }

  /**
   * Archives the oldest sessions that this device has not joined, once their number or total size
   * exceeds the limits.
   */
  #archiveExcessInvitations(): void {
    const { limits } = this.#options;
    let bytes = 0;
    const newestFirst = [...this.open.values()]
      .filter(({ isUnsolicited }) => isUnsolicited)
      .toReversed();
    for (const [at, session] of newestFirst.entries())
      if ((bytes += session.stored.size) > limits.unsolicitedBytes || at >= limits.unsolicited)
        session.archive();
  }
}
