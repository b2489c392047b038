/** The actions and callbacks of a story, and the outside services that they call. It outlasts every process. */
import { ProtocolError, accepted, ask } from "../../../index.ts";
import type { Prompt } from "../../../index.ts";
import type { Orphan, TimeSource } from "../../../runtime/index.ts";
import { CallLog } from "../hosts/call-log.ts";
import type { Call as LoggedCall } from "../hosts/call-log.ts";
import { FAMILY } from "../hosts/contract.ts";
import { SERVER } from "../hosts/story.ts";
import { clientOf } from "./story.ts";
import type { Action, Story } from "./story.ts";

interface Context {
  readonly self: string;
  readonly idempotencyKey: string;
  readonly turn?: number;
  readonly device?: Record<string, string>;
  readonly signal?: AbortSignal;
}

/** One life of a server process, a page or a simulated device. */
export interface Life {
  readonly isDead: boolean;
  /** The round in which it was killed in the middle of its work. */
  readonly crashedIn?: number | undefined;
  /** Called at the start of each action, inside which the process may stop. */
  readonly onAction?: () => void;
}

/** An open prompt or a running job. */
export interface Task {
  /** The same in every play. */
  readonly name: string;
  readonly key: string;
  readonly action: Action;
  readonly turn: number;
}

export interface OpenPrompt extends Task {
  /** Absent unless `service.answer` takes the answer. */
  readonly user?: string;
  readonly context: string;
  /** In seconds. */
  readonly deadline: number;
  readonly branches: readonly string[] | undefined;
  /** Only `service.answer` takes the step of a branch. */
  readonly answer: (value: unknown, step?: string) => Promise<void>;
}

interface Job extends Task {
  readonly callers: { readonly life: Life; readonly resume: () => void }[];
  signal: AbortSignal | undefined;
}

export interface Fact {
  readonly kind: "calls" | "retries" | "asks" | "undoes" | "orphans" | "saves" | "ends" | "replies";
  readonly text: string;
  readonly action?: Action;
  /** The idempotency key of the call that the fact is about. */
  readonly key?: string;
  /** The step that an outcome's error names, without the calls around it. */
  readonly step?: string | undefined;
}

export interface TimedFact extends Fact {
  /** In seconds. */
  readonly at: number;
}

export interface Stall {
  readonly cause: string;
  readonly step: string | undefined;
}

interface Call {
  readonly life: Life;
  readonly round: number;
}

const SOLD_OUT = "out of stock";

export class Application {
  readonly story: Story;
  readonly calls = new CallLog(() => this.now());
  readonly jobs = new Map<string, Job>();
  /** The names of the finished jobs whose answer no process has got yet. */
  readonly uncollected = new Set<string>();
  /** The clients and the server that have an outcome. */
  readonly ended = new Set<string>();
  /** The clients that have given up on the server, and can resume from their folders. */
  readonly disconnected = new Set<string>();
  /** The facts of the current round. */
  facts: TimedFact[] = [];
  /** The stage's clock. */
  now = (): number => 0;
  round = 0;
  /** It grows with each new prompt, and each fact but an orphan. */
  activity = 0;
  /** How the session would have failed by itself, if the operator has cancelled its stall. */
  #givenUp: { readonly reason: string; readonly step: string | undefined } | undefined;
  readonly #firstCalls = new Map<string, { action: Action; round: number; at: number }>();
  readonly #latestCalls = new Map<string, Call>();
  /** The process that got each job's answer, by idempotency key. */
  readonly #answered = new Map<string, Call>();
  readonly #notified = new Set<string>();

  constructor(story: Story) {
    this.story = story;
  }

  /** The running jobs whose signal has fired. */
  get unwanted(): readonly Task[] {
    return [...this.jobs.values()].filter(({ signal }) => signal?.aborted === true);
  }

  /** Whether a process that still lives has fired the signal of a running job. */
  get hasSignalledJob(): boolean {
    return [...this.jobs.values()].some(
      ({ signal, callers }) => signal?.aborted === true && callers.at(-1)?.life.isDead === false,
    );
  }

