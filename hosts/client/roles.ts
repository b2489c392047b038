/**
 * Runs a client's roles on its copy of the session's ledger, and reads the other parties' progress
 * from that ledger, the log of the session's signed events. A *room* is a session that several
 * clients share, and `stored` is the session's copy in the client's `folder`, if it has one.
 *
 * It also tells the roles, through their `backlog`, when a timeout would be unfair to the server. A
 * deadline is extended after a *stall*, in which a failed step on the server waits for an
 * operator's retry. It is also extended after a *late delivery*, in which a lost connection held
 * back the events that the server needs in order to reply.
 */
import type { ProtocolError } from "../../dsl/errors/errors.ts";
import type { Device } from "../../runtime/event/device.ts";
import type { SignedEvent } from "../../runtime/event/envelope.ts";
import { sentParams } from "../../runtime/event/session.ts";
import type { Session } from "../../runtime/event/session.ts";
import { recordsIn } from "../../runtime/ledger/role-records.ts";
import { serverEnd } from "../../runtime/session/finish/server-rule.ts";
import type { HostOptions } from "../../runtime/session/host/session-host.ts";
import { SessionHost } from "../../runtime/session/host/session-host.ts";
import { PRESETS } from "../../runtime/session/journal/hosting.ts";
import type { ServerRule } from "../../runtime/session/journal/hosting.ts";
import type { AnyProtocol } from "../../runtime/session/parties/requirements.ts";
import { abortCauseOf } from "../../runtime/session/role/abort-record.ts";
import { longestAbsence } from "../../runtime/session/role/duration.ts";
import type { Notice } from "../../runtime/session/observe/notices.ts";
import type { Progress } from "../../runtime/session/observe/progress.ts";
import type { SessionRun } from "../../runtime/session/host/run.ts";
import { isSending } from "../../runtime/session/observe/activity.ts";
import { isLocal } from "../../runtime/task.ts";
import type { WakeCondition } from "../../runtime/task.ts";
import { Notifier } from "../../runtime/time/notifier.ts";
import { nowOf } from "../../runtime/time/time-source.ts";
import { waitUntil } from "../../runtime/time/wait-until.ts";
import { countedBack } from "../../runtime/wait/stall-periods.ts";
import type { StallPeriod } from "../../runtime/wait/stall-periods.ts";
import { PartyLedger } from "../wire/ledger.ts";
import { secondAfter } from "../wire/seconds.ts";
import type { ClientOptions } from "./options.ts";
import type { StoredSession } from "./folder/session.ts";
import type { SessionLink } from "../wire/link.ts";
import { sessionOf } from "../wire/opening.ts";
import type { Roster } from "../wire/opening.ts";
import { ENDLESS_SECONDS } from "../wire/web-frames.ts";
import type { Frame } from "../wire/web-frames.ts";
import { SERVER } from "../wire/roles.ts";

interface ClientRolesOptions {
  /** The protocol including its earlier versions. `version` is the one that this session runs. */
  readonly protocol: AnyProtocol;
  readonly version: AnyProtocol;
  readonly options: ClientOptions;
  readonly roster: Roster;
  readonly device: Device;
  /** The acknowledged exchange of events with the server. */
  readonly link: SessionLink;
  readonly stored: StoredSession | undefined;
  /** Pauses the roles without aborting the session, so that a later run can resume them. */
  readonly off: AbortSignal;
  /**
   * Returns true while the client is disconnected, so that the server may have events that it
   * cannot fetch.
   */
  readonly isOffline: () => boolean;
  /** Returns what the connection shows about the server's roles, beyond the ledger. */
  readonly serverState: NonNullable<ServerRule["serverState"]>;
  readonly observe: (notice: Notice) => void;
}

/** Each report costs the server a write, and a shorter sleep cannot make a room seem abandoned. */
const LONG_SLEEP_SECONDS = 7 * 86_400;

export class ClientRoles {
  /** The client's copy of the session's ledger. */
  readonly party: PartyLedger;
  readonly host: SessionHost;
  /**
   * The session, with its params converted to the form that the application's current version
   * reads.
   */
  readonly session: Session;
  readonly roster: Roster;
  /**
   * In a room, reports the client's current wait to the server if it has changed. A *wait* is a
   * step at which a role is blocked, with its deadline.
   */
  readonly reportWait: (() => void) | undefined;
  /** The running roles. Absent until `start`. */
  run: SessionRun<unknown> | undefined;
  readonly #options: ClientRolesOptions;
  /** The session with its params as they were sent, before any conversion between versions. */
  readonly #sessionAsOpened: Session;
  /**
   * The deadlines of the current waits, by session, role and step, for `isOverdue`. Every new event
   * clears the map, since it may end a wait. The roles then announce their remaining waits again,
   * as they do whenever one is extended.
   */
  readonly #deadlines = new Map<string, number>();
  /**
   * The time of the last reconnection at which the server lacked some of this client's events, and
   * the number of events that the client had written by then.
   */
  #lateDelivery = { at: -Infinity, offered: 0 };
  /**
   * The server's latest report on stalls (failed steps that wait for an operator's retry).
   * - `isPaused`: a step is stalled now, which suspends all timeouts.
   * - `isOngoing`: a step is stalled, or the server is running an action that would stall if it
   *   failed. A required reply is then not yet overdue.
   * - `at`: the last time at which `isOngoing` held, on this client's clock, or `-Infinity` for
   *   never. The timeout for a required reply counts again from then.
   */
  #stall = { at: -Infinity, isOngoing: false, isPaused: false };
  /** The stalls that the server has reported, on this client's clock. They extend deadlines. */
  #stallPeriods: readonly StallPeriod[] = [];
  /** Notified when `#stall.isPaused` changes. */
  readonly #pauses = new Notifier();

