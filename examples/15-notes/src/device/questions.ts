import { Store } from "../ui/store.ts";

export interface Wording {
  title: string;
  text: string;
  /** Digits that the user compares with another screen. */
  digits?: string | undefined;
  yes: string;
  no: string;
}

/** The questions that wait for the user, oldest first. */
export const questions = new Store<readonly (Wording & { answer: (yes: boolean) => void })[]>([]);

/**
 * Queues a yes/no question for the user, and resolves with the answer.
 * @param signal withdraws the question, which then resolves with `false`
 */
export function ask(wording: Wording, signal?: AbortSignal): Promise<boolean> {
  return new Promise((resolve) => {
    const answer = (yes: boolean): void => {
      questions.set(questions.get().filter((question) => question.answer !== answer));
      resolve(yes);
    };
    questions.set([...questions.get(), { ...wording, answer }]);
    signal?.addEventListener("abort", () => answer(false));
    if (signal?.aborted === true) answer(false);
  });
}
