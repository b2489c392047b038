import { useState } from "react";
import type { ReactNode } from "react";
import { Restore } from "../kit/Restore.tsx";
import { replaceLockedDevice } from "../kit/recover.ts";
import { Card } from "../ui/Card.tsx";
import { Problem } from "../ui/Problem.tsx";
import { useTask } from "../ui/use-task.ts";
import { unwrapPassphrase } from "../device/passkey.ts";

export function Locked({ open }: { open: (passphrase?: string) => void }): ReactNode {
  const [isLost, setLost] = useState(false);
  const unlocking = useTask();
  if (isLost)
    return (
      <Restore restore={replaceLockedDevice} onDone={() => open()} onCancel={() => setLost(false)}>
        <p className="notice">
          This erases the locked notes in this browser, with any edits that were never synced.
        </p>
      </Restore>
    );
  return (
    <Card title="Your notes are locked">
      <Problem error={unlocking.error} />
      <button
        className="primary"
        disabled={unlocking.isRunning}
        onClick={() => unlocking.run(() => unwrapPassphrase().then(open))}
      >
        Unlock with your passkey
      </button>
      <button className="link" onClick={() => setLost(true)}>
        I lost my passkey
      </button>
    </Card>
  );
}
