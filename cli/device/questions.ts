/**
 * A queue of yes/no questions for the device's user. Only one is shown at a time, so that an answer
 * always refers to the question on screen.
 */
import type { TimeSource } from "../../runtime/index.ts";
import type { AskOptions } from "./command.ts";

interface Question {
  readonly text: string;
  /** True if the question is asked again after the device reopens, as one about a recovery is. */
  readonly isRepeated: boolean;
  readonly answer: (isYes: boolean) => void;
}

/**
 * For this many epochs after a question is withdrawn, a "yes" may have been meant for it, and is
 * not applied to the next question.
 */
const TYPING_GRACE = 5;

export class Questions {
  readonly #say: (line: string) => void;
  readonly #time: TimeSource;
  readonly #queue: Question[] = [];
  #ignoresYesUntil = -Infinity;
  #isClosing = false;

  constructor(say: (line: string) => void, time: TimeSource) {
    this.#say = say;
    this.#time = time;
  }

  /**
   * Queues a question and resolves with the answer, or with `false` if the signal withdraws the
   * question.
   */
  async ask(text: string, { signal, isRepeated = false }: AskOptions): Promise<boolean> {
    if (signal.aborted) return false;
    return new Promise((answer) => {
      const question = { text, isRepeated, answer };
      signal.addEventListener("abort", () => this.#withdraw(question), { once: true });
      if (this.#queue.push(question) === 1) this.#show();
    });
  }

  /**
   * Applies the user's answer to the question on screen. A "yes" within `TYPING_GRACE` of a
   * withdrawal is ignored once, and the question is shown again.
   */
  answer(isYes: boolean): void {
    const mayBeForWithdrawn = isYes && this.#time.epoch() < this.#ignoresYesUntil;
    this.#ignoresYesUntil = -Infinity;
    if (this.#queue.length === 0) this.#say("No question is pending.");
    else if (mayBeForWithdrawn)
      this.#say("The question has just changed. Read it, and answer again.");
    else this.#queue.shift()?.answer(isYes);
    this.#show();
  }

  /**
   * Tells the user about unanswered questions. Call this before closing the device, which withdraws
   * them. It answers none, because a "no" can be a veto.
   */
  close(): void {
    this.#isClosing = true;
    if (this.#queue[0]?.isRepeated === false) this.#say("That question was left unanswered.");
    if (this.#queue.some(({ isRepeated }) => isRepeated))
      this.#say("You will be asked again when you reopen, unless the recovery has ended by then.");
  }

  #withdraw(question: Question): void {
    const at = this.#queue.indexOf(question);
    if (at < 0) return;
    this.#queue.splice(at, 1);
    question.answer(false);
    if (at > 0 || this.#isClosing) return;
    this.#ignoresYesUntil = this.#time.epoch() + TYPING_GRACE;
    this.#say("That question no longer needs an answer.");
    this.#show();
  }

  #show(): void {
    const [first] = this.#queue;
    if (first !== undefined && !this.#isClosing) this.#say(`${first.text} Type yes or no.`);
  }
}
