import { hasAccount, joinAccount } from "aura-choreography";
import { useEffect, useRef, useState } from "react";
import type { ReactNode, SyntheticEvent } from "react";
import { FOLDER } from "../settings.ts";
import { Problem } from "../ui/Problem.tsx";
import { useTask } from "../ui/use-task.ts";

interface Props {
  name: string;
  onJoined: () => void;
  /** The input field for the device's name. */
  children?: ReactNode;
}

/**
 * The form for joining with an invitation code. The code decides whether this browser becomes
 * another device, a guardian, or the new device of a recovery.
 */
export function Join({ name, onJoined, children }: Props): ReactNode {
  const [code, setCode] = useState("");
  const [fingerprint, setFingerprint] = useState<string>();
  const joining = useTask();
  const cancel = useRef<AbortController>(undefined);
  useEffect(() => () => cancel.current?.abort(), []);

  function join(event: SyntheticEvent): void {
    event.preventDefault();
    const { signal } = (cancel.current = new AbortController());
    const options = { folder: FOLDER, onFingerprint: setFingerprint, signal };
    joining.run(async () => {
      // Another tab may have set up this device since the form appeared.
      if (!(await hasAccount({ folder: FOLDER }))) await joinAccount(options, name, code);
      onJoined();
    });
  }

  if (joining.isRunning && fingerprint !== undefined)
    return (
      <>
        <p>
          The device that invited you shows digits too. Check that they match, and confirm there.
        </p>
        <p className="digits">{fingerprint}</p>
      </>
    );
  return (
    <form onSubmit={join}>
      <p>
        Get the code from one of your devices, from a friend who asks you to be a guardian, or from
        your own guardian.
      </p>
      {children}
      <label>
        Code
        <textarea value={code} onChange={({ target }) => setCode(target.value)} rows={4} required />
      </label>
      <Problem error={joining.error} />
      <button className="primary" disabled={joining.isRunning}>
        Join
      </button>
    </form>
  );
}
