/** For the lease's holder: stores the prompts that the running roles open, and gives them the stored answers. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Prompt } from "../../../dsl/application/prompt.ts";
import { isEventWrite } from "../../../dsl/projection/script.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import { getOrMake } from "../../../runtime/get-or-make.ts";
import { nodesAt } from "../../../runtime/interpreter/reach.ts";
import { hasRace } from "../../../runtime/monitor/local-types.ts";
import { deadlineOf, promptClosesAt, questionOf } from "../../../runtime/session/actions/ask.ts";
import { AcceptedAnswer } from "../../../runtime/session/actions/check-answer.ts";
import { rivalDateOf } from "../../../runtime/session/actions/rival-dates.ts";
import { fieldOf } from "../../../runtime/session/host/passed-actions.ts";
import { isSending } from "../../../runtime/session/observe/activity.ts";
import type { Activity } from "../../../runtime/session/observe/activity.ts";
import { nowOf } from "../../../runtime/time/time-source.ts";
import { sameValue } from "../../../runtime/value/canonical.ts";
import { snapshotOf } from "../../../runtime/value/snapshot.ts";
import type { Lateness } from "../../../runtime/wait/lateness.ts";
import { leadsTo } from "../state/choices.ts";
import type { Inbox, Route, StoredAnswer, StoredPrompt } from "../state/manifest.ts";
import {
  holderChange,
  isEarly,
  isFollowing,
  openPrompts,
  pendingAnswers,
  refusing,
  takesAnswers,
  withAmendments,
  withClosedCalls,
  withPrompt,
  withTaken,
  withUnused,
} from "../state/inbox.ts";
import type { Amendment } from "../state/inbox.ts";
import { placeAt, secondOf } from "../state/lists.ts";
import { awaitsHandOver, handedOver, hasOpenTenure, leftBehind } from "../state/reassignments.ts";
import { askedSteps } from "../options/asked-steps.ts";
import { routesOf } from "./branch-routes.ts";
import { RolePositions } from "./positions.ts";
import type { RunScope } from "./run-scope.ts";

/** The fields of a context that are not stored. The inputs in `device` are those of all the server's roles. */
const UNSTORED = new Set(["device", "entropy", "signal", "account", "epoch", "cast"]);
/** The longest that overdue timers wait for the steps that follow from an earlier answer. */
const HOLD_SECONDS = 30;

export class SessionPrompts {
  /** Whether an answer has just been handed over, and its role has not run since. */
  isHandingOver = false;
  readonly positions: RolePositions;
  readonly #scope: RunScope;
  readonly #lateness: Lateness;
  readonly #open: () => readonly Prompt[];
  readonly #routes = new WeakMap<Prompt, readonly Route[] | undefined>();
  /** The tickets of the answers that a role is taking. */
  readonly #delivering = new Set<string>();
  /** From the earliest answer that was taken since the roles were last idle, to the moment at which the last was. */
  #held: { readonly from: number; readonly to: number; readonly cancel: () => void } | undefined;
  #lastStep: string | undefined;

  /** @param open the prompts of the running roles */
  constructor(scope: RunScope, lateness: Lateness, open: () => readonly Prompt[]) {
    this.positions = new RolePositions(scope);
    this.#scope = scope;
    this.#lateness = lateness;
    this.#open = open;
    lateness.openingOf = (call) =>
      openingsOf(scope.replica.manifest.inbox?.prompts ?? []).get(call) ?? Infinity;
  }

  /** Whether the session has had a prompt or an answer. */
  get isInUse(): boolean {
    return this.#scope.replica.draft.inbox !== undefined || this.#open().length > 0;
  }

  /** Whether the manifest differs from the roles' prompts, or has an answer for one or for a step that is over. */
  get isBehind(): boolean {
    const { draft } = this.#scope.replica;
    if (!takesAnswers(draft) || !this.isInUse) return false;
    const stored = openPrompts(draft);
    const live = this.#live();
    const isSame = stored.length === live.size && stored.every(({ call }) => live.has(call));
    return (
      !isSame ||
      this.#amendments().size > 0 ||
      pendingAnswers(draft).length > 0 ||
      hasOpenTenure(draft) ||
      leftBehind(draft).length > 0 ||
      this.#stranded().length > 0
    );
  }

  /** An answer that was stored before a deadline counts, however late its role runs. So that deadline waits for it. */
  precedes(deadline: number): boolean {
    const { draft } = this.#scope.replica;
    if (!takesAnswers(draft)) return false;
    this.#holdForEarly(deadline);
    // A prompt that has just opened may take an early answer.
    const answers =
      this.#unstored().length > 0
        ? (draft.inbox?.answers ?? [])
        : pendingAnswers(draft).filter((answer) => !isFollowing(answer));
    return answers.some(({ at }) => at <= deadline) || this.#holds(deadline);
  }

