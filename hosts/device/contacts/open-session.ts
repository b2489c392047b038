/**
 * Manages one session with contacts (devices of other accounts) from its first event until it is
 * archived. It sends the events to each other device, or *party*. A relay that is restored from a
 * backup loses messages, so a party can send a *request* for the events that it lacks. A session is
 * *over* once it is aborted or this device's roles have ended, but stays open while a party may
 * still need its events.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { present } from "../../../dsl/support/defined-fields.ts";
import { CONTINUED } from "../../../runtime/event/continued.ts";
import { rolesPlayedBy } from "../../../runtime/event/session.ts";
import { recordsIn } from "../../../runtime/ledger/role-records.ts";
import { DeviceAgent } from "../../../runtime/session/open/agent.ts";
import { loggableOrphan } from "../../../runtime/session/journal/orphan.ts";
import type { Backlog } from "../../../runtime/wait/backlog.ts";
import { relayOf } from "../../wire/inbox-address.ts";
import type { Card } from "./card.ts";
import { ARCHIVE_AFTER_SECONDS } from "./context.ts";
import type { ContactsContext } from "./context.ts";
import { ContactOutbox } from "./contact-outbox.ts";
import type { ReceivedRequest } from "./messages.ts";
import { abortPositions, unbrokenCount } from "./retransmission.ts";
import { lastDue } from "./routing.ts";
import type { StoredPartyLedger } from "./stored-party-ledger.ts";

interface SessionContext extends ContactsContext {
  /** Checks whether the device has closed, so that its folder may belong to another process. */
  readonly isClosed: () => boolean;
}

export class OpenSession {
  readonly stored: StoredPartyLedger;
  readonly agent: DeviceAgent;
  readonly #context: SessionContext;
  readonly #stopping = new AbortController();
  readonly #outboxes = new Map<Card, ContactOutbox>();
  /**
   * The parties that were asked whether they know that the session was aborted. The value is true
   * once a party has confirmed it.
   */
  readonly #abortConfirmed = new Map<Card, boolean>();
  /** Called when the session stops being open, because it was archived or discarded. */
  readonly #onArchived: () => void;
  #cancelTimer: (() => void) | undefined;
  /** True while `#archiveWhenDone` is waiting, so that `update` starts no second one. */
  #isArchiveCheckRunning = false;
  /**
   * True while the session must stay open because some side effects of its actions are not yet
   * undone, or reported to `onOrphan`.
   */
  #awaitsCleanup = false;
  /**
   * True if the session's events may have been lost before this device joined it, so that it must
   * request them on joining. An invitation alone must not make it send anything.
   */
  #mustRequestOnJoining = false;
  #wasJoined = false;

