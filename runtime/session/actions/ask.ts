/**
 * Turns the call of an action into a prompt, and waits for a person's valid answer. A
 * `PromptRequest` is the runtime's description of one prompt.
 * Times are in epochs, the session's unit of time, unless stated otherwise. A timeout (`within`) is
 * relative, and is extended by a server's outage or a stall (a failed step that waits for an
 * operator's retry). A date (`until`) is absolute, and closes a prompt regardless. A prompt's
 * public `deadline` is an estimate of the first moment at which any of these ends the step.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Prompt } from "../../../dsl/application/prompt.ts";
import { acrossCopies } from "../../../dsl/support/across-copies.ts";
import { nodeOf } from "../../interpreter/frames.ts";
import { drive } from "../../task.ts";
import type { Task } from "../../task.ts";
import { nowOf } from "../../time/time-source.ts";
import { mutableCopy } from "../../value/plain.ts";
import { fire } from "../../wait/fire.ts";
import type { AwaitedMessages } from "../../wait/lateness.ts";
import { stalledTime } from "../../wait/stall-periods.ts";
import { endOf, isDue, waitFor } from "../../wait/watch.ts";
import type { Progress } from "../observe/progress.ts";
import { blockAt, pathAt, placeOf } from "../role/role-env.ts";
import type { PromptRequest } from "./asking.ts";
import { branchesAt, checkAnswer } from "./check-answer.ts";
import type { ValidAnswer } from "./check-answer.ts";
import { laterDeadlines } from "./later-deadlines.ts";
import { nextDate } from "./next-writes.ts";
import { nextMessages, peersDeadline } from "./peers-deadline.ts";
import { rivalDateOf } from "./rival-dates.ts";
import { isLeak } from "../keys/shares.ts";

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

const requests = /* @__PURE__ */ acrossCopies("questions.1", new WeakMap<Prompt, PromptRequest>());

/**
 * Returns the runtime's internal description of a prompt, or `undefined` for an object that is not
 * one of its prompts.
 */
export function promptRequestOf(prompt: Prompt): PromptRequest | undefined {
  return requests.get(prompt);
}

/**
 * Shows a prompt by adding it to `progress`, the run's list of open prompts. Then waits for a valid
 * answer and makes it durable. Returns `undefined` if the step ends without an answer.
 */
function* askPerson(request: PromptRequest): Task<{ readonly value: unknown } | undefined> {
  const { env, progress, keep } = request;
  if (progress === undefined) {
    throw new ProtocolError({
      code: "InvalidInput",
      what: "the step is left to ask, but nobody can read prompts here",
      todo: "Give the step a function",
      where: placeOf(env, request.step.label),
    });
  }
  const watch = promptWatch(request);
  const openPrompt = new OpenPrompt(request);
  const unregisterPrompt = env.backlog?.lateness?.addPrompt(describeForOutages(request));
  const block = blockAt(env, request.step.label);
  const display = promptDisplay(request, openPrompt, progress);
  let onceAnswer: ValidAnswer | undefined;
  try {
    // If the deadline has passed but earlier timers must fire first, wait for those, so that an
    // expired prompt is not shown meanwhile.
    if (nowOf(env.time) >= endOf(watch) && !isDue(watch))
      yield* env.timeline.awaitEarlierWork("timer", endOf(watch), request.wait);
    const end = yield* waitFor({
      ...watch,
      check: () => openPrompt.valid ?? asStepEnd(watch.check()),
      atDeadline: () => ({ over: watch.atDeadline() }),
      listen: (wake) => openPrompt.listen(wake),
      // The role waits for a person's input, and is not computing.
      isBusy: () => false,
      // The wait is for a person, so it names no device.
      isExternal: true,
      // Show the prompt only when the role really waits, so that a step that is already over shows
      // none.
      onWaiting: (condition) => {
        display.show();
        watch.onWaiting(condition);
      },
    });
    if ("over" in end) {
      const error = end.over instanceof ProtocolError ? end.over : undefined;
      // Unlike a withdrawn prompt, an expired one can still limit how far outages extend the waits
      // for it.
      if (error === undefined || error.code === "Timeout") unregisterPrompt?.("expired");
      if (error !== undefined) throw error;
      return undefined;
    }
    // Let overdue timers fire first. An answer that a server stored in time still wins: the server
    // holds back any timer that expired after it stored the answer.
    env.timeline.findOverdue();
    yield* env.timeline.awaitEarlierWork("step", Infinity, request.wait);
    yield* env.secret.journal.awaitFence();
    if (request.step.once === true) onceAnswer = end;
    yield* keep(end.answer, end.stored);
    openPrompt.close(end);
    return end;
  } finally {
    display.cancel();
    unregisterPrompt?.("withdrawn");
    if (openPrompt.valid === undefined) noteUnanswered(request);
    // If this block loses its race while a `once` answer is being journalled, still report the
    // answer as accepted. The role undoes or reports it, so the caller of `answer` must not.
    openPrompt.close(block?.isLost === true ? onceAnswer : undefined);
  }
}

