/** Turns the call of an action into a prompt, and waits for a valid answer. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Prompt } from "../../../dsl/application/prompt.ts";
import { acrossCopies } from "../../../dsl/support/across-copies.ts";
import { drive } from "../../task.ts";
import type { Task } from "../../task.ts";
import { nowOf } from "../../time/time-source.ts";
import { mutableCopy } from "../../value/plain.ts";
import { fire } from "../../wait/fire.ts";
import type { Awaited } from "../../wait/lateness.ts";
import { stalledTime } from "../../wait/stall-periods.ts";
import { endOf, isDue, waitFor } from "../../wait/watch.ts";
import type { Progress } from "../observe/progress.ts";
import { blockAt, placeOf } from "../role/role-env.ts";
import type { Question } from "./asking.ts";
import { branchesAt, checkAnswer } from "./check-answer.ts";
import type { ValidAnswer } from "./check-answer.ts";
import { laterDeadlines } from "./later-deadlines.ts";
import { nextDate } from "./next-writes.ts";
import { nextMessages, peersDeadline } from "./peers-deadline.ts";

/**
 * Use `ask` as a contract's action when a person provides the answer. Each call then becomes a
 * prompt in `run.prompts()`. Pass it as the action, or as its `run`; do not call it.
 * @tier everyday
 */
export const ask: (context: unknown) => never = /* @__PURE__ */ Object.assign(
  (): never => {
    throw new ProtocolError({
      code: "InvalidInput",
      what: "ask was called as a function",
      todo: "Pass ask itself as a step's action, or as its run",
    });
  },
  { asks: askPerson },
);

const questions = /* @__PURE__ */ acrossCopies("questions.1", new WeakMap<Prompt, Question>());

/**
 * Returns the runtime's internal description of a prompt, or `undefined` for an object that is not
 * one of its prompts.
 */
export function questionOf(prompt: Prompt): Question | undefined {
  return questions.get(prompt);
}

/**
 * Shows a prompt, waits for a valid answer and makes it durable. Returns `undefined` if the step
 * ends without an answer.
 */
function* askPerson(question: Question): Task<{ readonly value: unknown } | undefined> {
  const { env, progress, keep } = question;
  if (progress === undefined) {
    throw new ProtocolError({
      code: "InvalidInput",
      what: "the step is left to ask, but nobody can read prompts here",
      todo: "Give the step a function",
      where: placeOf(env, question.step.label),
    });
  }
  const watch = promptWatch(question);
  const open = new OpenPrompt(question);
  const closePrompt = env.backlog?.lateness?.addPrompt(messagesAfter(question));
  const block = blockAt(env, question.step.label);
  let isShown = false;
  let effect: ValidAnswer | undefined;
  try {
    // Do not show an expired prompt while its timeout is queued behind earlier timers.
    if (nowOf(env.time) >= endOf(watch) && !isDue(watch))
      yield* env.timeline.awaitEarlierWork("timer", endOf(watch), question.wait);
    const end = yield* waitFor({
      ...watch,
      check: () => open.valid ?? wrapEnd(watch.check()),
      atDeadline: () => ({ over: watch.atDeadline() }),
      listen: (wake) => open.listen(wake),
      isBusy: () => false,
      isExternal: true,
      // Show the prompt only when the role really waits, so that a step that is already over shows
      // none.
      onWaiting: (condition) => {
        if (!isShown) progress.show(open.prompt(progress));
        isShown = true;
        watch.onWaiting(condition);
      },
    });
    if ("over" in end) {
      if (end.over instanceof ProtocolError) throw end.over;
      closePrompt?.("expired");
      return undefined;
    }
    // Let overdue timers fire before the answer is taken. A server holds back those that expired
    // after it had stored the answer.
    env.timeline.findOverdue();
    yield* env.timeline.awaitEarlierWork("step", Infinity, question.wait);
    if (question.step.once === true) effect = end;
    yield* keep(end.answer, end.stored);
    open.close(end);
    return end;
  } finally {
    closePrompt?.("withdrawn");
    // If the block loses while the answer is being journalled, still accept it. The role undoes or
    // reports that effect, so the answer's sender must not do so too.
    open.close(block?.isLost === true ? effect : undefined);
  }
}

/**
 * Returns the watch that closes the prompt. A lost connection or a stall (a failed step that waits
 * for an operator's retry) normally holds timeouts back, but must not keep a prompt open past its
 * step's date. A host that stores prompts closes them itself.
 */
function promptWatch(question: Question): Question["watch"] {
  const { watch } = question;
  const { backlog } = watch;
  const isStored = backlog?.lateness?.openingOf !== undefined;
  if (backlog === undefined || isStored || ownDate(question) === undefined) return watch;
  return { ...watch, backlog: { ...backlog, isUnread: () => false, isStalled: () => false } };
}

/**
 * Describes the prompt's step and the messages that follow it, with the epoch at which the prompt
 * opened, for a server that extends waits when it is late.
 */
function messagesAfter({ env, key, idempotencyKey, step, state }: Question): Awaited {
  const { openingOf } = env.backlog?.lateness ?? {};
  const session = env.session.id;
  const labels = [step.label, ...nextMessages({ ...state, outer: [] })];
  const awaited = { session, labels, ...(nextDate(state) && { isDated: true as const }) };
  if (openingOf === undefined)
    return { ...awaited, since: env.keepDeadline(`opened ${key}`, env.time.epoch()) };
  return {
    ...awaited,
    get since() {
      return openingOf(idempotencyKey);
    },
  };
}

