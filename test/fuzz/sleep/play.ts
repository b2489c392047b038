/** Makes moves on a stage, and records their rounds. */
import { reasonOf } from "./application.ts";
import type { Application, OpenPrompt } from "./application.ts";
import { SECONDS } from "./contract.ts";
import { isMembersUndo, isSilent, merged, outcomeOf } from "./round.ts";
import type { Move, Round } from "./round.ts";
import type { Stage } from "./stages/stage.ts";
import { castOf } from "./story.ts";
import type { Action } from "./story.ts";
import { timersOf } from "./timers.ts";

/** The seconds of a round after its move. They outlast a lease. */
const BEAT = 40;
/** A job ends so soon after its signal, while its role still waits to undo the steps in order. */
const SHORT_BEAT = 12;
/** The further seconds that a disturbed session may take, for a lease to lapse, a client to reconnect and a slow replay. */
const GRACE = 60;
/** The seconds by which all restarts and replays together may shift a timer or a deadline. */
export const TOLERANCE = 180;
/** The seconds by which a stage may notice the end of a wait late. */
export const PRECISION = 10;

export class Play<On extends Stage = Stage> {
  readonly app: Application;
  readonly stage: On;
  readonly rounds: Round[] = [];
  /** The resident play's rounds, if this play repeats them. Those that an outage has spanned are merged. */
  readonly script: Round[];
  /** The seconds of all outages and stalls so far. */
  downtime = 0;
  readonly #asked = new Set<string>();
  #notes: string[] = [];
  #activity = 0;
  #wasBroken = false;

  constructor(app: Application, stage: On, resident: readonly Round[] = []) {
    this.script = [...resident];
    this.app = app;
    this.stage = stage;
    app.now = () => stage.now();
  }

  get prompts(): readonly OpenPrompt[] {
    return this.rounds.at(-1)?.prompts ?? [];
  }

  /** The dates of the contract, in seconds. */
  get dates(): readonly number[] {
    return this.app.story.contract.dates ?? [];
  }

  /** The rounds of the script that are still to be played. */
  get ahead(): readonly Round[] {
    return this.script.slice(this.rounds.length);
  }

  /**
   * When a wait of the script ends in this play, at the earliest. A running timer counts from the round in which it began,
   * and a date does not move.
   *
   * @param played the number of rounds before the wait
   */
  dueAt({ start, at }: Round, played: number = this.rounds.length): number {
    const { script, rounds } = this;
    const lag = (index: number, time: "at" | "end"): number =>
      (rounds[index]?.[time] ?? 0) - (script[index]?.[time] ?? 0);
    const timers = timersOf(script)[played - 1] ?? [];
    const lags = [lag(played - 1, "end"), ...timers.map(({ since }) => lag(since, "at"))];
    const spansDate = this.dates.some((date) => start < date && date <= at);
    return at + Math.min(...lags, spansDate ? 0 : Infinity);
  }

  /** The seconds by which the clients may be ahead of the server, since their timers and deadlines also begin in outages. */
  get clientsLead(): number {
    return this.stage.clients.length === 0 ? 0 : this.downtime;
  }

  isOnClient({ by }: Pick<Action, "by">): boolean {
    const users = [castOf(this.app.story)[by] ?? []].flat();
    return users.some((user) => this.stage.clients.includes(user));
  }

  note(disturbance: string): void {
    this.#notes.push(disturbance);
  }

  /** Does not wait for the move's consequences. */
  async make(move: Move): Promise<void> {
    const { app, stage } = this;
    this.#wasBroken = stage.isBroken === true;
    if ("answer" in move) this.#reply(stage.post?.(move.answer));
    else if (move.kind === "begin") await stage.begin();
    else if (move.kind === "finish") app.finish(move.task.name);
    else if (move.kind === "answer") {
      const prompt = await this.#find(move.task.name);
      this.#reply(prompt?.answer(app.answerTo(prompt)));
    } else if (move.kind === "branch answer") {
      const prompt = await this.#find(move.task.name);
      this.#reply(prompt?.answer(app.answerTo(move.message), move.message.action.label));
    } else if (move.kind === "reassign") this.#reply(stage.reassign?.(move.who, move.to));
    else if (move.kind === "cancel") this.#reply(stage.cancel(move.who));
    else if (move.kind === "leave") this.#reply(stage.leave(move.who));
    else if ("who" in move) {
      if (move.kind !== "reopen") await stage.stop(move.who);
      if (move.kind !== "close") await stage.resume(move.who);
    }
  }

