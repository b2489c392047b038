/**
 * Validates the events that a session's clients send, adds them to the stored log, and decides when
 * the server's roles see them.
 *
 * Storing an event and showing it to the roles are separate, because the roles must sometimes lag
 * (see `Intake`). The events are held in an in-memory ledger that follows the log, and what they
 * imply, such as a client having finished, is recorded in the manifest. A *seat* is a client's
 * entry there.
 */
import { fromHex } from "../../../runtime/crypto/hash.ts";
import type { Device } from "../../../runtime/event/device.ts";
import type { SignedEvent } from "../../../runtime/event/envelope.ts";
import { getOrMake } from "../../../runtime/get-or-make.ts";
import type { Ledger } from "../../../runtime/ledger/ledger.ts";
import { recordsIn } from "../../../runtime/ledger/role-records.ts";
import { abortCauseOf } from "../../../runtime/session/role/abort-record.ts";
import { areStepsOver } from "../../../runtime/session/finish/server-rule.ts";
import { sessionOn } from "../../../runtime/session/journal/opened-session.ts";
import { CausalPast } from "../../../runtime/session/role/causal-past.ts";
import { announce } from "../../../runtime/session/send/write.ts";
import { countsOf, readEvents } from "../../wire/ledger.ts";
import type { PartyLedger } from "../../wire/ledger.ts";
import { sessionOf } from "../../wire/opening.ts";
import { SERVER } from "../../wire/roles.ts";
import type { Frame } from "../../wire/web-frames.ts";
import { partiesOf } from "../state/gathering.ts";
import { isGathering, isOpen, ownParties, withSeat } from "../state/manifest.ts";
import type { Ending } from "../state/manifest.ts";
import { withClientsAbort } from "../state/outcome.ts";
import { isSaving } from "../state/phase.ts";
import { withEvents, withOver } from "../state/progress.ts";
import { streamTerms } from "../state/stream-terms.ts";
import { LedgerFollower, isSessionRecord } from "./ledger-follower.ts";
import type { SessionContext } from "./session-context.ts";
import type { SessionReplica } from "./session-replica.ts";

/**
 * Which new events the running roles may see. It is `none` while this process lacks the lease (the
 * right to run them), since another process may have taken over. It is `noAborts` during the
 * application's `save`, since an abort would make them undo work whose result may be saved.
 */
export type Intake = "all" | "noAborts" | "none";

interface SessionLedgerOptions {
  readonly context: SessionContext;
  readonly replica: SessionReplica;
  /**
   * Returns which of the clients' events the server's roles may see now, or `undefined` while no
   * role runs in this process.
   */
  readonly intake: () => Intake | undefined;
  /**
   * Called when the roles receive an event that arrived through another process. Its client may
   * have reconnected there, so the roles can stop waiting for unread messages here.
   */
  readonly onForwarded: () => void;
  /**
   * Called to end a client's part in the session, because it sent invalid events or its role
   * failed.
   */
  readonly onEnd: (seat: string, ending: Ending) => void;
}

export class SessionLedger {
  readonly #options: SessionLedgerOptions;
  /**
   * The ledger that the server's roles read. It is created on first use, because that replays every
   * event.
   */
  #rolesLedger: LedgerFollower | undefined;
  /**
   * A second ledger with all events, created once the roles' ledger has had to hold one back. A
   * client's next events depend on the held one, so they can be validated only here. The roles get
   * them later from the log.
   */
  #admissionLedger: LedgerFollower | undefined;
  /**
   * The clients' frames that arrived while this process's lease was not valid. `catchUp` admits
   * them.
   */
  readonly #queuedFrames: (readonly [seat: string, frame: Frame<"events">])[] = [];

  constructor(options: SessionLedgerOptions) {
    this.#options = options;
  }

  /** The roles' ledger, with every logged event that they may see. */
  get ledger(): Ledger {
    return this.#syncRolesLedger().ledger;
  }

  /** The number of events per party that the server's roles have been shown. */
  get counts(): Readonly<Record<string, number>> {
    const { replica } = this.#options;
    const known = replica.allEvents.filter(
      (event) => this.#rolesLedger?.party.knows(event) === true,
    );
    return countsOf(known, replica.manifest.dropped?.counts);
  }

  /** True if the session has events that the server's roles have not seen yet. */
  get isBehind(): boolean {
    return this.#queuedFrames.length > 0 || this.#rolesLedger?.isBehind === true;
  }