  constructor(context: SessionContext, stored: StoredPartyLedger, onArchived: () => void) {
    const { device, time, observe, keyHolder, onOrphan, keepOrphan, onError } = context;
    const { ledger, events } = stored.party;
    this.#context = context;
    this.stored = stored;
    this.#onArchived = onArchived;
    this.agent = new DeviceAgent({
      device,
      ledger,
      time,
      backlog: backlogOf(context, stored),
      keyHolder,
      onOrphan: onOrphan && ((orphan) => onOrphan(loggableOrphan(orphan, stored.parties))),
      keepOrphan: (orphan) => keepOrphan(orphan, stored.parties),
      onError,
      off: this.signal,
      ...present({ observe }),
    });
    const ownRelay = relayOf(stored.cards.find(({ id }) => id === device.id)?.inbox ?? "");
    for (const to of stored.cards.filter(({ id }) => id !== device.id))
      this.#outboxes.set(
        to,
        new ContactOutbox({
          ...context,
          to,
          charter: stored.charter,
          events,
          dropped: () => stored.party.dropped,
          lastDue: () => lastDue(stored, device.id, to),
          // This device's own relay needs no watch, since the device is already connected to it.
          isWatching: () => relayOf(to.inbox) !== ownRelay && this.#needsWatching(to),
          isAborted: () => this.stored.isAborted,
          onSent: () => this.update(),
        }),
      );
    ledger.subscribe(({ type }) => {
      // Defer dropping events until the ledger has finished admitting this one.
      if (type === CONTINUED) void Promise.resolve().then(() => this.#dropDeliveredSegments());
      this.update();
    });
    const { settlement } = this.agent.host;
    settlement.watch(() => {
      if (!this.#awaitsCleanup || settlement.hasUnhandled) return;
      this.#awaitsCleanup = false;
      this.update();
    });
  }

  /** Fires when the session is closed or archived. */
  get signal(): AbortSignal {
    return this.#stopping.signal;
  }

  /** True if this device has neither started nor joined the session. */
  get isUnsolicited(): boolean {
    return this.agent.playing.length === 0 && !this.stored.hasTakenPart;
  }

  /**
   * Records that the application's handler has joined. A running role does not imply that, because
   * declining runs a role too.
   */
  noteJoined(): void {
    this.#wasJoined = true;
    if (this.#mustRequestOnJoining) this.resynchronise();
  }

  /** Sends new events, and archives the session if it is over. */
  update(): void {
    for (const [to, outbox] of this.#outboxes) {
      if (
        this.stored.isAborted &&
        !this.#abortConfirmed.has(to) &&
        this.#hasEventFrom(to) &&
        this.#mustStayOpenFor(to)
      ) {
        // Ask the party once to confirm the abort, so that this device can archive the session.
        this.#abortConfirmed.set(to, false);
        outbox.request(true);
      }
      outbox.flush();
    }
    if (!this.#isArchiveCheckRunning) this.#archiveWhenDone().catch(this.#context.onError);
  }

  /**
   * Drops the finished iterations of unbounded loops (streams) from the ledger once they are
   * delivered. It does so only while a role is running, which shows that this device has the
   * session's protocol.
   */
  #dropDeliveredSegments(): void {
    if (this.agent.playing.length === 0) return;
    const outboxes = [...this.#outboxes.values()];
    const gone = this.stored.dropPassed(() => Math.min(...outboxes.map((each) => each.delivered)));
    if (gone.length > 0) for (const outbox of outboxes) outbox.shift(gone);
  }

  /** Recovers from messages that this device's relay may have lost, in both directions. */
  resynchronise(): void {
    this.#mustRequestOnJoining = !this.#mayRequestEvents();
    if (this.#mustRequestOnJoining) return;
    for (const [to, outbox] of this.#outboxes) {
      if (!this.#haveRolesEnded(to.id)) outbox.resynchronise();
      // A party's end record can arrive even though its earlier events were lost, so still request
      // those.
      else if (!this.#isOver()) outbox.request();
    }
  }

  /**
   * Handles a party's request: sends the events that it lacks, and requests those that this device
   * lacks. Only an authentic one can end repetitions, or a third party could keep the invitation or
   * an abort from that party.
   */
  answer({ from: to, isAuthentic, has, sent = 0, aborted }: ReceivedRequest): void {
    const outbox = this.#outboxes.get(to);
    if (isAuthentic) outbox?.noteReceiverAsks();
    outbox?.answer(has);
    if (isAuthentic && aborted === true) {
      this.#abortConfirmed.set(to, true);
      this.update();
    }
    const { events, dropped } = this.stored.party;
    // A party that has heard nothing from this device repeats its invitation until it gets a
    // request for events.
    const needsFirstRequest = sent > 0 && has === 0 && outbox?.hasAsked === false;
    if (!needsFirstRequest && sent <= unbrokenCount(events, to.id, dropped)) return;
    if (!this.#mayRequestEvents()) this.#mustRequestOnJoining = true;
    else outbox?.request();
  }

  /**
   * Archives the session without writing another event, which could contradict an event that this
   * device has lost.
   */
  abandon(why: string): void {
    const error = new ProtocolError({
      code: "Aborted",
      reason: "Failed",
      what: `session ${this.stored.charter.session} with contacts cannot continue: ${why}`,
      todo: "Ask the other parties how it ended",
    });
    const isOver = this.#isOver();
    this.#stopping.abort(error);
    this.archiveUnsettled();
    if (!isOver) this.#context.onError(error);
  }

  /**
   * Stops the session, starts undoing or reporting its leftover side effects, and moves its file to
   * the archive. Unsent events are not sent.
   */
  archive(): void {
    void this.#beginArchiving();
    this.#context.files.removeOpen(this.stored.tag);
  }

  /**
   * Like `archive`, but keeps the open file until the side effects are reported and the journals
   * erased, since a restart looks only at open sessions.
   */
  archiveUnsettled(): void {
    const { files, isClosed, onError } = this.#context;
    const { settlement } = this.agent.host;
    const finish = async (): Promise<void> => {
      await settlement.drain();
      if (!isClosed()) await settlement.settle(this.stored.charter.session);
      if (!isClosed() && !settlement.hasUnhandled) files.removeOpen(this.stored.tag);
    };
    this.#beginArchiving().then(finish).catch(onError);
  }

  /** Stops the session and stores it in the archive. The promise resolves once settling has begun. */
  #beginArchiving(): Promise<void> {
    this.#stop();
    for (const outbox of this.#outboxes.values()) void outbox.close();
    const { settlement } = this.agent.host;
    settlement.endJoining();
    const settling = settlement.settle(this.stored.charter.session).catch(this.#context.onError);
    this.stored.archive();
    this.#onArchived();
    return settling;
  }

  /** Forgets a session whose opening was not stored. The failed write may have left its file. */
  discard(): void {
    this.#stop();
    this.#onArchived();
    this.#context.files.removeOpen(this.stored.tag);
  }

  /** Stops the session, after giving its unsent events a few seconds to be sent. */
  async close(): Promise<void> {
    this.#stop();
    await Promise.all([...this.#outboxes.values()].map((outbox) => outbox.drain()));
  }

  #stop(): void {
    this.#stopping.abort();
    this.#cancelTimer?.();
  }

  #roles(id: string): readonly string[] {
    return rolesPlayedBy(this.stored.party.session?.participants ?? {}, id);
  }

  #mayRequestEvents(): boolean {
    return this.#wasJoined || this.stored.hasTakenPart;
  }

  #hasEventFrom({ id }: Card): boolean {
    return this.stored.party.events.some(({ author }) => author === id);
  }

  #haveRolesEnded(device: string): boolean {
    const { ledger } = this.agent;
    const { session } = this.stored.charter;
    return this.#roles(device).every(
      (role) => recordsIn(ledger, session).endOf(role, device).hasEnded,
    );
  }

  #isExpired(): boolean {
    return this.#context.time.epoch() >= (this.stored.party.session?.expires ?? Infinity);
  }

  /**
   * Returns true if this device must watch the party's relay for reconnections. A party normally
   * requests the messages that its relay has lost, but cannot know that it has missed an
   * invitation, an abort or a request.
   */
  #needsWatching(to: Card): boolean {
    if (this.stored.isAborted && this.#mustStayOpenFor(to)) return true;
    if (this.#outboxes.get(to)?.isAsking === true && (!this.#isOver() || this.#mustStayOpenFor(to)))
      return true;
    if (this.#hasEventFrom(to) || lastDue(this.stored, this.#context.device.id, to) < 0)
      return false;
    return !this.#isExpired();
  }

  /**
   * Returns true if this finished session must stay open for the party, in case a relay loses
   * messages. A completed session stays open until the party's own end record arrives.
   * An aborted session stays open only on the device that aborted it and on the starter, until the
   * party ends or confirms the abort. Otherwise a restored relay could deliver the earlier events
   * without the abort, and the party would act on them. That is harmless once the session has
   * expired.
   */
  #mustStayOpenFor(to: Card): boolean {
    if (this.#haveRolesEnded(to.id)) return false;
    if (!this.stored.isAborted) return true;
    if (!this.#mayRequestEvents() || this.#isExpired() || this.#abortConfirmed.get(to) === true)
      return false;
    const { id } = this.#context.device;
    const { cards, party } = this.stored;
    const [first = Infinity] = abortPositions(party.events);
    // Only the first abort matters, since later ones just echo it.
    const mustDeliverAbort = party.events[first]?.author === id || cards[0]?.id === id;
    return mustDeliverAbort && first <= lastDue(this.stored, id, to);
  }

  #isOver(): boolean {
    return this.stored.isAborted || this.#haveRolesEnded(this.#context.device.id);
  }

  /**
   * Waits for the running roles, and then archives the session or sets a timer to check again. A
   * session that is over is archived as soon as no party needs it. One that is over or was never
   * joined is archived in any case `ARCHIVE_AFTER_SECONDS` after this device's last event, or after
   * the invitation.
   */
  async #archiveWhenDone(): Promise<void> {
    const { time, device, onError } = this.#context;
    const { since, party } = this.stored;
    const { events } = party;
    const { settlement } = this.agent.host;
    this.#isArchiveCheckRunning = true;
    // Wait one microtask, since a run writes its first event before its `result` exists.
    await Promise.resolve();
    while (this.agent.playing.length > 0)
      await Promise.allSettled(this.agent.playing.map(({ result }) => result));
    const isOver = this.#isOver();
    if ((isOver || this.#isExpired()) && !this.signal.aborted) {
      // Undo or report leftover side effects before archiving, since a restart looks only at open
      // sessions.
      await settlement.settle(this.stored.charter.session).catch(onError);
      await settlement.drain();
    }
    this.#isArchiveCheckRunning = false;
    // Start over if a role started or ended during the awaits above.
    if (this.agent.playing.length > 0 || isOver !== this.#isOver()) return this.#archiveWhenDone();
    this.#cancelTimer?.();
    this.#awaitsCleanup = settlement.hasUnhandled;
    if (this.signal.aborted || this.#awaitsCleanup) return;
    if (!isOver && !this.isUnsolicited) return;
    const deadline =
      (events.findLast(({ author }) => author === device.id)?.epoch ?? since) +
      ARCHIVE_AFTER_SECONDS;
    const isNeededByNoParty =
      isOver &&
      !settlement.awaitsRecords &&
      [...this.#outboxes].every(([to, { isEmpty }]) => isEmpty && !this.#mustStayOpenFor(to));
    const expiry = this.#isExpired() ? Infinity : (party.session?.expires ?? Infinity);
    if (time.epoch() >= deadline || isNeededByNoParty) this.archive();
    else this.#cancelTimer = time.at(Math.min(deadline, expiry), () => this.update());
  }
}

/** A session that uses a key of this device's account also waits for that account's events. */
function backlogOf(
  { backlog, accountBacklog, keyHolder }: ContactsContext,
  { party }: StoredPartyLedger,
): Backlog {
  const usesOwnKey = (): boolean =>
    Object.values(party.session?.keys ?? {}).some(({ account }) => account === keyHolder.account);
  return {
    // Ask both, so that each starts to fetch at once.
    isUnread: () => [backlog.isUnread(), usesOwnKey() && accountBacklog.isUnread()].includes(true),
    watch: (wake) => {
      const stops = [backlog.watch(wake), accountBacklog.watch(wake)];
      return () => stops.forEach((stop) => stop());
    },
  };
}
