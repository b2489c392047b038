import type { Home } from "aura-choreography";
import { useEffect, useState } from "react";
import type { ReactNode } from "react";
import { Problem } from "../ui/Problem.tsx";
import { report } from "../ui/problems.ts";
import { useTask } from "../ui/use-task.ts";
import { addPasskey, hasPasskey, removePasskey } from "../device/passkey.ts";

export function Passkey({ home }: { home: Home }): ReactNode {
  const [isOn, setOn] = useState<boolean>();
  const task = useTask();
  // Asks again after every change, since one that fails may still have set the passphrase.
  useEffect(() => {
    if (!task.isRunning) hasPasskey().then(setOn, report);
  }, [task.isRunning]);
  if (isOn === undefined) return null;
  return (
    <section className="card">
      <h2>Passkey</h2>
      <p>
        Locks the notes in this browser with your fingerprint, face or PIN. If you lose the passkey,
        you need your recovery kit.
      </p>
      <p className={isOn ? "state good" : "state"}>
        {isOn ? "Notes opens only with your passkey." : "Anyone at this browser can open Notes."}
      </p>
      <Problem error={task.error} />
      <button
        disabled={task.isRunning}
        onClick={() => task.run(() => (isOn ? removePasskey(home) : addPasskey(home)))}
      >
        {isOn ? "Remove the passkey" : "Add a passkey"}
      </button>
    </section>
  );
}