  record(fact: Fact): void {
    this.facts.push({ ...fact, at: this.now() });
    if (fact.kind !== "orphans") this.activity += 1;
  }

  /** The option `actions` for these roles. */
  actions(roles: readonly string[], time: TimeSource, lifeOf: (self?: string) => Life): object {
    const all: Record<string, Record<string, object>> = Object.fromEntries(
      roles.map((role) => [role, {}]),
    );
    const give = (role: string, { label, place }: Action, entry: object): void => {
      const own = all[role];
      if (own === undefined) return;
      if (place.call === undefined) own[label] = entry;
      else own[place.call] = { ...own[place.call], [label.slice(place.call.length + 1)]: entry };
    };
    for (const action of this.story.actions) {
      const { by, to = [], label, kind, hasUndo, pause } = action;
      for (const role of this.story.hasDefaults === true ? to : [])
        give(role, action, {
          accept: (payload: object, { self }: Context) =>
            this.#accept(action, role, payload, lifeOf(self)),
        });
      const act = (context: Context): unknown =>
        this.#act(action, context, time, lifeOf(context.self));
      const undo = (value: unknown, { idempotencyKey }: Orphan): void =>
        this.#effect(lifeOf(), idempotencyKey, {
          kind: "undoes",
          text: `${label}=${textOf(value)}`,
          action,
        });
      const entry = {
        run: kind === "prompt" ? ask : act,
        ...(hasUndo && { undo }),
        ...(pause !== undefined && {
          retry: { attempts: 3, delay: `${pause}s`, maxDelay: `${pause}s` },
        }),
      };
      give(by, action, entry);
    }
    return all;
  }

  save(life: Life, result: unknown): void {
    if (!life.isDead) this.calls.readAll("the result", result);
    this.#effect(life, "", { kind: "saves", text: textOf(result) });
  }

  /**
   * Records once each effect that has happened: a `once` action that does not throw, or an unused answer. A host also
   * reports an action that throws if a dead process had begun it, since it cannot know that call's end.
   */
  orphan(life: Life, { step, once, resumes, idempotencyKey }: Orphan): void {
    const { action } = this.#firstCalls.get(idempotencyKey) ?? {};
    const isEffect = action === undefined || (once && action.throws !== true);
    if (isEffect && !resumes && !this.#latestCalls.has(`orphans ${idempotencyKey}`))
      this.#effect(life, idempotencyKey, { kind: "orphans", text: step });
  }

  /** Notes that the operator cancels a session that has stalled at this step. A cancellation's own error names none. */
  giveUp({ cause, step }: Stall): void {
    this.#givenUp ??= { reason: cause.includes(SOLD_OUT) ? "ActionFailed" : "Timeout", step };
  }

  follow(who: string, life: Life, result: Promise<unknown>): void {
    const end = (given: string, step?: string): void => {
      if (life.isDead || this.ended.has(who)) return;
      const givenUp = given === "Cancelled" ? this.#givenUp : undefined;
      const outcome = givenUp?.reason ?? given;
      (outcome === "Disconnected" && who !== SERVER ? this.disconnected : this.ended).add(who);
      this.record({ kind: "ends", text: `${who} ${outcome}`, step: givenUp?.step ?? step });
    };
    result.then(
      (value) => end(`with ${textOf(value)}`),
      (error: unknown) => end(reasonOf(error), stepOf(error)),
    );
  }

  notify({ context }: Pick<Prompt, "context">): void {
    const { idempotencyKey } = context as Context;
    if (!this.#notified.has(idempotencyKey)) this.activity += 1;
    this.#notified.add(idempotencyKey);
  }

  opened(
    prompt: Pick<Prompt, "step" | "context" | "deadline" | "branches" | "answer">,
  ): OpenPrompt {
    const action = this.story.actions.find(({ label }) => label === prompt.step);
    if (action === undefined) throw new Error(`the story has no step ${prompt.step}`);
    const context = prompt.context as Context;
    this.#notified.add(context.idempotencyKey);
    return {
      ...taskOf(action, context),
      context: knownIn(this.story, action, context),
      deadline: (prompt.deadline ?? Infinity) / 1000,
      branches: prompt.branches,
      answer: prompt.answer,
    };
  }

  finish(name: string): void {
    const job = [...this.jobs.values()].find((each) => each.name === name);
    if (job === undefined) throw new Error(`${name} is not running`);
    this.jobs.delete(job.key);
    this.uncollected.add(name);
    for (const { life, resume } of job.callers) if (!life.isDead) resume();
  }

  /** A loop runs twice. Other choices depend on the seed. */
  answerTo(task: Task): unknown {
    const { action, turn, name } = task;
    const { branches, place } = action;
    if (branches === undefined) return { from: name, stamp: this.calls.stamp(callNameOf(task)) };
    return branches[place.isInLoop === true ? turn : Number(this.story.seed % 3 === 0)];
  }

  /** The first message of the branch that the choice takes, if a person gives it. */
  messageAfter(choice: Task): Task | undefined {
    const { call } = choice.action.place;
    const label = (call === undefined ? "" : `${call}.`) + String(this.answerTo(choice));
    const action = this.story.actions.find((each) => each.label === label);
    if (action?.kind !== "prompt") return undefined;
    return taskOf(action, { self: "", turn: choice.turn, idempotencyKey: choice.key });
  }

  /** Records each call, except the repeat of a call that a crash may have kept from being stored. */
  #effect(life: Life, key: string, fact: Fact): void {
    if (life.isDead) return;
    const id = `${fact.kind} ${key}`;
    const previous = this.#latestCalls.get(id);
    this.#latestCalls.set(id, { life, round: this.round });
    if (previous === undefined || isStored(previous)) this.record({ ...fact, key });
  }

  #callOf(task: Task, process: Life): LoggedCall {
    const { action } = task;
    return {
      name: callNameOf(task),
      process,
      thread: threadOf(action.by === FAMILY ? task.name : action.by, action),
      mayRerun: this.story.contract.reruns && !isOnce(action) && action.branches === undefined,
    };
  }

  #accept(action: Action, role: string, payload: object, process: Life): unknown {
    this.calls.accept({
      name: `accept of ${JSON.stringify(payload)} by ${role}`,
      process,
      thread: threadOf(role, action),
      mayRerun: this.story.contract.reruns,
    });
    return accepted;
  }

  #act(action: Action, context: Context, time: TimeSource, life: Life): unknown {
    const task = taskOf(action, context);
    const call = this.#callOf(task, life);
    const isOnServer = clientOf(this.story, action.by) === undefined;
    this.calls.begin({ ...call, step: action.label, context, isOnServer });
    life.onAction?.();
    if (life.isDead) return new Promise(() => undefined);
    const first = this.#firstCalls.get(task.key);
    if (first === undefined)
      this.#firstCalls.set(task.key, { action, round: this.round, at: time.epoch() });
    const text = `${task.name}(${knownIn(this.story, action, context)})`;
    if (action.kind === "job") return this.#runJob(task, context, life, first === undefined);
    // A crash may have lost the first attempt's failure.
    const latest = this.#latestCalls.get(`calls ${task.key}`);
    const mayRepeat = first?.round === this.round || (latest !== undefined && !isStored(latest));
    const isFirstAttempt =
      first === undefined || (mayRepeat && time.epoch() < first.at + (action.pause ?? 0));
    const kind = action.pause === undefined || isFirstAttempt ? "calls" : "retries";
    if (isOnce(action) || !this.#latestCalls.has(`${kind} ${task.key}`))
      this.#effect(life, task.key, { kind, text, action });
    if (action.pause !== undefined && isFirstAttempt) throw new Error("busy");
    const answer = (): unknown => {
      if (action.kind !== "instant")
        Object.assign(context.device ?? {}, { [action.by]: task.name });
      this.calls.answer(call);
      return this.answerTo(task);
    };
    if (action.kind !== "slow state") return answer();
    const end = time.epoch() + slowSeconds(this.story, action);
    return new Promise<void>((resolve) => time.at(end, resolve)).then(answer);
  }

  /** The outside service deduplicates by key, so the successor of a dead caller waits for the same job. */
  async #runJob(task: Task, context: Context, life: Life, isNew: boolean): Promise<unknown> {
    const { action, key, name } = task;
    if (isNew) this.jobs.set(key, { ...task, callers: [], signal: undefined });
    const job = this.jobs.get(key);
    const answered = this.#answered.get(key);
    const isReplay = answered !== undefined && isStored(answered);
    const isDuplicate = isReplay || job?.callers.some((caller) => !caller.life.isDead) === true;
    if (isNew || (isOnce(action) && isDuplicate))
      this.record({
        kind: "calls",
        text: `${name}(${knownIn(this.story, action, context)})`,
        action,
        key,
      });
    if (job !== undefined) {
      job.signal = context.signal;
      await new Promise<void>((resume) => job.callers.push({ life, resume }));
    }
    this.uncollected.delete(name);
    if (!isReplay) this.#answered.set(key, { life, round: this.round });
    // The answer of a `local` step need not be stored until a message depends on it.
    const behaviour = isReplay && action.isLocal !== true ? this.story.onReplay : "repeats";
    if (action.throws === true || behaviour === "throws") throw new Error(SOLD_OUT);
    if (behaviour === "hangs") return new Promise(() => undefined);
    this.calls.answer(this.#callOf(task, life));
    return behaviour === "differs" ? { from: "a replay" } : this.answerTo(task);
  }
}

