import type { Home } from "aura-choreography";
import { useState } from "react";
import type { ReactNode, SyntheticEvent } from "react";
import { Problem } from "../ui/Problem.tsx";
import { useTask } from "../ui/use-task.ts";
import { setChecked } from "./unchecked.ts";
import { WordsField } from "./WordsField.tsx";

interface Props {
  home: Home;
  /** The words must be those of one of these kits. */
  kits: readonly { id: string }[];
  onRight: () => void;
}

export function CheckWords({ home, kits, onRight }: Props): ReactNode {
  const [words, setWords] = useState("");
  const checking = useTask();

  function check(event: SyntheticEvent): void {
    event.preventDefault();
    checking.run(async () => {
      // A mistyped word throws an error that names its position.
      for (const { id } of kits) {
        if (!(await home.checkKit(words, { id }))) continue;
        setChecked(id, true);
        return onRight();
      }
      throw new Error(
        "These are the words of an earlier kit, or of one that is revoked or not ready.",
      );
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
