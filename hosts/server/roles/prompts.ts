/**
 * Connects the running roles to the session's stored inbox, to which any process can add answers.
 * It runs only in the process that holds the lease.
 *
 * A role opens a prompt when it needs a person's answer. This file stores the prompt under its
 * `call`, the idempotency key of its action, and later delivers the stored answer, whose id is its
 * `ticket`. An answer is *early* until its prompt opens, and then *pending* until it is delivered.
 * One that no prompt will take is marked *unused*, to be undone or reported.
 *
 * The roles may run long after an answer was stored, so this file also holds back timeouts that the
 * answer would have prevented. A *deadline* is the time at which a wait times out. A *date* is an
 * absolute time given in the protocol, as by `until`.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Prompt } from "../../../dsl/application/prompt.ts";
import { isEventWrite } from "../../../dsl/projection/script.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import { getOrMake } from "../../../runtime/get-or-make.ts";
import { nodesAt } from "../../../runtime/interpreter/reach.ts";
import { hasRace } from "../../../runtime/monitor/local-types.ts";
import {
  deadlineOf,
  promptClosesAt,
  promptRequestOf,
} from "../../../runtime/session/actions/ask.ts";
import { AcceptedAnswer } from "../../../runtime/session/actions/check-answer.ts";
import { rivalDateOf } from "../../../runtime/session/actions/rival-dates.ts";
import { fieldOf } from "../../../runtime/session/host/passed-actions.ts";
import { isSending } from "../../../runtime/session/observe/activity.ts";
import type { Activity } from "../../../runtime/session/observe/activity.ts";
import { nowOf } from "../../../runtime/time/time-source.ts";
import { sameValue } from "../../../runtime/value/canonical.ts";
import { snapshotOf } from "../../../runtime/value/snapshot.ts";
import type { Lateness } from "../../../runtime/wait/lateness.ts";
import { firstDateAfter, leadsTo } from "../state/choices.ts";
import type { Inbox, Route, StoredAnswer, StoredPrompt } from "../state/manifest.ts";
import {
  holderChange,
  isEarly,
  awaitsBranchPrompt,
  openPrompts,
  pendingAnswers,
  withRefusedTickets,
  takesAnswers,
  withAmendments,
  withClosedCalls,
  withPrompt,
  withTaken,
  withUnused,
} from "../state/inbox.ts";
import type { Amendment } from "../state/inbox.ts";
import { placeAt, secondOf } from "../state/lists.ts";
import {
  awaitsHandOver,
  completeHandovers,
  hasPendingHandover,
  formerUsersEarlyTickets,
} from "../state/reassignments.ts";
import { askedSteps } from "../options/asked-steps.ts";
import { routesOf } from "./branch-routes.ts";
import { RolePositions } from "./positions.ts";
import type { RunScope } from "./run-scope.ts";

/**
 * The fields of an action's context that are not stored with a prompt. `device` is among them,
 * because it holds the inputs of all the server's roles.
 */
const UNSTORED_FIELDS = new Set(["device", "entropy", "signal", "account", "epoch"]);
/** The longest time that overdue timers are held back while the roles process an earlier answer. */
const HOLD_SECONDS = 30;

export class SessionPrompts {
  /**
   * True for one microtask after an answer is delivered to its prompt. The role has not run yet,
   * and must not be mistaken for idle. This is unrelated to a reassignment's handover.
   */
  isHandingOver = false;
  /**
   * Each role's position in its script, which shows whether it can still reach an answer's step.
   */
  readonly positions: RolePositions;
  readonly #scope: RunScope;
  readonly #lateness: Lateness;
  readonly #getOpenPrompts: () => readonly Prompt[];
  readonly #routes = new WeakMap<Prompt, readonly Route[] | undefined>();
  /** The tickets (ids) of the prompt answers that are being delivered to a role. */
  readonly #delivering = new Set<string>();
  /**
   * The range of deadlines that may not fire yet. Suppose that an answer is stored at 10, a peer's
   * wait for the resulting message ends at 12, and the roles run only at 15. That wait must not
   * time out before the answer has become a message. The range runs from the earliest such answer's
   * arrival to the latest delivery, and is cleared once the roles are idle.
   */
  #heldDeadlines:
    | { readonly from: number; readonly to: number; readonly cancel: () => void }
    | undefined;
  /**
   * The step of the answer that was last delivered to a prompt. That step's next answer waits while
   * a role is still sending, since the resulting message may complete a quorum and close the next
   * prompt.
   */
  #lastStep: string | undefined;

