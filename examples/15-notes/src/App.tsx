import { useState, useSyncExternalStore } from "react";
import type { ReactNode } from "react";
import { Guardian } from "./account/Guardian.tsx";
import { Question } from "./account/Question.tsx";
import { Recovering } from "./account/Recovering.tsx";
import type { Device } from "./device/device.ts";
import { useDevice } from "./device/use-device.ts";
import { Restore } from "./kit/Restore.tsx";
import { Backup } from "./notes/Backup.tsx";
import { Locked } from "./passkey/Locked.tsx";
import { Card } from "./ui/Card.tsx";
import { Problem, Problems } from "./ui/Problem.tsx";
import { problem } from "./ui/problems.ts";
import { Welcome } from "./Welcome.tsx";
import { Workspace } from "./Workspace.tsx";

export function App(): ReactNode {
  const [failedAs, setFailedAs] = useState<string>();
  const reopen = (): void => setFailedAs(undefined);
  // Another attempt at a recovery needs the folder, so it unmounts the device, which closes it.
  if (failedAs !== undefined)
    return <Restore failedAs={failedAs} onDone={reopen} onCancel={reopen} />;
  const retry = (name: string): void => {
    problem.set(undefined);
    setFailedAs(name);
  };
  return <ThisDevice onRetry={retry} />;
}

interface Retrying {
  /** Starts another recovery from a kit, for the device of this name. */
  onRetry: (name: string) => void;
}

function ThisDevice({ onRetry }: Retrying): ReactNode {
  const [state, open] = useDevice();
  switch (state.kind) {
    case "opening":
      return <Card title="Opening your notes…" />;
    case "new":
      return <Welcome onDone={() => open()} />;
    case "locked":
      return <Locked open={(passphrase) => open({ passphrase })} />;
    case "elsewhere":
      return (
        <Card title="Notes is open in another tab">
          <p>This tab continues when you close the other one.</p>
          <button className="primary" onClick={() => open({ ifOpen: "take-over" })}>
            Use here
          </button>
        </Card>
      );
    case "failed":
      return (
        <Card title="Your notes could not be opened">
          <Problem error={state.error} />
          <button onClick={() => open()}>Try again</button>
        </Card>
      );
    case "open":
      return <Member device={state.device} onRetry={onRetry} />;
  }
}

/** Chooses the screen from this device's standing in the account. */
function Member({ device, onRetry }: Retrying & { device: Device }): ReactNode {
  const { home } = device;
  const status = useSyncExternalStore(home.subscribe, home.snapshot);
  if (status.standing === "closed") return null;
  const wasGuardian = home.constitution.former.some(
    ({ id, kind }) => id === home.id && kind === "guardian",
  );
  if (wasGuardian) return <Card title="You are no longer a guardian" />;
  if (status.standing === "removed")
    return (
      <Card title="This device was removed">
        <p>
          It no longer syncs. Export any notes that you need, and import them on another device.
          Then clear this site’s data in your browser to erase them here.
        </p>
        <p>If you did not do this, somebody else has your devices or your recovery kit.</p>
        <Backup notebook={device.notebook} />
      </Card>
    );
  // A guardian keeps its screen while it is `restoring` or `left-behind`.
  const isGuardian = status.guardians.some(({ id }) => id === home.id);
  return (
    <>
      {status.standing === "awaiting-recovery" ? (
        <Recovering home={home} status={status} onRetry={() => onRetry(home.id)} />
      ) : isGuardian ? (
        <Guardian home={home} status={status} />
      ) : (
        <Workspace device={device} status={status} />
      )}
      <Question />
      <Problems />
    </>
  );
}
