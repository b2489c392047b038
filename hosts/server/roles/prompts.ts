/** For the lease's holder: stores the prompts that the running roles open, and gives them the stored answers. */
import { ProtocolError } from "../../../dsl/errors.ts";
import type { Prompt } from "../../../dsl/prompt.ts";
import { getOrMake } from "../../../runtime/get-or-make.ts";
import { hasRace } from "../../../runtime/monitor/local-types.ts";
import { questionOf } from "../../../runtime/session/actions/ask.ts";
import { fieldOf } from "../../../runtime/session/host/passed-actions.ts";
import { nowOf } from "../../../runtime/time/time-source.ts";
import { restore, snapshotOf } from "../../../runtime/value/snapshot.ts";
import type { Inbox, StoredAnswer } from "../state/head.ts";
import {
  holderChange,
  openPrompts,
  pendingAnswers,
  takesAnswers,
  withPrompt,
  withUnused,
  withoutAnswer,
  withoutPrompts,
} from "../state/inbox.ts";
import { placeAt } from "../state/lists.ts";
import { askedSteps } from "../options/asked-steps.ts";
import type { SessionContext } from "../options/context.ts";
import type { SessionReplica } from "../replica/session-replica.ts";

interface SessionPromptsOptions {
  readonly context: SessionContext;
  readonly log: SessionReplica;
  readonly live: () => readonly Prompt[];
  readonly onChange: () => void;
}

/** The fields of a context that are not stored. The inputs in `device` are those of all the server's roles. */
const UNSTORED = new Set(["device", "entropy", "signal", "account", "epoch", "cast"]);
/** Longer than a replay waits for the application's functions. */
const HOLD_SECONDS = 30;

/** It lasts for one run of the roles. */
export class SessionPrompts {
  readonly #options: SessionPromptsOptions;
  readonly #calls = new WeakMap<Prompt, string>();
  /** The calls whose prompts were open at the last `update`. */
  #seen: ReadonlySet<string> = new Set();
  /** The tickets of the answers that a role is taking. */
  readonly #delivering = new Set<string>();
  /** From the earliest answer that was taken since the roles last rested, to the moment at which the last was. */
  #held: { readonly from: number; readonly to: number } | undefined;
  #holdEnd = Infinity;
  #lastStep: string | undefined;
  #isStopped = false;

  constructor(options: SessionPromptsOptions) {
    this.#options = options;
  }

