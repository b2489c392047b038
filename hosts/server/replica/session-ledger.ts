/** A served session's ledger in this process. It admits the clients' events, and follows the log. */
import { fromHex } from "../../../runtime/crypto/hash.ts";
import type { Device } from "../../../runtime/event/device.ts";
import { assumeSigned } from "../../../runtime/event/envelope.ts";
import type { SignedEvent } from "../../../runtime/event/envelope.ts";
import { abortedStep, recordStep } from "../../../runtime/event/record.ts";
import { getOrMake } from "../../../runtime/get-or-make.ts";
import type { Ledger } from "../../../runtime/ledger/ledger.ts";
import { areStepsOver } from "../../../runtime/session/finish/served.ts";
import { sessionOn } from "../../../runtime/session/journal/erase.ts";
import { hasEnded } from "../../../runtime/session/journal/secret.ts";
import { CausalPast } from "../../../runtime/session/role/causal-past.ts";
import { announce } from "../../../runtime/session/send/write.ts";
import { sessionOf } from "../../wire/opening.ts";
import { PartyLedger, countsOf, readEvents } from "../../wire/ledger.ts";
import { SERVER } from "../../wire/roles.ts";
import { partiesOf } from "../state/gathering.ts";
import { streamTerms } from "../state/stream-terms.ts";
import type { Frame } from "../../wire/web-frames.ts";
import type { SessionContext } from "../options/context.ts";
import { HOLDER_SECONDS, isGathering, isOpen, ownParties, withSeat } from "../state/head.ts";
import type { Change, Ending, Head } from "../state/head.ts";
import type { SessionLease } from "./session-lease.ts";
import type { SessionReplica } from "./session-replica.ts";

interface SessionLedgerOptions {
  readonly context: SessionContext;
  readonly log: SessionReplica;
  readonly lease: SessionLease;
  /** Whether a role in this process reads the ledger. */
  readonly isRead: () => boolean;
  /** Whether a stored session's `save` has begun and not ended. */
  readonly isSaving: () => boolean;
  /** The role has an event that came through another process. */
  readonly onForwarded: () => void;
  readonly onEnd: (seat: string, ending: Ending) => void;
}

export class SessionLedger {
  readonly #options: SessionLedgerOptions;
  /** Made on first use, because it admits every event. */
  #party: PartyLedger | undefined;
  /** How many of the log's events the ledger has. */
  #position = { count: 0, replacedAt: 0 };
  /** Admits the clients' events once this ledger has had to hold one back. The role then gets them from the log. */
  #bypass: SessionLedger | undefined;
  /** Messages that wait for the lease. A role that another process has taken over must not see them. */
  readonly #inbox: (readonly [seat: string, frame: Frame<"events">])[] = [];

  constructor(options: SessionLedgerOptions) {
    this.#options = options;
  }

  get ledger(): Ledger {
    return ((this.#lacksLease ? this.#party : undefined) ?? this.#follow()).ledger;
  }

  /** How many events of each party the ledger has. */
  get counts(): Readonly<Record<string, number>> {
    const { log } = this.#options;
    const known = log.allEvents.filter((event) => this.#party?.knows(event) === true);
    return countsOf(known, log.head.dropped?.counts);
  }

  /** After the log was replaced, it is followed from its start again. */
  get #followed(): number {
    const { count, replacedAt } = this.#position;
    return replacedAt === this.#replacedAt ? count : 0;
  }

  set #followed(count: number) {
    this.#position = { count, replacedAt: this.#replacedAt };
  }

  get #replacedAt(): number {
    return this.#options.log.head.dropped?.version ?? 0;
  }

