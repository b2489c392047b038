/** The users' side of a story, the same on every host: actions, checks, prompts and callbacks that write the history. */
import { setTimeout as delay } from "node:timers/promises";
import { ProtocolError, accepted, ask, rejected } from "../../../index.ts";
import type { Prompt } from "../../../index.ts";
import { doubtOf } from "../../../runtime/index.ts";
import type { Notice, Orphan } from "../../../runtime/index.ts";
import type { Call as LoggedCall } from "./call-log.ts";
import type { Step } from "./contract.ts";
import { isRival, lostSteps, pathOf, withRivals } from "./contract.ts";
import { History, answerOf } from "./history.ts";
import type { Fact } from "./history.ts";
import { RETRY_DELAY, clientsOf, hasEffect, isDirected } from "./story.ts";
import type { Defect, Incident, Story } from "./story.ts";

interface Context {
  readonly self: string;
  readonly idempotencyKey: string;
  readonly signal: AbortSignal;
}

export interface Run {
  readonly result: Promise<unknown>;
  prompts(): AsyncIterable<Prompt>;
  events(): AsyncIterable<Notice>;
  cancel(): void;
}

/** A running action or an open prompt, which waits for the director. */
export interface Call {
  readonly device: string;
  readonly step: Step;
  readonly finish: () => void;
}

const DOWN = new Error("the customer table is down");

/** The stray action makes them invalid for a role that only receives, too. */
export function lackingActions(roles: readonly string[]): object {
  return Object.fromEntries(roles.map((role) => [role, { Renamed: () => ({}) }]));
}

/** The side effects that an error is about. */
export function reportsIn(error: unknown): readonly Orphan[] {
  const { orphan } = error as { orphan?: Orphan };
  return orphan === undefined ? (doubtOf(error)?.steps ?? []) : [orphan];
}

function withoutStamp(value: unknown): unknown {
  if (typeof value !== "object" || value === null || !("stamp" in value)) return value;
  const { stamp: _stamp, ...rest } = value;
  return rest;
}

export class Application {
  readonly story: Story;
  readonly history = new History();
  readonly calls = new Set<Call>();
  /** The answers to prompts that have had no reply yet. */
  readonly submitted = new Set<Omit<Call, "finish">>();
  /** Waits on the real clock. */
  readonly fetches = new Set<Promise<unknown>>();
  endedFetches = 0;
  /** Lets the director kill a device inside an action. */
  onAction = (_device: string, _step: Step): void => undefined;

  constructor(story: Story) {
    this.story = story;
  }

  isLosingRival(step: Step): boolean {
    const { contract } = this.story;
    return isRival(contract, step) && !pathOf(contract).includes(step);
  }

  /** The option `actions` for these roles. */
  actions(roles: readonly string[], processOf: (self: string) => Process): object {
    const { history } = this;
    const { contract, asked, undone, flaky } = this.story;
    const own = (step: Step): object => {
      const act = (context: Context) => processOf(context.self).act(step, context);
      const undo = (value: { from: string }, { idempotencyKey }: Orphan) => {
        // A late answer is undone under the key that it was sent with, which names its step and its user.
        const [prompt] = idempotencyKey.startsWith(`${step.label} of `)
          ? history.all("started", value.from, step)
          : [];
        const key = prompt?.key ?? idempotencyKey;
        processOf(history.deviceOf(key)).record({ kind: "undone", step, key, value });
      };
      const run = asked.includes(step) ? ask : act;
      const retry =
        flaky?.step === step
          ? { attempts: flaky.failures + 1, delay: `${RETRY_DELAY}s` }
          : undefined;
      if (undone.includes(step)) return { run, undo, retry };
      return retry === undefined ? run : { run, retry };
    };
    const check = (step: Step, role: string): object => ({
      accept: ({ from }: { from: string }, { self }: Context) =>
        processOf(self).accept(step, role, from),
    });
    const entries = (role: string) =>
      withRivals(contract)
        .filter((step) => step.by === role || (step.to.includes(role) && !this.isLosingRival(step)))
        .map((step) => [step.label, step.by === role ? own(step) : check(step, role)]);
    return Object.fromEntries(roles.map((role) => [role, Object.fromEntries(entries(role))]));
  }
}

/** The application on one device, from its start until it stops. */
export class Process {
  readonly #app: Application;
  readonly #device: string;
  #isAlive = true;
  #resumes = 0;