  get isAborted(): boolean {
    return isAborted(this.ledger, this.#options.replica.draft.session ?? "");
  }

  /**
   * True if all roles of the lead party, `"server"`, have completed. Any members of a family (a
   * role with many players) that the server plays are separate parties, and may still be running.
   */
  get hasLeadCompleted(): boolean {
    const { isOpened, serverRoles, session = "" } = this.#options.replica.draft;
    const has = (role: string): boolean =>
      recordsIn(this.ledger, session).endOf(role, SERVER).isCompleted;
    return isOpened === true && serverRoles.every(has);
  }

  /** Returns true if the given server party has completed or aborted all its roles. */
  hasEnded(party: string): boolean {
    const { draft } = this.#options.replica;
    if (draft.isOpened !== true) return false;
    const records = recordsIn(this.ledger, draft.session ?? "");
    const roles = ownParties(draft).find(({ id }) => id === party)?.roles ?? [];
    return roles.every((role) => records.endOf(role, party).hasEnded);
  }

  /**
   * Returns true if the session is a room (it has several clients) that has not ended, and no
   * client has a step left. The room can then close, and an offline client can still fetch its
   * result afterwards.
   */
  areStepsOver(ledger: Ledger = this.ledger): boolean {
    const { replica, context } = this.#options;
    const { room, session: id = "" } = replica.draft;
    if (room === undefined || !isOpen(replica.draft) || context.protocol === undefined)
      return false;
    const session = sessionOn(ledger, id);
    const { scripts } = context.protocol;
    return (
      session !== undefined &&
      areStepsOver({ ledger, session, scripts, past: new CausalPast(ledger) })
    );
  }

  /**
   * Returns the ledger for roles that are about to start. If `save` has begun, it omits later
   * aborts.
   */
  forRoles(): Ledger {
    if (!isSaving(this.#options.replica.draft)) return this.ledger;
    this.#rolesLedger = this.#newFollower();
    this.#rolesLedger.followUntilAbort();
    return this.#rolesLedger.party.ledger;
  }

  /** Writes the opening event of a session that has no client to write it. */
  announce(device: Device, params: string): void {
    const { replica, context } = this.#options;
    const { ledger } = this;
    const parties = partiesOf(replica.draft, device.signing.publicKey);
    const roster = { parties, params: fromHex(params), nonce: device.random(16) };
    const session = sessionOf(context.served, ledger, roster);
    announce({ session, device, ledger, time: context.time });
    this.#recordNewEvents(session, ledger);
  }

  /** Admits or queues a client's events. Returns false if the frame is invalid. */
  receive(seat: string, frame: Frame<"events">): boolean {
    if (frame.events.length === 0 && !frame.isDone) return true;
    if (this.#queuedFrames.length === 0 && this.#options.intake() !== "none")
      return this.#admit(seat, frame);
    this.#queuedFrames.push([seat, frame]);
    return true;
  }

  /** Delivers the events that have arrived to the roles, as far as their intake allows. */
  catchUp(): void {
    const { intake, onEnd } = this.#options;
    if (intake() === "none") return;
    if (intake() !== undefined) this.#syncRolesLedger();
    for (const [seat, frame] of this.#queuedFrames.splice(0))
      if (!this.#admit(seat, frame))
        onEnd(seat, { reason: "Rejected", why: "the client sent an invalid message" });
  }

  #newFollower(): LedgerFollower {
    return new LedgerFollower(this.#options.replica, this.#options.context.serverKey);
  }

  /**
   * Brings the ledger that the server's roles read up to date with the stored log, and returns it.
   * While roles run, it stops at the first event that they may not see yet. Otherwise it adds all
   * events.
   */
  #syncRolesLedger(): PartyLedger {
    const { intake, onForwarded: onEvent } = this.#options;
    this.#rolesLedger ??= this.#newFollower();
    return this.#rolesLedger.follow(
      intake() && { mustWait: (event) => this.#isHeldBack(event), onEvent },
    );
  }

  /** Returns true if the roles may not see this event yet. */
  #isHeldBack(event: SignedEvent): boolean {
    const { intake, replica } = this.#options;
    return (
      intake() === "none" ||
      (intake() === "noAborts" && isSessionRecord("aborted", event, replica.draft))
    );
  }

  /**
   * Returns the ledger on which to validate these events: the roles' own, unless it lags or must
   * hold one of them back. An abort that waits for `save` then does not block the other clients.
   */
  #ledgerForAdmission(events: readonly SignedEvent[]): PartyLedger {
    if (this.#admissionLedger !== undefined) return this.#admissionLedger.follow();
    const rolesLedger = this.#syncRolesLedger();
    if (this.#rolesLedger?.isBehind !== true && !events.some((each) => this.#isHeldBack(each)))
      return rolesLedger;
    const admission = (this.#admissionLedger = this.#newFollower()).follow();
    // Copy the events that the roles' ledger has but the stored log still lacks.
    for (const { hash, bytes } of rolesLedger.events)
      if (admission.ledger.get(hash) === undefined) admission.restore(bytes);
    return admission;
  }

  /**
   * Validates the events in a frame from the client `id`, and appends them to the log. Then records
   * in the manifest whether the client has finished or aborted, and whether the session is over.
   *
   * Returns false if the client must be expelled: it sent events before its room was full, or
   * events that are invalid, another party's, or a second version of a step.
   */
  #admit(id: string, frame: Frame<"events">): boolean {
    const { replica, context, onEnd } = this.#options;
    const seat = replica.draft.seats.find((each) => each.id === id);
    if (isGathering(replica.manifest)) return frame.events.length === 0;
    // Accept events if nothing has ended, which is what the default stands for, or if the client
    // has merely disconnected. If its seat or the session has ended for any other reason, ignore
    // them.
    const { reason = "Disconnected" } = seat?.ending ?? replica.draft.ending ?? {};
    if (seat === undefined || reason !== "Disconnected") return true;
    const events = readEvents(frame.events);
    const party = this.#ledgerForAdmission(events);
    const isAllByClient =
      events.filter(({ author }) => author === id).length === frame.events.length;
    const known = party.events.length;
    const isValid = isAllByClient && !equivocates(party, events) && party.receive(events);
    const { session, ledger } = party;
    if (session === undefined) return isValid;
    if (party.events.length > known) this.#recordNewEvents(session, ledger);
    const ends = seat.roles.map((role) => recordsIn(ledger, session.id).endOf(role, id));
    const ended = ends.filter((end) => end.hasEnded);
    // A client that says it is done, although none of its roles has recorded an end, has failed.
    if (isValid && frame.isDone && ended.length === 0)
      onEnd(id, { reason: "Failed", why: "the client's role failed" });
    else if (seat.isDone !== true && (frame.isDone || ended.length === seat.roles.length))
      replica.update(withSeat(id, { isDone: true }));
    const now = context.time.epoch();
    if (ended.length > 0 && replica.draft.isDone && this.areStepsOver(ledger))
      replica.update((manifest) => withOver(manifest, now));
    // Record when all of the client's roles have aborted. A stream (an unbounded loop) has no final
    // deadline, so `streamDesertionTime` counts from this time to end it.
    if (replica.hasStreams && seat.abortedAt === undefined && ends.every((end) => end.abort))
      replica.update(withSeat(id, { abortedAt: now }));
    return isValid;
  }

  /**
   * Records in the manifest that new events have arrived, which marks the session as begun and
   * wakes its roles. If the server plays no role, a client's abort is also stored as the session's
   * error.
   */
  #recordNewEvents(opened: NonNullable<PartyLedger["session"]>, ledger: Ledger): void {
    const { replica, context } = this.#options;
    const { protocol, time } = context;
    const { id: session } = opened;
    // On the session's first event, work out which parties its streams require, and how long a
    // client may be offline.
    const stream =
      replica.draft.isOpened === true ? undefined : protocol && streamTerms(protocol, opened);
    const news = { session, stream, isAborted: isAborted(ledger, session) };
    if (news.isAborted && replica.draft.serverRoles.length === 0) {
      const records = ledger.events({ session }).flatMap((event) => abortCauseOf(event) ?? []);
      // Prefer a single role's abort as the cause, since a family member's abort need not have
      // ended the session.
      const cause =
        records.find(({ author }) => Object.values(opened.participants).includes(author)) ??
        records[0];
      if (cause !== undefined) replica.update(withClientsAbort(cause));
    }
    replica.update(withEvents(news, time.epoch()));
  }
}

/**
 * Returns true if the events equivocate, by giving a second version of a step. Clients do not
 * confirm each other's events, so the server must accept only the first.
 */
function equivocates(party: PartyLedger, events: readonly SignedEvent[]): boolean {
  const firsts = new Map<string, string>();
  return events.some(({ session, step, iteration, author, hash }) => {
    if (party.ledger.get(hash) !== undefined) return false;
    const [first] = party.ledger.events({ session, step, iteration, authors: [author] });
    return getOrMake(firsts, `${session} ${iteration} ${step}`, () => first?.hash ?? hash) !== hash;
  });
}

function isAborted(ledger: Ledger, session: string): boolean {
  const status = ledger.state.session(session)?.status;
  return status === "Aborted" || status === "TimedOut";
}
