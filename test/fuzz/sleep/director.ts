/** Chooses the moves of a play from its story and from what is open. */
import { Chance } from "../../../runtime/simulator/world/chance.ts";
import { FAMILY, pick } from "../hosts/contract.ts";
import { SERVER } from "../hosts/story.ts";
import type { OpenPrompt, Task } from "./application.ts";
import type { Play } from "./play.ts";
import type { Move } from "./round.ts";
import type { KeyedAnswer } from "./stages/stage.ts";
import { castOf, clientOf } from "./story.ts";
import type { Action, Incident } from "./story.ts";

const MAX_ROUNDS = 60;
/** Seconds after which a closed page is reopened. The resident server has no store, and so keeps a seat for only 150. */
const ABSENCE = 100;

type Make = (move: Move) => Promise<void>;

export function direct(play: Play, make: Make = (move) => play.make(move)): Promise<void> {
  return new Director(play).run(make);
}

class Director {
  readonly #play: Play;
  readonly #chance: Chance;
  readonly #incidents: Set<Incident>;
  /** Each with the time at which it was closed, not counting outages. */
  readonly #closedPages = new Map<string, number>();
  /** The labels of the steps that have begun. */
  readonly #begun = new Set<string>();
  /** By idempotency key, how many waits each task has seen. */
  readonly #waits = new Map<string, number>();
  /** By former user, the next one. */
  readonly #deputies = new Map<string, string>();
  /** By label, the iteration after that of the step's latest prompt. */
  readonly #nextTurns = new Map<string, number>();
  #lastKeyed: KeyedAnswer | undefined;

  constructor(play: Play) {
    this.#play = play;
    this.#chance = new Chance(play.app.story.seed, "sleep", "moves");
    this.#incidents = new Set(play.app.story.incidents);
  }

  async run(make: Make): Promise<void> {
    const play = this.#play;
    for (let move: Move = { kind: "begin" }; play.rounds.length < MAX_ROUNDS; move = this.#next()) {
      if ("answer" in move) this.#lastKeyed = move.answer;
      if (move.kind === "close") this.#closedPages.set(move.who, play.stage.now() - play.downtime);
      if (move.kind === "reassign") this.#deputies.set(move.who, move.to);
      if (move.kind === "reopen") this.#closedPages.delete(move.who);
      await make(move);
      const { facts, prompts, jobs } = await play.rest(move);
      for (const { action } of facts) if (action !== undefined) this.#begun.add(action.label);
      for (const { action, turn } of prompts) this.#nextTurns.set(action.label, turn + 1);
      const isStuck = move.kind === "wait" && [facts, prompts, jobs].flat().length === 0;
      if (move.kind === "end" || isStuck) return;
    }
  }

  #next(): Move {
    const { app, stage, prompts } = this.#play;
    for (const who of app.disconnected)
      if (app.disconnected.delete(who)) return { kind: "reload", who };
    const jobs = [...app.jobs.values()].toSorted((a, b) => a.name.localeCompare(b.name));
    const unwanted = jobs.find((job) => app.unwanted.includes(job));
    if (unwanted !== undefined) return { kind: "finish", task: unwanted, isUnwanted: true };
    const awake = stage.now() - this.#play.downtime;
    for (const [who, since] of this.#closedPages)
      if (awake - since >= ABSENCE) return { kind: "reopen", who };
    for (const incident of this.#incidents) {
      const move = this.#begun.has(incident.at) ? this.#moveOf(incident) : undefined;
      if (move === undefined) continue;
      this.#incidents.delete(incident);
      return move;
    }
    const job = jobs.find((each) => this.#isDue(each));
    if (job !== undefined) return { kind: "finish", task: job };
    const due = prompts.filter((each) => this.#isDue(each));
    if (due.length > 0) return this.#answer(pick(this.#chance, due));
    const [who] = this.#closedPages.keys();
    if (who !== undefined) return { kind: "reopen", who };
    const parties = Object.values(castOf(app.story)).filter((each) => typeof each === "string");
    if (jobs.length === 0 && parties.every((each) => app.ended.has(each))) return { kind: "end" };
    for (const { key } of [...jobs, ...prompts])
      this.#waits.set(key, (this.#waits.get(key) ?? 0) + 1);
    return { kind: "wait" };
  }

  #isDue({ action, turn, key }: Task): boolean {
    return (this.#waits.get(key) ?? 0) >= (action.waits[turn] ?? 0);
  }

  #answer(task: OpenPrompt): Move {
    const { action, user } = task;
    if (user === undefined) return { kind: "answer", task };
    const { app } = this.#play;
    const isPlain = this.#chance.happens(0.5);
    const takesBoth = app.story.answersBranches === true && action.branches !== undefined;
    const message = takesBoth ? app.messageAfter(task) : undefined;
    if (message !== undefined) return { kind: "branch answer", task, message };
    // A callee does not count its caller's iterations, so only `promptId` names its prompt.
    const { isInLoop, call } = action.place;
    if (isPlain || (isInLoop === true && call !== undefined)) return { kind: "answer", task };
    const answer = {
      step: action.label,
      user,
      key: `event ${app.round}`,
      turn: isInLoop === true ? task.turn : undefined,
      value: app.answerTo(task),
    };
    return { kind: "keyed answer", task, answer };
  }

  /** Returns nothing while the incident is not possible. */
  #moveOf({ kind, who }: Incident): Move | undefined {
    const { app, prompts } = this.#play;
    const last = this.#lastKeyed;
    if (kind === "repeated answer")
      return last && { kind, answer: { ...last, user: this.#current(last.user) } };
    if (kind === "reassign") {
      const from = this.#current(who);
      const isAsked = prompts.some(({ user }) => user === from);
      return isAsked ? { kind, who: from, to: `${from}+` } : undefined;
    }
    if (kind === "early answer")
      return this.#unprompted(kind, ({ label }) => !this.#begun.has(label));
    if (kind === "late answer")
      return this.#unprompted(
        kind,
        (each) => this.#begun.has(each.label) && !prompts.some(({ action }) => action === each),
      );
    // Without a store, a cancelled session is gone at once, and cannot tell a returning client whether it had committed.
    const mayHaveCommitted = app.story.contract.source.includes("commits");
    if (
      kind === "cancel" &&
      mayHaveCommitted &&
      this.#closedPages.size > 0 &&
      this.#play.downtime === 0
    )
      return undefined;
    if (app.ended.has(who) || this.#closedPages.has(who)) return undefined;
    return { kind, who: kind === "leave" ? this.#current(who) : who };
  }

  /** Who has this user's roles now. */
  #current(user: string): string {
    const next = this.#deputies.get(user);
    return next === undefined ? user : this.#current(next);
  }

  #unprompted(
    kind: "early answer" | "late answer",
    fits: (action: Action) => boolean,
  ): Move | undefined {
    const { app, stage } = this.#play;
    const steps = app.story.actions
      .filter((each) => each.kind === "prompt" && each.branches === undefined && fits(each))
      .filter(({ by }) => by !== FAMILY && clientOf(app.story, by) === undefined);
    if (stage.post === undefined || steps.length === 0) return undefined;
    const { label: step, place } = pick(this.#chance, steps);
    const turn = place.isInLoop === true ? (this.#nextTurns.get(step) ?? 0) : undefined;
    return {
      kind,
      answer: {
        step,
        user: this.#current(SERVER),
        key: kind,
        turn,
        value: { from: `${step}:${kind}` },
      },
    };
  }
}