/**
 * Shows a prompt once, and only with a deadline in the future. If the deadline has passed, the
 * overdue timers fire first, and usually end the session. If they do not, the peers still wait, and
 * the prompt opens late. It stays hidden while the role's own timer is overdue and held back.
 */
function promptDisplay(
  request: PromptRequest,
  openPrompt: OpenPrompt,
  progress: Progress,
): { readonly show: () => void; readonly cancel: () => void } {
  const { env, epochMs = 1000 } = request;
  let isShown = false;
  let cancelTimer: (() => void) | undefined;
  const showIfInTime = (openedAt?: number): boolean => {
    const prompt = openPrompt.prompt(progress, openedAt);
    // A host that stores prompts needs each one, to deliver an answer that it stored in time.
    isShown = storesPrompts(request) || (prompt.deadline ?? Infinity) > nowOf(env.time) * epochMs;
    if (isShown) progress.show(prompt);
    return isShown;
  };
  const showLate = (): void => void showIfInTime(lateOpening(request));
  return {
    show: () => {
      if (isShown) return;
      cancelTimer?.();
      if (!showIfInTime()) cancelTimer = env.time.at(env.time.epoch(), showLate, "deadline");
    },
    cancel: () => cancelTimer?.(),
  };
}

/**
 * Returns the epoch from which a late prompt's deadline counts. It is journalled, so that a restart
 * does not move that deadline unless it has passed too.
 */
function lateOpening(request: PromptRequest): number {
  const { keepDeadline, time } = request.env;
  const [slot, now] = [`opened late ${request.key}`, nowOf(time)];
  const first = keepDeadline(slot, now);
  return peersDeadline(request, first) > now ? first : keepDeadline(slot, now, "replace");
}

function storesPrompts({ env }: PromptRequest): boolean {
  return env.backlog?.lateness?.openingOf !== undefined;
}

function noteUnanswered(request: PromptRequest): void {
  const { env, step, state, idempotencyKey } = request;
  // An interrupt has no time of its own that could run out.
  if ("interrupts" in (nodeOf(state.frames) ?? {})) return;
  env.hosting.shared?.bookkeeper?.onUnanswered({
    path: pathAt(env, step.label),
    idempotencyKey,
    date: Math.min(promptClosesAt(request) ?? Infinity, rivalDateOf(request) ?? Infinity),
  });
}

/**
 * Returns the watch (the end condition and deadline) that closes the prompt. Timeouts normally
 * pause during a lost connection or a stall, but a prompt with a date must close at that date, so
 * its watch does not pause. A host that stores prompts closes them itself, and keeps the normal
 * watch.
 */
function promptWatch(request: PromptRequest): PromptRequest["watch"] {
  const { watch } = request;
  const { backlog } = watch;
  if (backlog === undefined || storesPrompts(request) || closingDate(request) === undefined)
    return watch;
  return { ...watch, backlog: { ...backlog, isUnread: () => false, isStalled: () => false } };
}

/**
 * Describes a prompt to the server's outage tracking, which extends the waits that depend on the
 * prompt. Returns the labels of its step and of the role's next messages, and the epoch at which
 * the prompt opened. Journals that epoch unless the host stores prompts.
 */
