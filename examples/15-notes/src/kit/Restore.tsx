import { useState } from "react";
import type { ReactNode, SyntheticEvent } from "react";
import { NameField } from "../account/NameField.tsx";
import { RELAY } from "../settings.ts";
import { Card } from "../ui/Card.tsx";
import { Problem } from "../ui/Problem.tsx";
import { useTask } from "../ui/use-task.ts";
import { recoverHere } from "./recover.ts";
import { WordsField } from "./WordsField.tsx";

interface Props {
  /** The device's name in a recovery that has failed. Another attempt must keep it. */
  failedAs?: string;
  restore?: typeof recoverHere;
  onDone: () => void;
  onCancel: () => void;
  children?: ReactNode;
}

export function Restore(props: Props): ReactNode {
  const { failedAs, restore = recoverHere, onDone, onCancel, children } = props;
  const [words, setWords] = useState("");
  const [relay, setRelay] = useState(RELAY ?? "");
  const [name, setName] = useState(failedAs ?? "");
  const [lostNames, setLostNames] = useState("");
  const restoring = useTask();

  function submit(event: SyntheticEvent): void {
    event.preventDefault();
    const lost = lostNames.toLowerCase().match(/[^\s,]+/g) ?? undefined;
    restoring.run(() => restore(name, { relay, words, lost }).then(onDone));
  }

  return (
    <Card title="Restore from your recovery kit" isWide>
      <form onSubmit={submit}>
        {children}
        <WordsField words={words} onChange={setWords} />
        <label>
          Relay address
          <input value={relay} onChange={({ target }) => setRelay(target.value)} required />
        </label>
        {failedAs === undefined && (
          <NameField name={name} onChange={setName} placeholder="One that you have not used yet" />
        )}
        <details>
          <summary>This removes all your other devices. Keep some?</summary>
          <label>
            Remove only these lost devices
            <input
              value={lostNames}
              onChange={({ target }) => setLostNames(target.value)}
              placeholder="laptop, old-phone"
            />
          </label>
        </details>
        <Problem error={restoring.error} />
        <button className="primary" disabled={restoring.isRunning}>
          Restore
        </button>
      </form>
      <button className="link" disabled={restoring.isRunning} onClick={onCancel}>
        Cancel
      </button>
    </Card>
  );
}