  /**
   * @param lateness tracks the server's own delays, which extend deadlines. This constructor lets
   * it look up when each prompt was stored
   * @param open returns the open prompts of the running roles
   */
  constructor(scope: RunScope, lateness: Lateness, open: () => readonly Prompt[]) {
    this.positions = new RolePositions(scope);
    this.#scope = scope;
    this.#lateness = lateness;
    this.#getOpenPrompts = open;
    lateness.openingOf = (call) =>
      promptOpeningTimes(scope.replica.manifest.inbox?.prompts ?? []).get(call) ?? Infinity;
  }

  /** True if the session has had a prompt or an answer. */
  get isInUse(): boolean {
    return this.#scope.replica.draft.inbox !== undefined || this.#getOpenPrompts().length > 0;
  }

  /**
   * True if the inbox needs an `update`: its prompts differ from the roles', or it has an answer to
   * deliver or discard.
   */
  get isBehind(): boolean {
    const { draft } = this.#scope.replica;
    if (!takesAnswers(draft) || !this.isInUse) return false;
    const stored = openPrompts(draft);
    const live = this.#livePrompts();
    const isUnchanged = stored.length === live.size && stored.every(({ call }) => live.has(call));
    return (
      !isUnchanged ||
      this.#promptCorrections().size > 0 ||
      pendingAnswers(draft).length > 0 ||
      hasPendingHandover(draft) ||
      formerUsersEarlyTickets(draft).length > 0 ||
      this.#unreachableEarlyAnswers().length > 0
    );
  }

  /**
   * Returns true if this deadline must wait for an answer. An answer stored before a deadline
   * counts, however late its role runs.
   */
  mustHoldDeadline(deadline: number): boolean {
    const { draft } = this.#scope.replica;
    if (!takesAnswers(draft)) return false;
    this.#holdForEarlyAnswer(deadline);
    // While a prompt has just opened, include the answers that arrived before their prompt, since
    // it may take one of them.
    const answers =
      this.#unstoredPrompts().length > 0
        ? (draft.inbox?.answers ?? [])
        : pendingAnswers(draft).filter((answer) => !awaitsBranchPrompt(answer));
    return answers.some(({ at }) => at <= deadline) || this.#isDeadlineHeld(deadline);
  }

  /**
   * Synchronizes the inbox with the roles' prompts, and delivers pending answers. It closes each
   * stored prompt that the roles do not have open, so call it only after they have replayed.
   * @param activity the roles' current activity. Nothing is done while a role has just been woken
   * (`advancing`)
   * @param until the time of the roles' next timer. Answers that arrived after it are not delivered
   * yet
   */
  update(activity: Activity, until: number): void {
    const { replica, context, events, off } = this.#scope;
    if (!takesAnswers(replica.draft) || activity === "advancing") return;
    const live = this.#livePrompts();
    const closed = this.#storedCalls().filter((call) => !live.has(call));
    if (closed.length > 0) this.#changeInbox((inbox) => withClosedCalls(inbox, closed));
    const former = formerUsersEarlyTickets(replica.draft);
    this.#markUnused(former);
    // After a reassignment, refuse the former user's early answers. A new user who repeats one of
    // their keys must not be told that it was stored.
    if (former.length > 0) this.#changeInbox((inbox) => withRefusedTickets(inbox, former));
    for (const [call, prompt] of this.#unstoredPrompts()) this.#storePrompt(call, prompt);
    const amendments = this.#promptCorrections();
    if (amendments.size > 0) this.#changeInbox((inbox) => withAmendments(inbox, amendments));
    this.#markUnused([
      ...this.#unreachableEarlyAnswers(),
      ...this.#unreachedBranchAnswers(activity),
    ]);
    if (activity === "idle") this.release();
    // A *handover* is the part of a reassignment in which the role still sends its former user's
    // answers. The new user's answers wait until it is complete.
    if (hasPendingHandover(replica.draft) && !isSending(activity) && !off.aborted)
      replica.update(completeHandovers(replica.draft, events.counts));
    const pending = pendingAnswers(replica.draft).filter(
      (answer) => answer.at <= until && !awaitsHandOver(replica.draft, answer),
    );
    // In a protocol with a race, deliver answers one at a time, so that the earlier one wins.
    const deliversOneAtATime =
      pending.length > 1 && Object.values(context.protocol?.scripts ?? {}).some(hasRace);
    const due = pending.slice(0, deliversOneAtATime ? 1 : undefined).toReversed();
    // Deliver only the oldest answer of each step (`due` is reversed, so the map keeps that one).
    // It may complete the quorum, in which case the next finds its prompt closed and is reported.
    for (const answer of new Map(due.map((each) => [each.step, each])).values())
      if (this.#lastStep !== answer.step || !isSending(activity)) this.#deliver(answer, live);
  }

