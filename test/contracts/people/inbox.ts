/** Reads a run's prompts in the background, for a test that moves the clock. */
import type { Prompt } from "../../../dsl/index.ts";

export class Inbox {
  readonly prompts: Prompt[] = [];
  isOver = false;

  /** An `onRun`. */
  readonly read = async (run: { prompts(): AsyncIterable<Prompt> }): Promise<void> => {
    for await (const prompt of run.prompts()) this.prompts.push(prompt);
    this.isOver = true;
  };

  get steps(): readonly string[] {
    return this.prompts.map(({ step }) => step);
  }

  at(step: string): Prompt {
    const prompt = this.prompts.findLast((each) => each.step === step);
    if (prompt === undefined) throw new Error(`no prompt at ${step}, only: ${this.steps.join()}`);
    return prompt;
  }
}

export function inboxOf(run: Parameters<Inbox["read"]>[0]): Inbox {
  const inbox = new Inbox();
  void inbox.read(run);
  return inbox;
}
