import type { Home } from "aura-choreography";
import { useState } from "react";
import type { ReactNode, SyntheticEvent } from "react";
import { Problem } from "../ui/Problem.tsx";
import { useTask } from "../ui/use-task.ts";
import { WordsField } from "./WordsField.tsx";

interface Props {
  home: Home;
  /** Gets the text as typed, if it would restore the account. */
  onRight: (typed: string) => void | Promise<void>;
}

export function CheckWords({ home, onRight }: Props): ReactNode {
  const [words, setWords] = useState("");
  const checking = useTask();

  function check(event: SyntheticEvent): void {
    event.preventDefault();
    checking.run(async () => {
      // A mistyped word throws an error that names its position.
      if (!(await home.checkKit(words)))
        throw new Error(
          "These words would not restore everything. Their kit is revoked, or not ready.",
        );
      await onRight(words);
    });
  }

  return (
    <form onSubmit={check}>
      <WordsField words={words} onChange={setWords} />
      <Problem error={checking.error} />
      <button className="primary" disabled={checking.isRunning}>
        Check the words
      </button>
    </form>
  );
}