  constructor(given: ClientRolesOptions) {
    const { protocol, version, options, roster, device, link, stored, off, isOffline } = given;
    const offer = (events: readonly SignedEvent[]): void =>
      link.offer(events.filter(({ author }) => author === device.id));
    this.#options = given;
    this.roster = roster;
    const party = (this.party = new PartyLedger(roster.parties, device.id, (events) => {
      for (const { bytes } of events) stored?.keepEvent(bytes);
      this.#deadlines.clear();
      offer(events);
    }));
    for (const bytes of stored?.events ?? []) party.restore(bytes);
    party.dropped = stored?.dropped;
    this.#resetOutgoing();
    const session = (this.#sessionAsOpened = sessionOf(
      version,
      party.ledger,
      roster,
      stored?.roster !== undefined,
    ));
    if (stored !== undefined) {
      const { date, span } = longestAbsence({ scripts: version.scripts, session }, options.roles);
      // The estimate from before a room began was made without its params.
      stored.resetDeadline();
      stored.keepUntil(Math.max(options.time.epoch(), date) + span);
      // A date from a step's value can be later than `longestAbsence` assumes.
      options.progress.watch(() => {
        for (const { epoch } of conditionsOf(options.progress))
          if (epoch < Infinity) stored.keepUntil(epoch);
      });
    }
    const versions = version === protocol ? undefined : protocol.versions;
    const params = versions?.paramsFor(session.params, sentParams(session));
    this.session = { ...session, params: params ?? session.params };
    this.reportWait = options.room === undefined ? undefined : reportWaits(options.progress, link);
    const own: HostOptions = {
      device,
      ledger: party.ledger,
      time: options.time,
      onError: options.onError,
      keepOrphan: options.keepOrphan,
      off,
      backlog: {
        watch: (wake) => {
          const stops = [link.backlog.watch(wake), this.#pauses.watch(wake)];
          return () => stops.forEach((stop) => stop());
        },
        isStalled: () => this.#stall.isPaused,
        stallPeriods: () => this.#stallPeriods,
        lateDelivery: () => this.#lateDelivery.at,
        // An ongoing stall is taken to last until now only while the server can report its end.
        lastStall: () =>
          this.#stall.isOngoing && !isOffline() ? nowOf(options.time) : this.#stall.at,
        // With a folder, an expired deadline does not count while the client is offline. The
        // timeout would abort a session whose outcome a later connection can still fetch.
        isUnread: () =>
          link.backlog.isUnread() || (stored !== undefined && isOffline() && this.isOverdue),
      },
      observe: (notice) => this.#observe(notice),
    };
    this.host = new SessionHost(own, {
      rule: { decider: "server", server: SERVER, serverState: given.serverState },
      settings: stored === undefined ? PRESETS.memory : PRESETS.folder,
      sent: () => this.#awaitSent(),
    });
  }