  /** Lets the session come to rest after a move. */
  async rest(move: Move): Promise<Round> {
    const { app, stage } = this;
    const [expected] = this.ahead;
    if (move.kind === "wait") await this.#wait(expected);
    const at = stage.now();
    await stage.pass(expected === undefined ? SHORT_BEAT : expected.end - expected.at);
    if (expected === undefined && app.unwanted.length === 0) await stage.pass(BEAT - SHORT_BEAT);
    // The crash may have lost a job's answer, which the next process must get before the next move.
    if (move.kind === "finish" && this.#notes.some((note) => note.startsWith("crashed before")))
      await stage.pass(Math.max(0, at + BEAT - stage.now()));
    let round = await this.#observe(move, at);
    const job = move.kind === "finish" && move.isUnwanted !== true ? move.task.name : "";
    const isBehind = (): boolean =>
      expected !== undefined && (!this.#align(round) || app.uncollected.has(job));
    for (const end = stage.now() + GRACE; isBehind() && stage.now() < end;) {
      await stage.pass(5);
      round = await this.#observe(move, at);
    }
    this.rounds.push(round);
    this.#notes = [];
    this.#activity = app.activity;
    app.facts = [];
    app.round += 1;
    return round;
  }

  /** Whether the round equals the script's, alone or with the waits after it that have fallen due. These are then merged. */
  #align(round: Round): boolean {
    const index = this.rounds.length;
    let expected: Round | undefined;
    for (const [offset, next] of this.ahead.entries()) {
      if (
        expected &&
        (next.move.kind !== "wait" || this.dueAt(next) - this.clientsLead > round.end)
      )
        break;
      expected = expected === undefined ? next : merged(expected, next);
      if (outcomeOf(round) !== outcomeOf(expected)) continue;
      this.script.splice(index, offset + 1, expected);
      return true;
    }
    return false;
  }

  #wait(expected: Round | undefined): Promise<void> {
    const { app, stage } = this;
    const hasHappened = (): boolean => app.activity > this.#activity;
    // A client may have ended without reaching the server, which then waits for its longest deadline.
    const isDeserted = stage.clients.some((client) => app.ended.has(client));
    if (expected === undefined)
      return stage.pass(
        Math.max(0, ...this.dates) + 8 * SECONDS.within + (isDeserted ? 3 * SECONDS.longWithin : 0),
        () => hasHappened() || app.unwanted.length > 0,
      );
    const seconds = expected.at - expected.start;
    // A crash can put a member's undo off until this round, which does not end the wait.
    const undos = (): number => app.facts.filter(isMembersUndo).length;
    if (!isSilent(expected))
      return stage.pass(
        seconds + this.#bonus() + TOLERANCE,
        () => app.activity - undos() > this.#activity,
      );
    // An outage extends an optional job's time, which ends with its signal.
    if (expected.unwanted.some(({ action }) => action.isOptional === true))
      return stage.pass(seconds + TOLERANCE, () => hasHappened() || app.hasSignalledJob);
    // At most a job has lost its race, which a job that was cut off does not see.
    const end = this.dueAt(expected) + GRACE;
    return stage.pass(Math.max(0, end - stage.now()), hasHappened);
  }

  /**
   * The further seconds that a running job has. An outage during the sleep before it does not delay the sleep's end, but
   * extends the deadline of the role that already waits for the job's message.
   */
  #bonus(): number {
    const { rounds, script } = this;
    if (rounds.at(-1)?.jobs.length === 0) return 0;
    const overlapAt = (index: number): number => {
      const { downtime = 0, end = 0 } = rounds[index] ?? {};
      return downtime - (end - (script[index]?.end ?? 0));
    };
    const since = rounds.findLastIndex(({ move }) => "task" in move);
    return Math.max(0, overlapAt(rounds.length - 1) - overlapAt(since));
  }

  /** A page that has just been opened may still be replaying. */
  async #find(name: string): Promise<OpenPrompt | undefined> {
    for (let left = GRACE; left > 0; left -= 1) {
      const prompt = (await this.stage.prompts()).find((each) => each.name === name);
      if (prompt !== undefined) return prompt;
      await this.stage.pass(1);
    }
    return undefined;
  }

  #reply(request: Promise<unknown> | undefined): void {
    void request
      ?.then(() => "ok", reasonOf)
      .then((text) => this.app.record({ kind: "replies", text }));
  }

  async #observe(move: Move, at: number): Promise<Round> {
    const { app, stage } = this;
    const prompts = (await stage.prompts()).toSorted((a, b) => a.name.localeCompare(b.name));
    for (const { key, name, context, action } of prompts) {
      if (!this.#asked.has(key))
        app.record({ kind: "asks", text: `${name}(${context})`, action, key });
      this.#asked.add(key);
    }
    const start = this.rounds.at(-1)?.end ?? 0;
    const jobs = [...app.jobs.values()];
    return {
      move,
      start,
      at,
      end: stage.now(),
      downtime: this.downtime,
      isBroken: this.#wasBroken,
      facts: app.facts,
      prompts,
      jobs,
      unwanted: app.unwanted,
      notes: this.#notes,
    };
  }
}