export function reasonOf(error: unknown): string {
  return error instanceof ProtocolError ? (error.reason ?? error.code) : String(error);
}

export function stepOf(error: unknown): string | undefined {
  return error instanceof ProtocolError ? error.where.step : undefined;
}

/** A replay repeats a slow action for each iteration. All of them fit into the ten seconds that a failing client waits. */
function slowSeconds({ clients }: Story, { place }: Action): number {
  return place.isInLoop === true && Object.keys(clients).length > 0 ? 3 : 7;
}

function isStored({ life, round }: Call): boolean {
  return life.crashedIn !== round;
}

function isOnce({ once, hasUndo }: Action): boolean {
  return once || hasUndo;
}

/** A callee does not count its caller's iterations, so only the key tells their calls apart. */
function callNameOf({ name, key, action: { place } }: Task): string {
  return place.call !== undefined && place.isInLoop === true ? `${name} ${key}` : name;
}

/** Two blocks of one race can both be `main`, so each step in a race is a thread of its own. */
function threadOf(party: string, { label, place }: Action): string {
  return place.block === undefined ? party : `${party} at ${label}`;
}

function taskOf(action: Action, { self, turn = 0, idempotencyKey }: Context): Task {
  const member = action.by === FAMILY ? `@${self.slice(-1)}` : "";
  return { name: action.label + member + "'".repeat(turn), key: idempotencyKey, action, turn };
}

/** The values of earlier steps, and the state that the role has left on `device`. */
function knownIn({ actions }: Story, { by }: Action, context: Context): string {
  const values = Object.entries(context)
    .filter(([label, value]) => /^[A-Z]/.test(label) && value !== undefined)
    .map(([, value]) => textOf(value))
    .toSorted();
  // A replay treats an action differently once it has read `device`.
  const hasState = actions.some((each) => each.by === by && each.kind.endsWith("state"));
  const state = hasState ? context.device?.[by] : undefined;
  return (state === undefined ? values : [...values, `device=${state}`]).join(" ");
}

function textOf(value: unknown): string {
  if (Array.isArray(value))
    return value.map(({ payload }: { payload: unknown }) => textOf(payload)).join("+");
  return (value as { from?: string } | undefined)?.from ?? JSON.stringify(value ?? null);
}