  constructor(app: Application, device: string) {
    this.#app = app;
    this.#device = device;
  }

  /** Its actions never answer, and nothing that it is told counts. */
  kill(): void {
    const { calls } = this.#app;
    this.#isAlive = false;
    for (const call of calls) if (call.device === this.#device) calls.delete(call);
  }

  get isDead(): boolean {
    return !this.#isAlive;
  }

  record({ value, ...fact }: Omit<Fact, "device">): void {
    const { history } = this.#app;
    if (!this.#isAlive) return;
    if (fact.kind === "saved" || fact.kind === "completed")
      history.calls.readAll(`the result of ${this.#device}`, value);
    history.add({ ...fact, value: withoutStamp(value), device: this.#device });
  }

  /** As a handler or an `actions` function gives them. */
  actions(
    roles: readonly string[],
    defect?: Defect,
    processOf = (_self: string): Process => this,
  ): object {
    const { story, history } = this.#app;
    const isBlip =
      story.failsToResume === true && history.has("resumed", this.#device) && this.#resumes++ === 0;
    if (defect === "throws" || isBlip) throw DOWN;
    return defect === "lacks an action"
      ? lackingActions(roles)
      : this.#app.actions(roles, processOf);
  }

  readonly save = (value: unknown): void => this.record({ kind: "saved", value });

  readonly onOrphan = (orphan: Orphan): void => {
    if (orphan.once && !orphan.resumes) this.#report("orphaned", orphan);
  };

  /** @returns whether the error is about side effects */
  readonly onError = (error: unknown): boolean => {
    if (!(error instanceof ProtocolError)) return false;
    const steps = reportsIn(error);
    const kind = error.reason === "CompletedElsewhere" ? "kept elsewhere" : "in doubt";
    for (const step of steps) this.#report(kind, step);
    return steps.length > 0 || kind === "kept elsewhere";
  };

  readonly onFailure = (error: unknown): void => {
    const value = error instanceof ProtocolError ? (error.reason ?? error.code) : error;
    this.record({ kind: "failed", value });
  };

  async follow(run: Run): Promise<void> {
    this.record({ kind: "joined" });
    void run.result.then((value) => this.record({ kind: "completed", value }), this.onFailure);
    void this.#observe(run);
    for await (const prompt of run.prompts()) this.show(prompt);
  }

  async #observe(run: Run): Promise<void> {
    for await (const { kind, role } of run.events())
      if (kind === "returned") this.record({ kind: "role completed", value: role });
  }

  act(step: Step, context: Context): unknown {
    const { story, history } = this.#app;
    const answer = this.#answerTo(step);
    const call = this.#callOf(step, step.by);
    const isOnServer = !clientsOf(story).includes(this.#device);
    history.calls.begin({ ...call, step: call.name, context, isOnServer });
    if (!hasEffect(story, step) && history.has("answered", this.#device, step))
      return this.#hasSentSince(step, step.by)
        ? this.#replay(answer, { from: "a replay" })
        : answer;
    this.record({ kind: "started", step, key: context.idempotencyKey });
    this.#app.onAction(this.#device, step);
    if (!this.#isAlive) return new Promise(() => undefined);
    const finish = (): object => {
      const failures = story.flaky?.step === step ? story.flaky.failures : 0;
      if (history.all("stumbled", this.#device, step).length < failures) {
        this.record({ kind: "stumbled", step });
        throw new Error("busy");
      }
      const upset = story.contract.race?.upset;
      const throws =
        this.#isFault("throws", step) || (upset?.at === step && upset.action === "throws");
      this.record({ kind: throws ? "threw" : "answered", step });
      if (throws) throw new Error("out of stock");
      history.calls.answer(call);
      return answer;
    };
    if (isRival(story.contract, step) && step.once) return finish();
    this.#watch(step, context.signal);
    if (this.#app.isLosingRival(step)) return new Promise(() => undefined);
    const turn = () => new Promise<void>((resolve) => this.#await(step, resolve)).then(finish);
    const fetched = story.fetching.includes(step) ? this.#fetch(step, context.signal) : undefined;
    if (isDirected(story, step)) return fetched?.then(turn) ?? turn();
    return fetched?.then(finish) ?? finish();
  }

  accept(step: Step, role: string, author: string): unknown {
    const { story, history } = this.#app;
    if (this.#isFault("rejects", step)) {
      this.record({ kind: "rejected", step });
      return rejected("Refused", "not as agreed");
    }
    const receiver = `${role} on ${this.#device}`;
    const name = `accept of ${step.label} from ${author} by ${receiver}`;
    history.calls.accept({ ...this.#callOf(step, role), name, mayRerun: story.contract.reruns });
    if (history.all("delivered", author, step).some(({ value }) => value === receiver))
      return this.#hasSentSince(step, role)
        ? this.#replay(accepted, rejected("Refused", "no longer wanted"))
        : accepted;
    if (this.#isAlive) history.add({ kind: "delivered", device: author, step, value: receiver });
    return accepted;
  }

  #callOf(step: Step, role: string): LoggedCall {
    const { story } = this.#app;
    return {
      name: `${step.label} of ${this.#device}`,
      process: this,
      thread: isRival(story.contract, step) ? `${role} in the rival` : role,
      mayRerun: story.contract.reruns && !hasEffect(story, step),
    };
  }

  #answerTo(step: Step): object {
    const stamp = this.#app.history.calls.stamp(this.#callOf(step, step.by).name);
    return { ...answerOf(this.#device, step), stamp };
  }

  /** Until something that depends on an answer is sent, a crash may lose it, and the next call is no replay. */
  #hasSentSince(since: Step, role: string): boolean {
    const { contract } = this.#app.story;
    const follows = (step: Step): boolean =>
      step.label >= since.label &&
      !(isRival(contract, step) && lostSteps(contract).includes(since));
    const sent = this.#app.history.all("delivered", this.#device);
    return sent.some(({ step }) => step?.by === role && follows(step));
  }

  #replay(same: unknown, other: unknown): unknown {
    const { onReplay } = this.#app.story;
    if (onReplay === "throws") throw new Error("sold out");
    if (onReplay === "hangs") return new Promise(() => undefined);
    return onReplay === "differs" ? other : same;
  }

  async #fetch(step: Step, signal: AbortSignal): Promise<void> {
    const { fetches } = this.#app;
    const fetching = delay(1, undefined, { signal });
    fetches.add(fetching);
    try {
      await fetching;
    } catch (error) {
      this.record({ kind: "threw", step });
      throw error;
    } finally {
      fetches.delete(fetching);
      this.#app.endedFetches += 1;
    }
  }

  show(prompt: Prompt): void {
    const step = this.#step(prompt.step);
    this.record({ kind: "started", step, key: (prompt.context as Context).idempotencyKey });
    this.#watch(step, prompt.signal);
    if (this.#app.isLosingRival(step)) return;
    const answer = (): void => {
      const [{ submitted }, form] = [this.#app, { device: this.#device, step }];
      submitted.add(form);
      void prompt.answer(this.#answerTo(step)).then(
        () => submitted.delete(form) && this.record({ kind: "answered", step }),
        () => submitted.delete(form),
      );
    };
    if (!isDirected(this.#app.story, step)) return answer();
    const call = this.#await(step, answer);
    prompt.signal.addEventListener("abort", () => this.#app.calls.delete(call));
  }

  /** Records the signal of the step at which a block loses. */
  #watch(step: Step, signal: AbortSignal): void {
    const { race } = this.#app.story.contract;
    if (step !== (race?.upset?.at ?? race?.rival[1])) return;
    const record = (): void => this.record({ kind: "interrupted", step });
    if (signal.aborted) record();
    signal.addEventListener("abort", record);
  }

  #await(step: Step, finish: () => void): Call {
    const call = { device: this.#device, step, finish };
    if (this.#isAlive) this.#app.calls.add(call);
    return call;
  }

  #isFault(kind: Incident["kind"], step: Step): boolean {
    const { fault } = this.#app.story;
    return fault?.kind === kind && fault.at === step && fault.device === this.#device;
  }

  #report(kind: Fact["kind"], orphan: Orphan): void {
    const value = orphan.status === "answered" ? orphan.answer : orphan.status;
    this.record({ kind, step: this.#step(orphan.step), key: orphan.idempotencyKey, value });
  }

  #step(label: string): Step {
    const step = withRivals(this.#app.story.contract).find((each) => each.label === label);
    if (step === undefined) throw new Error(`the contract has no step ${label}`);
    return step;
  }
}
