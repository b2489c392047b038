/** The interface of a host on which stories are played. */
import type { Prompt } from "../../../../index.ts";
import type { Application, OpenPrompt } from "../application.ts";

/** A call of `service.answer` with a key. */
export interface KeyedAnswer {
  readonly step: string;
  readonly user: string;
  readonly key: string;
  /** A person's keyed answer in a loop names its iteration. */
  readonly turn: number | undefined;
  readonly value: unknown;
}

/** One session on one host. Its time passes only inside these calls. */
export interface Stage {
  /** The parties outside the server, whose deadlines keep running while it is down. */
  readonly clients: readonly string[];
  /** Whether the server's `actions` function throws. */
  readonly isBroken?: boolean;
  /** Seconds since the start. */
  now(): number;
  /** Does all that is due. Then time passes until the condition holds, for at most so many seconds. */
  pass(seconds: number, until?: () => boolean): Promise<void>;
  begin(): Promise<void>;
  prompts(): Promise<readonly OpenPrompt[]>;
  /** Only `serve` has keyed answers and reassignments. */
  post?(answer: KeyedAnswer): Promise<void>;
  reassign?(from: string, to: string): Promise<void>;
  cancel(who: string): Promise<unknown>;
  leave(member: string): Promise<unknown>;
  /** Kills the server, or closes a client's page. */
  stop(who: string): Promise<void>;
  resume(who: string): Promise<void>;
  close(): Promise<void>;
}

/** The prompts that the runs of clients or simulated devices show. */
export class Screens {
  readonly #app: Application;
  readonly #shown: Prompt[] = [];

  constructor(app: Application) {
    this.#app = app;
  }

  get open(): readonly OpenPrompt[] {
    return this.#shown
      .filter(({ signal }) => !signal.aborted)
      .map((each) => this.#app.opened(each));
  }

  async show(prompts: AsyncIterable<Prompt>): Promise<void> {
    for await (const prompt of prompts) {
      this.#shown.push(prompt);
      this.#app.notify(prompt);
    }
  }
}
