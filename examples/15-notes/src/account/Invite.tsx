import type { DeviceInvitation } from "aura-choreography/agent";
import { useState } from "react";
import type { ReactNode } from "react";
import { Problem } from "../ui/Problem.tsx";
import { report } from "../ui/problems.ts";
import { useTask } from "../ui/use-task.ts";

interface Props {
  label: string;
  /** Creates an invitation, which the signal withdraws. */
  invite: (signal: AbortSignal) => Promise<DeviceInvitation>;
  disabled?: boolean;
}

/** A button that makes an invitation, and shows its code until somebody has joined. */
export function Invite({ label, invite, disabled = false }: Props): ReactNode {
  const [shown, setShown] = useState<{ code: string; cancel: AbortController }>();
  const inviting = useTask();

  async function start(): Promise<void> {
    const cancel = new AbortController();
    const { code, joined } = await invite(cancel.signal);
    setShown({ code, cancel });
    try {
      await joined;
    } catch (error) {
      if (!cancel.signal.aborted) throw error;
    } finally {
      setShown(undefined);
    }
  }

  if (shown === undefined)
    return (
      <>
        <Problem error={inviting.error} />
        <button disabled={disabled || inviting.isRunning} onClick={() => inviting.run(start)}>
          {label}
        </button>
      </>
    );
  return (
    <div className="invitation">
      <p>On the other device, choose “I have a code” and paste this. Keep this tab open.</p>
      <code>{shown.code}</code>
      <div className="buttons">
        <button
          className="primary"
          onClick={() => void navigator.clipboard.writeText(shown.code).catch(report)}
        >
          Copy
        </button>
        <button onClick={() => shown.cancel.abort()}>Cancel</button>
      </div>
    </div>
  );
}