  /** True once the client's roles have returned, and only wait for the server. */
  get haveReturned(): boolean {
    return this.host.hasReturned(this.#sessionAsOpened);
  }

  /**
   * How the server's roles have ended according to the ledger, or `undefined` if it does not show
   * that.
   */
  get serverEnd(): "completed" | ProtocolError | undefined {
    return serverEnd({
      ledger: this.party.ledger,
      session: this.session,
      hosting: this.host.hosting,
    });
  }

  /** True if the deadline of some current wait has passed. */
  get isOverdue(): boolean {
    return this.#options.options.time.epoch() >= Math.min(...this.#deadlines.values());
  }

  /**
   * The client's first current wait, as it is reported to a room's server: the step, the awaited
   * parties and the seconds left. A wait without a deadline has `ENDLESS_SECONDS`.
   */
  get waiting(): Frame<"events">["waiting"] {
    const { progress, time } = this.#options.options;
    const wait = waitToReport(progress);
    if (wait === undefined) return undefined;
    const { step, from, epoch } = wait;
    const seconds = Math.min(epoch - time.epoch(), ENDLESS_SECONDS);
    return { step, from: [...from], seconds: Math.max(seconds, 0) };
  }

  /** The parties that have recorded an abort. */
  get aborted(): readonly string[] {
    const events = this.party.ledger.events({ session: this.session.id });
    return events.flatMap((event) => (abortCauseOf(event) ? event.author : []));
  }

  /** Returns true if every party selected by `isIncluded` has completed all its roles. */
  haveCompleted(isIncluded: (id: string) => boolean): boolean {
    const records = recordsIn(this.party.ledger, this.session.id);
    return this.roster.parties.every(
      ({ id, roles }) =>
        !isIncluded(id) || roles.every((role) => records.endOf(role, id).isCompleted),
    );
  }

  /**
   * Records a late delivery if a new connection carries events that the server lacks. `have` is the
   * number of this client's events that the server has. Each event counts as late only once.
   */
  reconnected(have: number): void {
    const {
      link: { offered },
      options,
    } = this.#options;
    if (offered <= Math.max(have, this.#lateDelivery.offered)) return;
    this.#lateDelivery = { at: nowOf(options.time), offered };
  }

  /**
   * Records the server's report of its stalls, converting their ages to this client's clock. The
   * frame's `stall` is `"now"` or the seconds since the last stall, and is absent if there has been
   * none.
   */
  noteStalls(frame: Frame<"events">): void {
    const { stall = Infinity, isPaused = false, stallAges = [] } = frame;
    const now = nowOf(this.#options.options.time);
    const wasPaused = this.#stall.isPaused;
    this.#stall = { at: stall === "now" ? now : now - stall, isOngoing: stall === "now", isPaused };
    this.#stallPeriods = countedBack(stallAges, now);
    if (isPaused !== wasPaused) this.#pauses.notify();
  }

  /**
   * Prunes the events of streams' finished segments (batches of iterations), once the server has
   * acknowledged this client's events in them.
   */
  dropPassed(): void {
    const { party } = this;
    const { link, stored, device } = this.#options;
    const firstUndeliveredIndex = (): number => {
      const own = party.events.flatMap(({ author }, at) => (author === device.id ? at : []));
      return own[Math.max(0, own.length - link.undelivered)] ?? Infinity;
    };
    if (party.dropPassed(firstUndeliveredIndex).length === 0) return;
    stored?.replaceEvents(party);
    this.#resetOutgoing();
  }

  /** Resets the link's outgoing queue to this client's events that have not been pruned. */
  #resetOutgoing(): void {
    const { events, dropped } = this.party;
    const { link, device } = this.#options;
    link.rebase(
      dropped?.counts[device.id] ?? 0,
      events.filter(({ author }) => author === device.id),
    );
  }

  /** Starts or resumes the roles. Later calls return the same run. */
  start(): SessionRun<unknown> {
    if (this.run !== undefined) return this.run;
    const { protocol, version, options, device } = this.#options;
    const { inputs, onOrphan, signal, progress } = options;
    const params = version === protocol ? undefined : this.session.params;
    const actions =
      protocol.versions?.actionsFor(version.scripts, options.actions, params) ?? options.actions;
    return (this.run = this.host.play(version, this.#sessionAsOpened, {
      inputs,
      actions,
      onOrphan,
      progress,
      // Roles that have already completed only recompute their result, so they do not get the
      // cancellation signal.
      ...(!this.haveCompleted((id) => id === device.id) && { signal }),
    }));
  }

  /**
   * Lets the roles send the events that follow from a user's answer to a prompt, since a client
   * cannot send once it is closed. Waits up to a second for them, and then until they are stored in
   * the folder.
   */
  async #awaitSent(): Promise<void> {
    const {
      options: { progress, time },
      stored,
    } = this.#options;
    await waitUntil(() => !isSending(progress.activity), {
      watch: progress.watch,
      deadline: { time, epoch: secondAfter(time, 1) },
    });
    await stored?.written();
  }

  #observe(notice: Notice): void {
    const wait = `${notice.session} ${notice.role} ${notice.step}`;
    // A notice with `attempt` is a backoff before a retry, whose end is not a deadline.
    if (notice.kind === "waiting" && notice.attempt === undefined)
      this.#deadlines.set(wait, notice.deadline);
    else if (notice.kind === "received" || notice.kind === "slept") this.#deadlines.delete(wait);
    this.#options.observe(notice);
  }
}

/**
 * Reports each change of the client's first wait to the server. It does so only after the server's
 * own roles have ended, because the server records waits only then.
 */
function reportWaits(progress: Progress, link: SessionLink): () => void {
  let lastReported = "";
  const report = (): void => {
    const wait = waitToReport(progress);
    const waitSummary = String([link.isPeerDone, wait?.step, wait?.epoch, wait?.from]);
    if (link.isPeerDone && !link.isDone && waitSummary !== lastReported) link.flush();
    lastReported = waitSummary;
  };
  progress.watch(report);
  return report;
}

/** Returns the first wait for another party, or else a long sleep, whose date the server may not know. */
function waitToReport(progress: Progress): WakeCondition | undefined {
  const isLongSleep = ({ kind, since, epoch }: WakeCondition): boolean =>
    kind === "EpochReached" && epoch - since > LONG_SLEEP_SECONDS;
  return progress.waits[0] ?? conditionsOf(progress).find(isLongSleep);
}

/** Returns the parties and times for which the roles wait. */
function conditionsOf({ pauses }: Progress): readonly WakeCondition[] {
  return pauses.flatMap((pause) => pause.wake?.() ?? []).filter((each) => !isLocal(each));
}