  /**
   * Releases the deadlines that were held back while the roles processed an answer. It also notes
   * the roles' positions, so that `#holdForEarlyAnswer` starts no new hold until a role has moved.
   */
  release(): void {
    this.#heldDeadlines?.cancel();
    this.#heldDeadlines = undefined;
    this.positions.mark();
  }

  /**
   * Holds a deadline back for an early answer that arrived before it, if the answer's step has an
   * `until` date. Roles that run late would otherwise reach that step after its date, and end it
   * without opening the prompt that takes the answer. Several such steps can share a deadline, so
   * the hold is renewed whenever a role has reached another step.
   */
  #holdForEarlyAnswer(deadline: number): void {
    if (this.#isDeadlineHeld(deadline) || !this.positions.hasMoved) return;
    const { replica, context } = this.#scope;
    const isDated = ({ role, step }: StoredAnswer): boolean => {
      const script = context.protocol?.scripts[role];
      return script !== undefined && mayHaveDate(script, step.split("."));
    };
    const early = replica.draft.inbox?.answers.find(
      (answer) => isEarly(answer) && answer.at <= deadline && isDated(answer),
    );
    if (early !== undefined) this.#holdDeadlinesSince(early.at);
  }

  #isDeadlineHeld(deadline: number): boolean {
    const { from = Infinity, to = 0 } = this.#heldDeadlines ?? {};
    return from <= deadline && deadline <= to;
  }

  /**
   * Keeps the roles' deadlines between `answeredAt` and now from firing, for at most
   * `HOLD_SECONDS`.
   */
  #holdDeadlinesSince(answeredAt: number): void {
    const { context, off, onChange } = this.#scope;
    const from = Math.min(answeredAt, this.#heldDeadlines?.from ?? answeredAt);
    const to = nowOf(context.time);
    if (off.aborted) return;
    this.#heldDeadlines?.cancel();
    const cancel = context.time.at(to + HOLD_SECONDS, () => (this.release(), onChange()));
    this.#heldDeadlines = { from, to, cancel };
  }

  /**
   * Returns the fields that have changed in stored prompts, by call. A stall can extend a deadline,
   * a race can set a date, and a deployment can change a choice's routes (the paths to its
   * branches' first messages).
   */
  #promptCorrections(): ReadonlyMap<string, Amendment> {
    const live = this.#livePrompts();
    return new Map(
      openPrompts(this.#scope.replica.draft).flatMap((stored) => {
        const prompt = live.get(stored.call);
        if (prompt === undefined) return [];
        const deadline = deadlineAfterStall(stored, prompt);
        const routes = this.#routesOf(prompt);
        const { until, rivalDate } = datesOf(prompt);
        const isUnchanged =
          deadline === stored.deadline &&
          until === stored.until &&
          rivalDate === stored.rivalDate &&
          sameValue(routes, stored.routes);
        return isUnchanged ? [] : [[stored.call, { deadline, until, rivalDate, routes }] as const];
      }),
    );
  }

  #routesOf(prompt: Prompt): readonly Route[] | undefined {
    const request = promptRequestOf(prompt);
    return getOrMake(this.#routes, prompt, () => request && routesOf(request));
  }

  /**
   * Returns the tickets of branch answers that can no longer be delivered. Answering a branch's
   * first message stores two answers: one for the choice, and one for the message. After the role
   * has taken the first, the second is undeliverable if the roles are idle, have passed its step,
   * or are offering the choice again.
   */
  #unreachedBranchAnswers(activity: Activity): readonly string[] {
    const { draft } = this.#scope.replica;
    const pending = pendingAnswers(draft);
    return pending
      .filter(
        (answer) =>
          awaitsBranchPrompt(answer) && !pending.some(({ ticket }) => ticket === answer.follows),
      )
      .filter(
        (answer) =>
          activity === "idle" ||
          !this.positions.mayBeAsked(answer) ||
          openPrompts(draft).some((prompt) => leadsTo(prompt, answer)),
      )
      .map(({ ticket }) => ticket);
  }

  /**
   * Returns the ids (tickets) of answers that await a prompt whose step cannot be reached any more.
   */
  #unreachableEarlyAnswers(): readonly string[] {
    const { answers = [] } = this.#scope.replica.draft.inbox ?? {};
    return answers
      .filter((answer) => isEarly(answer) && !this.positions.mayBeAsked(answer))
      .map(({ ticket }) => ticket);
  }

  /** Returns the action calls that have an open prompt or a pending answer in the manifest. */
  #storedCalls(): readonly string[] {
    const { draft } = this.#scope.replica;
    return [...openPrompts(draft), ...pendingAnswers(draft)].flatMap(({ call }) => call ?? []);
  }

  /** Returns the roles' open prompts that the session's stored inbox lacks. */
  #unstoredPrompts(): readonly (readonly [call: string, prompt: Prompt])[] {
    const stored = new Set(this.#storedCalls());
    return [...this.#livePrompts()].filter(([call]) => !stored.has(call));
  }

  /** Returns the running roles' open prompts, by call. */
  #livePrompts(): ReadonlyMap<string, Prompt> {
    const callOf = (prompt: Prompt): string =>
      promptRequestOf(prompt)?.idempotencyKey ?? String(fieldOf(prompt.context, "idempotencyKey"));
    return new Map(this.#getOpenPrompts().map((prompt) => [callOf(prompt), prompt]));
  }

  /**
   * Changes the inbox, unless the roles have been stopped. Stopping closes their prompts only in
   * this process, not in the store.
   */
  #changeInbox(change: (inbox: Inbox) => Inbox): void {
    const { replica, off } = this.#scope;
    if (!off.aborted) replica.update(holderChange(replica.draft, change));
  }

  #markUnused(tickets: readonly string[]): void {
    if (tickets.length > 0)
      this.#changeInbox((inbox) => withUnused(inbox, ({ ticket }) => tickets.includes(ticket)));
  }

  /**
   * Adds a newly opened prompt to the inbox, with all that another process needs to show it and to
   * check an answer.
   */
  #storePrompt(call: string, prompt: Prompt): void {
    const { protocol, settings, nextOrder, time } = this.#scope.context;
    const { role, step } = prompt;
    const request = promptRequestOf(prompt);
    const deadline = request === undefined ? prompt.deadline : deadlineOf(request);
    const script = protocol?.scripts[role];
    const forms = (script && askedSteps(script).get(step)) ?? [];
    const event = request?.step.writes?.event;
    const stored = {
      id: placeAt(nextOrder(), call),
      call,
      party: String(fieldOf(prompt.context, "self")),
      role,
      step,
      turn: turnOf(prompt),
      once: request?.step.once === true,
      // Several steps can share a label. This index selects the one whose schema the answer must
      // fit.
      form: forms.findIndex(({ writes }) => writes?.event === event),
      routes: this.#routesOf(prompt),
      branchDate: firstDateAfter(this.#routesOf(prompt), time.epoch()),
      // Prompts give milliseconds, and the manifest stores seconds.
      deadline: deadline === undefined ? undefined : deadline / 1000,
      ...datesOf(prompt),
      // Schedule the first call of `onPrompt`. The time 0 makes it due at once.
      notice: settings.onPrompt && { at: 0, failures: 0 },
    };
    const fields = this.#serializeContext(prompt);
    this.#changeInbox((inbox) => withPrompt(inbox, stored, fields));
    // Nobody can answer before the prompt is stored, so count the time until then as the server's
    // lateness, which extends deadlines.
    void this.#scope.replica.flushed().then(this.#lateness.begin());
  }

  /**
   * Serializes the fields of a prompt's context. A field that is not plain data is left out and
   * reported.
   */
  #serializeContext({ context, role, step }: Prompt): readonly (readonly [string, string])[] {
    const { reporter, served } = this.#scope.context;
    return Object.keys(context ?? {}).flatMap((name) => {
      if (UNSTORED_FIELDS.has(name)) return [];
      const snapshot = snapshotOf(fieldOf(context, name));
      if (typeof snapshot === "string") return [[name, snapshot] as const];
      reporter.error(
        new ProtocolError({
          code: "InvalidInput",
          what: `the prompt's context lacks ${name}, which cannot be stored: ${snapshot.message}`,
          todo: "Let that step's action and schema give plain data, without functions or class instances",
          where: { protocol: served.name, role, step },
        }),
      );
      return [];
    });
  }

  /**
   * Delivers an answer to its prompt. The same write adds it to the journal and removes it from the
   * inbox. If the prompt rejects the answer, it is marked unused.
   */
  #deliver(answer: StoredAnswer, live: ReadonlyMap<string, Prompt>): void {
    const { ticket, call = "", step, value, reading, at } = answer;
    const { replica, onChange } = this.#scope;
    // Deliver only an answer that is stored, or whose write would discard these roles if it lost a
    // conflict. Otherwise the role could act on it while another process stores a competing answer.
    const isSafeToDeliver =
      replica.isSpeculating || replica.manifest.inbox?.tickets.includes(ticket) === true;
    const prompt = live.get(call);
    if (prompt === undefined || !isSafeToDeliver || this.#delivering.has(ticket)) return;
    const end = (change: (inbox: Inbox) => Inbox): void => {
      this.#holdDeadlinesSince(at);
      this.#delivering.delete(ticket);
      this.#changeInbox(change);
      onChange();
    };
    this.#delivering.add(ticket);
    this.#lastStep = step;
    this.isHandingOver = true;
    void Promise.resolve().then(() => ((this.isHandingOver = false), onChange()));
    prompt.answer(new AcceptedAnswer({ value, reading })).then(
      () => end((inbox) => withTaken(inbox, answer, turnOf(prompt))),
      () => end((inbox) => withUnused(inbox, (each) => each.ticket === ticket)),
    );
  }
}