  /**
   * Call once the roles have replayed, so that a stored prompt which they lack is over.
   *
   * @param until answers that came later are not delivered yet
   */
  update(activity: Activity, until: number): void {
    const { replica, context, events, off } = this.#scope;
    if (!takesAnswers(replica.draft) || activity === "advancing") return;
    const live = this.#live();
    const closed = this.#storedCalls().filter((call) => !live.has(call));
    if (closed.length > 0) this.#change((inbox) => withClosedCalls(inbox, closed));
    const former = leftBehind(replica.draft);
    this.#giveUp(former);
    // The next user may repeat such a key, and must not take its answer for stored.
    if (former.length > 0) this.#change((inbox) => refusing(inbox, former));
    for (const [call, prompt] of this.#unstored()) this.#store(call, prompt);
    const amendments = this.#amendments();
    if (amendments.size > 0) this.#change((inbox) => withAmendments(inbox, amendments));
    this.#giveUp([...this.#stranded(), ...this.#cutOff(activity)]);
    if (activity === "idle") this.release();
    if (hasOpenTenure(replica.draft) && !isSending(activity) && !off.aborted)
      replica.update(handedOver(replica.draft, events.counts));
    const pending = pendingAnswers(replica.draft).filter(
      (answer) => answer.at <= until && !awaitsHandOver(replica.draft, answer),
    );
    // In a race the earlier answer must win, so they are delivered one at a time.
    const isOrdered =
      pending.length > 1 && Object.values(context.protocol?.scripts ?? {}).some(hasRace);
    const due = pending.slice(0, isOrdered ? 1 : undefined).toReversed();
    // One answer to a step may fill its quorum. The next then finds its prompt closed, and is reported.
    for (const answer of new Map(due.map((each) => [each.step, each])).values())
      if (this.#lastStep !== answer.step || !isSending(activity)) this.#deliver(answer, live);
  }

  /** Lets the timers fire that have waited for the steps after an answer. */
  release(): void {
    this.#held?.cancel();
    this.#held = undefined;
    this.positions.mark();
  }

  /**
   * A step that is reached after its date ends at once. Its prompt must open first if an early answer waits for it.
   * Several such steps can have one deadline, so the timers are held again whenever a role has moved since their release.
   */
  #holdForEarly(deadline: number): void {
    if (this.#holds(deadline) || !this.positions.hasMoved) return;
    const { replica, context } = this.#scope;
    const isDated = ({ role, step }: StoredAnswer): boolean => {
      const script = context.protocol?.scripts[role];
      return script !== undefined && mayHaveDate(script, step.split("."));
    };
    const early = replica.draft.inbox?.answers.find(
      (answer) => isEarly(answer) && answer.at <= deadline && isDated(answer),
    );
    if (early !== undefined) this.#hold(early.at);
  }

  #holds(deadline: number): boolean {
    const { from = Infinity, to = 0 } = this.#held ?? {};
    return from <= deadline && deadline <= to;
  }

  #hold(answeredAt: number): void {
    const { context, off, onChange } = this.#scope;
    const from = Math.min(answeredAt, this.#held?.from ?? answeredAt);
    const to = nowOf(context.time);
    if (off.aborted) return;
    this.#held?.cancel();
    const cancel = context.time.at(to + HOLD_SECONDS, () => (this.release(), onChange()));
    this.#held = { from, to, cancel };
  }

  /** By call, the deadlines that a stall has postponed, the dates that a race has set, and the routes that a deployment or an upgrade has changed. */
  #amendments(): ReadonlyMap<string, Amendment> {
    const live = this.#live();
    return new Map(
      openPrompts(this.#scope.replica.draft).flatMap((stored) => {
        const prompt = live.get(stored.call);
        if (prompt === undefined) return [];
        const deadline = deadlineAfterStall(stored, prompt);
        const routes = this.#routesOf(prompt);
        const { until, rivalDate } = datesOf(prompt);
        const isSame =
          deadline === stored.deadline &&
          until === stored.until &&
          rivalDate === stored.rivalDate &&
          sameValue(routes, stored.routes);
        return isSame ? [] : [[stored.call, { deadline, until, rivalDate, routes }] as const];
      }),
    );
  }

  #routesOf(prompt: Prompt): readonly Route[] | undefined {
    const question = questionOf(prompt);
    return getOrMake(this.#routes, prompt, () => question && routesOf(question));
  }

  /** The tickets of the answers whose role has taken the choice before them, but has not come to their prompt. */
  #cutOff(activity: Activity): readonly string[] {
    const { draft } = this.#scope.replica;
    const pending = pendingAnswers(draft);
    return pending
      .filter(
        (answer) => isFollowing(answer) && !pending.some(({ ticket }) => ticket === answer.follows),
      )
      .filter(
        (answer) =>
          activity === "idle" ||
          !this.positions.mayBeAsked(answer) ||
          openPrompts(draft).some((prompt) => leadsTo(prompt, answer)),
      )
      .map(({ ticket }) => ticket);
  }

  /** The tickets of the early answers whose steps can no longer be asked. */
  #stranded(): readonly string[] {
    const { answers = [] } = this.#scope.replica.draft.inbox ?? {};
    return answers
      .filter((answer) => isEarly(answer) && !this.positions.mayBeAsked(answer))
      .map(({ ticket }) => ticket);
  }

  /** The calls that have an open prompt or a pending answer in the manifest. */
  #storedCalls(): readonly string[] {
    const { draft } = this.#scope.replica;
    return [...openPrompts(draft), ...pendingAnswers(draft)].flatMap(({ call }) => call ?? []);
  }

  #unstored(): readonly (readonly [call: string, prompt: Prompt])[] {
    const stored = new Set(this.#storedCalls());
    return [...this.#live()].filter(([call]) => !stored.has(call));
  }

  #live(): ReadonlyMap<string, Prompt> {
    const callOf = (prompt: Prompt): string =>
      questionOf(prompt)?.idempotencyKey ?? String(fieldOf(prompt.context, "idempotencyKey"));
    return new Map(this.#open().map((prompt) => [callOf(prompt), prompt]));
  }

  /** The prompts of roles that have been stopped close only in this process. */
  #change(change: (inbox: Inbox) => Inbox): void {
    const { replica, off } = this.#scope;
    if (!off.aborted) replica.update(holderChange(replica.draft, change));
  }

  #giveUp(tickets: readonly string[]): void {
    if (tickets.length > 0)
      this.#change((inbox) => withUnused(inbox, ({ ticket }) => tickets.includes(ticket)));
  }

  #store(call: string, prompt: Prompt): void {
    const { protocol, settings, nextOrder } = this.#scope.context;
    const { role, step } = prompt;
    const question = questionOf(prompt);
    const deadline = question === undefined ? prompt.deadline : deadlineOf(question);
    const script = protocol?.scripts[role];
    const forms = (script && askedSteps(script).get(step)) ?? [];
    const event = question?.step.writes?.event;
    const stored = {
      id: placeAt(nextOrder(), call),
      call,
      party: String(fieldOf(prompt.context, "self")),
      role,
      step,
      turn: turnOf(prompt),
      once: question?.step.once === true,
      form: forms.findIndex(({ writes }) => writes?.event === event),
      routes: this.#routesOf(prompt),
      deadline: deadline === undefined ? undefined : deadline / 1000,
      ...datesOf(prompt),
      notice: settings.onPrompt && { at: 0, failures: 0 },
    };
    const fields = this.#fieldsOf(prompt);
    this.#change((inbox) => withPrompt(inbox, stored, fields));
    // Nobody can answer before the write.
    void this.#scope.replica.flushed().then(this.#lateness.begin());
  }

  #fieldsOf({ context, role, step }: Prompt): readonly (readonly [string, string])[] {
    const { reporter, served } = this.#scope.context;
    return Object.keys(context ?? {}).flatMap((name) => {
      if (UNSTORED.has(name)) return [];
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

  /** The answer leaves the manifest with the write that adds it to the journal. */
  #deliver(answer: StoredAnswer, live: ReadonlyMap<string, Prompt>): void {
    const { ticket, call = "", step, value, reading, at } = answer;
    const { replica, onChange } = this.#scope;
    // Until it is stored, another process may store a rival.
    const isCertain =
      replica.isSpeculating || replica.manifest.inbox?.tickets.includes(ticket) === true;
    const prompt = live.get(call);
    if (prompt === undefined || !isCertain || this.#delivering.has(ticket)) return;
    const end = (change: (inbox: Inbox) => Inbox): void => {
      this.#hold(at);
      this.#delivering.delete(ticket);
      this.#change(change);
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

const openings = new WeakMap<readonly StoredPrompt[], ReadonlyMap<string, number>>();

/** By call, the second at which each prompt was stored. In a family, each member's wait asks for all of them. */
function openingsOf(prompts: readonly StoredPrompt[]): ReadonlyMap<string, number> {
  return getOrMake(
    openings,
    prompts,
    () => new Map(prompts.toReversed().map(({ call, id }) => [call, secondOf(id)])),
  );
}

/** Whether the role's message has a date, or is an interrupt and so may race one. */
function mayHaveDate(script: Script, path: readonly string[]): boolean {
  return nodesAt(script, path)
    .filter(isEventWrite)
    .some(({ until, interrupts }) => (until ?? interrupts) !== undefined);
}

function deadlineAfterStall({ id, deadline }: StoredPrompt, prompt: Prompt): number | undefined {
  const last = questionOf(prompt)?.env.timeline.stalls.periods.at(-1);
  if (deadline === undefined || last === undefined || last[2] < secondOf(id)) return deadline;
  return Math.max(deadline, (prompt.deadline ?? 0) / 1000);
}

function datesOf(prompt: Prompt): Pick<StoredPrompt, "until" | "rivalDate"> {
  const question = questionOf(prompt);
  return {
    until: question && promptClosesAt(question),
    rivalDate: question && rivalDateOf(question),
  };
}

function turnOf({ context }: Prompt): number | undefined {
  const turn = fieldOf(context, "turn");
  return typeof turn === "number" ? turn : undefined;
}
