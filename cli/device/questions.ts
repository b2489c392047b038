/** What a device asks its holder: one question at a time, so that an answer is to the one on the screen. */
import type { Asking } from "../../protocols/index.ts";
import type { TimeSource } from "../../runtime/index.ts";

interface Question {
  readonly text: string;
  readonly answer: (isYes: boolean) => void;
}

/** In epochs: so long after a question was withdrawn, a yes may still be meant for it. */
const TYPING = 5;

export class Questions {
  readonly #say: (line: string) => void;
  readonly #time: TimeSource;
  readonly #open: Question[] = [];
  #doubtfulUntil = -Infinity;

  constructor(say: (line: string) => void, time: TimeSource) {
    this.#say = say;
    this.#time = time;
  }

  /** The answer to a question that is withdrawn is no. */
  async ask(text: string, { signal }: Asking): Promise<boolean> {
    if (signal.aborted) return false;
    return new Promise((answer) => {
      const question = { text, answer };
      signal.addEventListener("abort", () => this.#withdraw(question), { once: true });
      if (this.#open.push(question) === 1) this.#show();
    });
  }

  answer(isYes: boolean): void {
    const isDoubtful = isYes && this.#time.epoch() < this.#doubtfulUntil;
    this.#doubtfulUntil = -Infinity;
    if (this.#open.length === 0) this.#say("No question is pending.");
    else if (isDoubtful) this.#say("The question has changed just now. Read it, and answer again.");
    else this.#open.shift()?.answer(isYes);
    this.#show();
  }

  #withdraw(question: Question): void {
    const at = this.#open.indexOf(question);
    if (at < 0) return;
    this.#open.splice(at, 1);
    question.answer(false);
    if (at > 0) return;
    this.#doubtfulUntil = this.#time.epoch() + TYPING;
    this.#say("That question no longer needs an answer.");
    this.#show();
  }

  #show(): void {
    const [first] = this.#open;
    if (first !== undefined) this.#say(`${first.text} Type yes or no.`);
  }
}