  /** Whether the role must see no new event now. */
  get #lacksLease(): boolean {
    const { lease, isRead } = this.#options;
    return isRead() && !lease.isValid;
  }

  /** An abort waits until `save` has ended. The role would otherwise undo what may be saved. */
  #mustWait(events: () => readonly SignedEvent[]): boolean {
    const { log, isRead, isSaving } = this.#options;
    const isAbort = (event: SignedEvent): boolean => isRecord("aborted", event, log.draft);
    return this.#lacksLease || (isRead() && isSaving() && events().some(isAbort));
  }

  /** The ledger for a role that starts. If its `save` had begun, its events end before the first abort since then. */
  forRole(): Ledger {
    const { context, log } = this.#options;
    const { saved, isDone } = log.draft;
    if (saved === undefined || isDone) return this.ledger;
    const [party, left] = [this.#open(log.head, context.key.signing.publicKey), { ...saved }];
    for (const [author, count] of Object.entries(log.head.dropped?.counts ?? {}))
      left[author] = (left[author] ?? 0) - count;
    let isHeld = false;
    for (const event of log.events) {
      const { author } = event;
      left[author] = (left[author] ?? 0) - 1;
      const wasKnown = isOwnParty(log.head, author) || left[author] >= 0;
      isHeld ||= !wasKnown && isRecord("aborted", event, log.draft);
      if (wasKnown || !isHeld) restoreStored(party, event);
    }
    [this.#party, this.#followed] = [party, 0];
    return party.ledger;
  }

  /** Opens a session that has no client to do so. */
  announce(device: Device, params: string): void {
    const { log, context } = this.#options;
    const [{ ledger }, { served, time }] = [this, context];
    const parties = partiesOf(log.draft, device.signing.publicKey);
    const roster = { parties, params: fromHex(params), nonce: device.random(16) };
    const session = sessionOf(served, ledger, roster);
    announce({ session, device, ledger, time });
    log.update(this.#active(session, false));
  }

  /** Whether one of the server's parties has completed or aborted its roles. */
  hasEnded(party: string): boolean {
    const { draft } = this.#options.log;
    if (draft.isOpened !== true) return false;
    const place = { device: party, ledger: this.ledger };
    const roles = ownParties(draft).find(({ id }) => id === party)?.roles ?? [];
    return roles.every((role) => hasEnded(place, draft.session ?? "", role));
  }

  /** Whether the role has events yet to see. */
  get isBehind(): boolean {
    const { log, isRead } = this.#options;
    const isNew = (event: SignedEvent): boolean => this.#party?.knows(event) !== true;
    return this.#inbox.length > 0 || (isRead() && log.events.slice(this.#followed).some(isNew));
  }

  /** Returns false for an invalid message. */
  receive(seat: string, frame: Frame<"events">): boolean {
    if (frame.events.length === 0 && !frame.isDone) return true;
    if (this.#inbox.length === 0 && !this.#lacksLease)
      return this.#admitting(frame).#admit(seat, frame);
    this.#inbox.push([seat, frame]);
    return true;
  }

  /** Gives the role what has arrived, if the lease allows it. */
  catchUp(): void {
    const { isRead, onEnd } = this.#options;
    if (this.#lacksLease) return;
    if (isRead()) this.#follow();
    for (const [seat, frame] of this.#inbox.splice(0))
      if (!this.#admitting(frame).#admit(seat, frame))
        onEnd(seat, { reason: "Rejected", why: "the client sent an invalid message" });
  }

  /** A room does not stay open for an offline client that has no step left. That client can still fetch its result. */
  closeIfOver(): void {
    const { log, context } = this.#options;
    const { room, isDone, session: id = "" } = log.draft;
    if (room === undefined || !isDone || !isOpen(log.draft) || context.protocol === undefined)
      return;
    const { ledger } = this;
    const session = sessionOn(ledger, id);
    const { scripts } = context.protocol;
    if (
      session === undefined ||
      !areStepsOver({ ledger, session, scripts, past: new CausalPast(ledger) })
    )
      return;
    const now = context.time.epoch();
    log.update((head) => ({ ...head, overAt: head.overAt ?? now }));
  }

  /** An abort that waits for `save` must not hold up the other clients. */
  #admitting({ events }: Frame<"events">): SessionLedger {
    if (this.#bypass !== undefined) return this.#bypass;
    if (this.#isCurrent() && !this.#mustWait(() => readEvents(events))) return this;
    const bypass = (this.#bypass = new SessionLedger({ ...this.#options, isRead: () => false }));
    const party = bypass.#follow();
    // These are not stored yet.
    for (const { hash, bytes } of this.#follow().events)
      if (party.ledger.get(hash) === undefined) party.restore(bytes);
    return bypass;
  }

  /** Whether the role has all stored events, on which a client's next ones may depend. */
  #isCurrent(): boolean {
    const { log, isRead } = this.#options;
    if (!isRead()) return true;
    this.#follow();
    return this.#followed === log.events.length;
  }

  #follow(): PartyLedger {
    const { context, log, isRead, onForwarded } = this.#options;
    const party = (this.#party ??= this.#open(log.head, context.key.signing.publicKey));
    if (log.hasStreams) party.dropPassed();
    // Following an event can make the role write, and that can replace the log.
    for (let event = log.events[this.#followed]; event; event = log.events[this.#followed]) {
      const isKnown = party.knows(event);
      if (!isKnown && this.#mustWait(() => [event])) break;
      this.#followed += 1;
      if (isKnown) continue;
      if (!isRead()) restoreStored(party, event);
      else if (party.receive([event])) onForwarded();
    }
    return party;
  }

  #open(head: Head, serverKey: Uint8Array): PartyLedger {
    const { log } = this.#options;
    // A role completes only after `save` has returned.
    const isCompletion = (event: SignedEvent): boolean =>
      event.author === SERVER && isRecord("completed", event, log.draft);
    const party = new PartyLedger(partiesOf(head, serverKey), SERVER, (added) => {
      log.append(added);
      if (log.draft.crashes !== undefined && added.some(({ author }) => isOwnParty(head, author)))
        log.update((now) => ({ ...now, crashes: undefined }));
      if (log.draft.saved !== undefined && added.some(isCompletion))
        log.update((now) => ({ ...now, saved: undefined, isSaved: true }));
    });
    if (head.dropped !== undefined) party.ledger.hasGaps = true;
    if (head.room !== undefined) party.expected = head.session;
    return party;
  }

  #admit(id: string, frame: Frame<"events">): boolean {
    const { log, onEnd } = this.#options;
    const seat = log.draft.seats.find((each) => each.id === id);
    if (isGathering(log.head)) return frame.events.length === 0;
    // What a client sent before it left still counts.
    const { reason = "Disconnected" } = seat?.ending ?? log.draft.ending ?? {};
    if (seat === undefined || reason !== "Disconnected") return true;
    const [party, events] = [this.#follow(), readEvents(frame.events)];
    const isOwn = events.filter(({ author }) => author === id).length === frame.events.length;
    const known = party.events.length;
    const isValid = isOwn && !hasSecondVersion(party, events) && party.receive(events);
    const { session, ledger } = party;
    if (session === undefined) return isValid;
    if (party.events.length > known)
      log.update(this.#active(session, hasAborted(ledger, session.id)));
    const ended = seat.roles.filter((role) => hasEnded({ device: id, ledger }, session.id, role));
    if (isValid && frame.isDone && ended.length === 0)
      onEnd(id, { reason: "Failed", why: "the client's role failed" });
    else if (seat.isDone !== true && (frame.isDone || ended.length === seat.roles.length))
      log.update(withSeat(id, { isDone: true }));
    if (ended.length > 0) this.closeIfOver();
    const hasLeft = (role: string): boolean =>
      ledger.events({ session: session.id, step: abortedStep(role), authors: [id] }).length > 0;
    if (log.hasStreams && seat.abortedAt === undefined && seat.roles.every(hasLeft))
      log.update(withSeat(id, { abortedAt: this.#options.context.time.epoch() }));
    return isValid;
  }

  /** After new events, the role needs a process. */
  #active(session: NonNullable<PartyLedger["session"]>, isAborted: boolean): Change {
    const { protocol, time } = this.#options.context;
    const now = time.epoch();
    return (head) => {
      const stream =
        head.isOpened === true ? head.stream : protocol && streamTerms(protocol, session);
      const next = { ...head, session: session.id, isOpened: true, activeAt: now, stream };
      return needingRole({ ...next, isAborted: isAborted || head.isAborted }, now);
    };
  }
}

/** The log has only admitted events, under the server's own encryption, so their signatures are not verified again. */
function restoreStored(party: PartyLedger, event: SignedEvent): void {
  assumeSigned(event, party.ledger.state.member(event.author)?.signingKey);
  party.restore(event.bytes);
}

function isOwnParty(head: Head, party: string): boolean {
  return ownParties(head).some(({ id }) => id === party);
}

/** Clients do not confirm each other's events, so the server takes only the first version of each step. */
function hasSecondVersion(party: PartyLedger, events: readonly SignedEvent[]): boolean {
  const firsts = new Map<string, string>();
  return events.some(({ session, step, iteration, author, hash }) => {
    if (party.ledger.get(hash) !== undefined) return false;
    const [first] = party.ledger.events({ session, step, iteration, authors: [author] });
    return getOrMake(firsts, `${session} ${iteration} ${step}`, () => first?.hash ?? hash) !== hash;
  });
}

/** Of the session itself, and not of one of its calls. */
function isRecord(kind: string, { session, step }: SignedEvent, head: Head): boolean {
  return session === head.session && recordStep(step)?.kind === kind;
}

/** In a room or at a prompt, the process that has the role in memory gets a moment to answer before another replays it. */
export function needingRole(head: Head, now: number): Head {
  const { isDone, wake, lease, room, inbox } = head;
  if (isDone || wake === 0) return head;
  if (lease === undefined || (room ?? inbox) === undefined) return { ...head, wake: 0 };
  const until = Math.max(lease.until, now + HOLDER_SECONDS);
  return { ...head, wake: 0, lease: { ...lease, until } };
}

export function hasAborted(ledger: Ledger, session: string): boolean {
  const status = ledger.state.session(session)?.status;
  return status === "Aborted" || status === "TimedOut";
}
