/** Makes moves on a stage, and records their rounds. */
import { reasonOf } from "./application.ts";
import type { Application, OpenPrompt } from "./application.ts";
import { SECONDS } from "./contract.ts";
import { isSilent, outcomeOf } from "./round.ts";
import type { Move, Round } from "./round.ts";
import type { Stage } from "./stages/stage.ts";

/** The seconds of a round after its move. They outlast a lease. */
const BEAT = 40;
/** A job ends so soon after its signal, while its role still waits to undo the steps in order. */
const SHORT_BEAT = 12;
/** The further seconds that a disturbed session may take, for a lease to lapse, a client to reconnect and a slow replay. */
const GRACE = 60;
/** The seconds by which all restarts and replays together may shift a timer or a deadline. */
export const TOLERANCE = 180;

export class Play<On extends Stage = Stage> {
  readonly app: Application;
  readonly stage: On;
  readonly rounds: Round[] = [];
  /** The seconds of all outages and stalls so far. */
  downtime = 0;
  readonly #asked = new Set<string>();
  #notes: string[] = [];
  #activity = 0;

  constructor(app: Application, stage: On) {
    this.app = app;
    this.stage = stage;
  }

  get prompts(): readonly OpenPrompt[] {
    return this.rounds.at(-1)?.prompts ?? [];
  }

  note(disturbance: string): void {
    this.#notes.push(disturbance);
  }

  /** Does not wait for the move's consequences. */
  async make(move: Move): Promise<void> {
    const { app, stage } = this;
    if ("answer" in move) this.#reply(stage.post?.(move.answer));
    else if (move.kind === "begin") await stage.begin();
    else if (move.kind === "finish") app.finish(move.task.name);
    else if (move.kind === "answer") {
      const prompt = await this.#find(move.task.name);
      this.#reply(prompt?.answer(app.answerTo(prompt)));
    } else if (move.kind === "cancel") this.#reply(stage.cancel(move.who));
    else if (move.kind === "leave") this.#reply(stage.leave(move.who));
    else if ("who" in move) {
      if (move.kind !== "reopen") await stage.stop(move.who);
      if (move.kind !== "close") await stage.resume(move.who);
    }
  }

  /**
   * Lets the session come to rest after a move.
   *
   * @param expected the same round of the resident play
   */
  async rest(move: Move, expected?: Round): Promise<Round> {
    const { app, stage } = this;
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
      expected !== undefined &&
      (outcomeOf(round) !== outcomeOf(expected) || app.uncollected.has(job));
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

  #wait(expected: Round | undefined): Promise<void> {
    const { app, stage } = this;
    const hasHappened = (): boolean => app.activity > this.#activity;
    if (expected === undefined)
      return stage.pass(8 * SECONDS.within, () => hasHappened() || app.unwanted.length > 0);
    const seconds = expected.at - expected.start;
    if (!isSilent(expected)) return stage.pass(seconds + TOLERANCE, hasHappened);
    // At most a job's signal has fired, which a job that was cut off does not see.
    const end = (this.rounds.at(-1)?.end ?? 0) + seconds + GRACE;
    return stage.pass(Math.max(0, end - stage.now()), hasHappened);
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
      facts: app.facts,
      prompts,
      jobs,
      notes: this.#notes,
    };
  }
}