  /** Whether the head differs from the roles' prompts, or has an answer for one. */
  get isBehind(): boolean {
    const { draft } = this.#options.log;
    const [stored, live] = [openPrompts(draft), this.#live()];
    if (!takesAnswers(draft)) return false;
    const isSame = stored.length === live.size && stored.every(({ call }) => live.has(call));
    return !isSame || pendingAnswers(draft).length > 0;
  }

  /** An answer that was stored in time counts, however late its role runs. So the deadlines in between wait for it. */
  holds(deadline: number): boolean {
    const { log, context } = this.#options;
    const { from = Infinity, to = 0 } = this.#held ?? {};
    if (nowOf(context.time) >= this.#holdEnd) return false;
    const isPending = pendingAnswers(log.draft).some(({ at }) => at <= deadline);
    return isPending || (from <= deadline && deadline <= to);
  }

  /**
   * @param rests whether every role has replayed its journal, and waits
   * @param isSending whether a role is busy with a message, as with sealing it
   */
  update(rests: () => boolean, isSending: () => boolean): void {
    const { log } = this.#options;
    const live = this.#live();
    if (!takesAnswers(log.draft) || (live.size === 0 && log.draft.inbox === undefined)) return;
    const isResting = rests();
    const items = [...openPrompts(log.draft), ...pendingAnswers(log.draft)];
    const closed = new Set<string | undefined>();
    for (const { call = "" } of items)
      if (!live.has(call) && (isResting || this.#seen.has(call))) closed.add(call);
    const isClosed = ({ call }: Pick<StoredAnswer, "call">): boolean => closed.has(call);
    if (closed.size > 0)
      this.#change((inbox) => withUnused(withoutPrompts(inbox, isClosed), isClosed));
    for (const [call, prompt] of live)
      if (!items.some((item) => item.call === call)) this.#open(call, prompt);
    this.#seen = new Set(live.keys());
    // One answer may fill a quorum. The next then finds its prompt closed, and is reported.
    const pending = this.#due().toReversed();
    for (const answer of new Map(pending.map((each) => [each.step, each])).values())
      if (this.#lastStep !== answer.step || !isSending()) this.#deliver(answer, live);
    this.#limitHold(isResting);
  }

  /** The roles are paused, so their prompts close only in this process. */
  stop(): void {
    this.#isStopped = true;
  }

  /** In a race the earlier answer must win, so they are delivered one at a time. */
  #due(): readonly StoredAnswer[] {
    const { log, context } = this.#options;
    const isOrdered = Object.values(context.protocol?.scripts ?? {}).some(hasRace);
    return pendingAnswers(log.draft).slice(0, isOrdered ? 1 : undefined);
  }

  #limitHold(isResting: boolean): void {
    const { log, context } = this.#options;
    const isPending = pendingAnswers(log.draft).length > 0;
    const [now, before] = [nowOf(context.time), this.#holdEnd];
    if (!isPending && (isResting || now >= before))
      [this.#held, this.#holdEnd] = [undefined, Infinity];
    else if (isPending) this.#holdEnd = Math.min(before, now + HOLD_SECONDS);
  }

  #live(): ReadonlyMap<string, Prompt> {
    const callOf = (prompt: Prompt): string =>
      getOrMake(this.#calls, prompt, () => String(fieldOf(prompt.context, "idempotencyKey")));
    return new Map(this.#options.live().map((prompt) => [callOf(prompt), prompt]));
  }

  #change(change: (inbox: Inbox) => Inbox): void {
    const { log } = this.#options;
    if (!this.#isStopped) log.update(holderChange(log.draft, change));
  }

  #open(call: string, prompt: Prompt): void {
    const { protocol, settings, nextOrder } = this.#options.context;
    const { role, step, deadline } = prompt;
    const script = protocol?.scripts[role];
    const forms = (script && askedSteps(script).get(step)) ?? [];
    const event = questionOf(prompt)?.step.writes?.event;
    const turn = fieldOf(prompt.context, "turn");
    const stored = {
      id: placeAt(nextOrder(), call),
      call,
      party: String(fieldOf(prompt.context, "self")),
      role,
      step,
      turn: typeof turn === "number" ? turn : undefined,
      form: forms.findIndex(({ writes }) => writes?.event === event),
      deadline: deadline === undefined ? undefined : deadline / 1000,
      notice: settings.onPrompt && { at: 0, failures: 0 },
    };
    const fields = this.#fieldsOf(prompt);
    this.#change((inbox) => withPrompt(inbox, stored, fields));
  }

  #fieldsOf({ context, role, step }: Prompt): readonly (readonly [string, string])[] {
    const { reporter, served } = this.#options.context;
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

  /** The answer leaves the head with the write that adds it to the journal. */
  #deliver(
    { ticket, call = "", step, value, at }: StoredAnswer,
    live: ReadonlyMap<string, Prompt>,
  ): void {
    const { log, context, onChange } = this.#options;
    // Until it is stored, another process may store a rival.
    const isCertain = log.isSpeculating || log.head.inbox?.tickets.includes(ticket) === true;
    const prompt = live.get(call);
    if (prompt === undefined || !isCertain || this.#delivering.has(ticket)) return;
    const end = (change: (inbox: Inbox) => Inbox): void => {
      this.#held = { from: Math.min(at, this.#held?.from ?? at), to: nowOf(context.time) };
      this.#delivering.delete(ticket);
      this.#change(change);
      onChange();
    };
    this.#delivering.add(ticket);
    this.#lastStep = step;
    prompt.answer(restore(value)).then(
      () => end((inbox) => withoutAnswer(inbox, ticket)),
      () => end((inbox) => withUnused(inbox, (answer) => answer.ticket === ticket)),
    );
  }
}