/** Computes the `deadline` of a prompt that opens at this moment, in milliseconds. */
export function deadlineOf(question: Question): Prompt["deadline"] {
  const { env, state, epochMs = 1000 } = question;
  const later = laterDeadlines(env, state, nextMessages(state));
  const epoch = Math.min(peersDeadline(question), ...later, env.session.expires ?? Infinity);
  return epoch === Infinity ? undefined : Math.floor(epoch * epochMs);
}

/**
 * Returns the epoch after which no answer counts, even in an outage or a stall: the step's date, or
 * the date at which its block loses.
 */
export function promptClosesAt(question: Question): number | undefined {
  const { env, step } = question;
  const loss = env.timeline.stalls.losesAt(blockAt(env, step.label)?.ids ?? []);
  const date = Math.min(ownDate(question) ?? Infinity, loss);
  return date === Infinity ? undefined : date;
}

/**
 * Returns the date that limits the prompt, if any. A `local` step before an optional message has no
 * deadline, and outlasts that message's date.
 */
function ownDate({ state, watch }: Question): number | undefined {
  const date = nextDate(state);
  return date === undefined || watch.deadline === Infinity ? undefined : date();
}

/**
 * Returns a getter for an open prompt's deadline, which only a stall changes. It is computed lazily
 * on a host that stores prompts.
 */
function deadlineGetter(question: Question): () => Prompt["deadline"] {
  const { backlog } = question.env;
  const stalled = (): number => stalledTime(backlog?.stallPeriods?.() ?? []);
  const current = () => ({ stalled: stalled(), deadline: deadlineOf(question) });
  const isStored = backlog?.lateness?.openingOf !== undefined;
  let known = isStored ? undefined : current();
  return () => {
    if (known?.stalled !== stalled()) known = current();
    return known.deadline;
  };
}

function wrapEnd(over: unknown): { readonly over: unknown } | undefined {
  return over === undefined ? undefined : { over };
}

/**
 * A prompt that is being shown. It validates the answers that the application gives, and keeps the
 * first valid one.
 */
class OpenPrompt {
  /** The first valid answer. */
  valid: ValidAnswer | undefined;
  readonly #question: Question;
  readonly #closing = new AbortController();
  readonly #closed = new Promise<undefined>((resolve) =>
    this.#closing.signal.addEventListener("abort", () => resolve(undefined)),
  );
  #storedAnswer: ValidAnswer | undefined;
  #wake: (() => void) | undefined;
  /**
   * Serialises the checks of answers, so that they run in the order in which the answers were
   * given.
   */
  #queue: Promise<unknown> = Promise.resolve();

  constructor(question: Question) {
    this.#question = question;
  }

  prompt(progress: Progress): Prompt {
    const { env, step, context } = this.#question;
    const { path: [role = env.script.role, ...calls] = [], params } = step.action;
    const { signal } = this.#closing;
    const given = context(() => signal);
    const deadline = deadlineGetter(this.#question);
    const prompt = {
      step: [...calls, step.label].join("."),
      role,
      context: Object.freeze(params === undefined ? given : Object.assign(given, { params })),
      get deadline() {
        return deadline();
      },
      signal,
      answer: (value: unknown) => progress.answering(() => this.#answer(value)),
    };
    if (step.purpose === "branch")
      Object.defineProperty(prompt, "branches", {
        enumerable: true,
        get: () => branchesAt(this.#question),
      });
    questions.set(Object.freeze(prompt), this.#question);
    return prompt;
  }

  listen(wake: () => void): () => void {
    this.#wake = wake;
    return () => (this.#wake = undefined);
  }

  /**
   * Closes the prompt, and fires its signal.
   * @param kept the answer that was stored, if any
   */
  close(kept?: ValidAnswer): void {
    this.#storedAnswer ??= kept;
    fire(this.#closing);
  }

  /**
   * Implements `prompt.answer`. Resolves once this answer is stored, and rejects if it is invalid
   * or the prompt closes without it.
   */
  async #answer(given: unknown): Promise<void> {
    // Copy the answer, because a form may mutate it while an asynchronous schema runs.
    const value = mutableCopy(given);
    let valid: ValidAnswer | undefined;
    const check = async (): Promise<void> => {
      if (this.valid !== undefined || this.#closing.signal.aborted) return;
      this.valid = valid = await drive(checkAnswer(this.#question, value));
      this.#wake?.();
    };
    const checking = this.#queue.then(check);
    this.#queue = checking.catch(() => undefined);
    await Promise.race([checking, this.#closed]);
    await this.#closed;
    if (valid !== undefined && valid === this.#storedAnswer)
      return this.#question.env.hosting.sent?.();
    const { env, step } = this.#question;
    throw new ProtocolError({
      code: "InvalidState",
      what:
        this.#storedAnswer === undefined
          ? "the prompt has closed: its step or its session is over, or the device was closed"
          : "the prompt has already been answered",
      todo: "Remove a prompt from view when its signal fires",
      where: placeOf(env, step.label),
    });
  }
}