const openingTimesCache = new WeakMap<readonly StoredPrompt[], ReadonlyMap<string, number>>();

/**
 * Returns the time at which each prompt was stored, by call. It is cached, because in a family each
 * member's wait asks for all of them.
 */
function promptOpeningTimes(prompts: readonly StoredPrompt[]): ReadonlyMap<string, number> {
  return getOrMake(
    openingTimesCache,
    prompts,
    () => new Map(prompts.toReversed().map(({ call, id }) => [call, secondOf(id)])),
  );
}

/**
 * Returns true if the role's message at `path` has an `until` date, or has `interrupts`. Such a
 * message opens one block of a race, and a date in another block may close it.
 */
function mayHaveDate(script: Script, path: readonly string[]): boolean {
  return nodesAt(script, path)
    .filter(isEventWrite)
    .some(({ until, interrupts }) => (until ?? interrupts) !== undefined);
}

/**
 * Returns a stored prompt's deadline, extended if a failed step has paused the session's timers
 * since the prompt opened.
 */
function deadlineAfterStall({ id, deadline }: StoredPrompt, prompt: Prompt): number | undefined {
  const last = promptRequestOf(prompt)?.env.timeline.stalls.periods.at(-1);
  // `last[2]` is the end of the latest pause, and the prompt's id encodes when it was stored.
  if (deadline === undefined || last === undefined || last[2] < secondOf(id)) return deadline;
  return Math.max(deadline, (prompt.deadline ?? 0) / 1000);
}

/**
 * Returns the dates that close a prompt: its own (`until`), and that of a `wait` that races against
 * it (`rivalDate`).
 */
function datesOf(prompt: Prompt): Pick<StoredPrompt, "until" | "rivalDate"> {
  const request = promptRequestOf(prompt);
  return {
    until: request && promptClosesAt(request),
    rivalDate: request && rivalDateOf(request),
  };
}

/** Returns the prompt's loop iteration, or `undefined` outside a loop. */
function turnOf({ context }: Prompt): number | undefined {
  const turn = fieldOf(context, "turn");
  return typeof turn === "number" ? turn : undefined;
}