function describeForOutages({
  env,
  key,
  idempotencyKey,
  step,
  state,
}: PromptRequest): AwaitedMessages {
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

/**
 * Computes the public `deadline` of a prompt that opens at this moment, in milliseconds: the
 * earliest of the peers' timeouts and the session's expiry. Returns `undefined` if nothing limits
 * the prompt.
 * @param openedAt as for `peersDeadline`. A host that stores prompts knows it
 */
export function deadlineOf(request: PromptRequest, openedAt?: number): Prompt["deadline"] {
  const { env, state, idempotencyKey, epochMs = 1000 } = request;
  const storedAt = env.backlog?.lateness?.openingOf?.(idempotencyKey);
  const opening = storedAt === undefined ? openedAt : Math.min(storedAt, nowOf(env.time));
  const later = laterDeadlines(env, state, nextMessages(state));
  const epoch = Math.min(
    peersDeadline(request, opening),
    ...later,
    env.session.expires ?? Infinity,
  );
  return epoch === Infinity ? undefined : Math.floor(epoch * epochMs);
}

/**
 * Returns the epoch after which no answer counts, even in an outage or a stall: the step's date, or
 * the date at which its block loses a race. Returns `undefined` if there is neither.
 */
export function promptClosesAt(request: PromptRequest): number | undefined {
  const { env, step } = request;
  const loss = env.timeline.stalls.losesAt(blockAt(env, step.label)?.ids ?? []);
  const date = Math.min(closingDate(request) ?? Infinity, loss);
  return date === Infinity ? undefined : date;
}

/**
 * Returns the date of the message that the prompt leads to, if that date closes the prompt. It does
 * not for a `local` step before an optional message, whose prompt has no deadline.
 */
function closingDate({ state, watch }: PromptRequest): number | undefined {
  const date = nextDate(state);
  return date === undefined || watch.deadline === Infinity ? undefined : date();
}

/**
 * Returns a getter for an open prompt's `deadline`. The value is cached, and computed again after a
 * stall has extended the timeouts. On a host that stores prompts, it is first computed when it is
 * read.
 */
function deadlineGetter(request: PromptRequest, openedAt?: number): () => Prompt["deadline"] {
  const { backlog } = request.env;
  const stalled = (): number => stalledTime(backlog?.stallPeriods?.() ?? []);
  const current = () => ({ stalled: stalled(), deadline: deadlineOf(request, openedAt) });
  let known = storesPrompts(request) ? undefined : current();
  return () => {
    if (known?.stalled !== stalled()) known = current();
    return known.deadline;
  };
}

/** Wraps the result of a wait for the step's end, to distinguish it from the person's answer. */
function asStepEnd(over: unknown): { readonly over: unknown } | undefined {
  return over === undefined ? undefined : { over };
}

/**
 * A prompt that is being shown. It validates the answers that the application gives, and keeps the
 * first valid one.
 */
class OpenPrompt {
  /** The first valid answer to this prompt. */
  valid: ValidAnswer | undefined;
  readonly #request: PromptRequest;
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

  constructor(request: PromptRequest) {
    this.#request = request;
  }

  /** Builds the public `Prompt` object that the application sees. */
  prompt(progress: Progress, openedAt?: number): Prompt {
    const { env, step, context } = this.#request;
    const { path: [role = env.script.role, ...calls] = [], params } = step.action;
    const { signal } = this.#closing;
    const given = context(() => signal);
    const deadline = deadlineGetter(this.#request, openedAt);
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
        get: () => branchesAt(this.#request),
      });
    requests.set(Object.freeze(prompt), this.#request);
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
   * Implements `prompt.answer`. Resolves once this answer is stored and, on a client, the resulting
   * events are sent or cannot be. Rejects if the answer is invalid or the prompt closes without it.
   */
  async #answer(given: unknown): Promise<void> {
    // Copy the answer, because a form may mutate it while an asynchronous schema runs.
    const value = mutableCopy(given);
    const { env, step } = this.#request;
    if (isLeak(env, value))
      throw new ProtocolError({
        code: "InvalidInput",
        what: "the answer holds a key share",
        todo: "Answer with a value computed from the share, or read keys in an action",
        where: placeOf(env, step.label),
      });
    let valid: ValidAnswer | undefined;
    const check = async (): Promise<void> => {
      if (this.valid !== undefined || this.#closing.signal.aborted) return;
      this.valid = valid = await drive(checkAnswer(this.#request, value));
      this.#wake?.();
    };
    const checking = this.#queue.then(check);
    this.#queue = checking.catch(() => undefined);
    await Promise.race([checking, this.#closed]);
    await this.#closed;
    if (valid !== undefined && valid === this.#storedAnswer) return env.hosting.sent?.();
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
