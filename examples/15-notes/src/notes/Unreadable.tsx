import { dismissUnreadable } from "aura-choreography/automerge";
import { useSyncExternalStore } from "react";
import type { ReactNode } from "react";
import type { Device } from "../device/device.ts";
import { Problem } from "../ui/Problem.tsx";
import { useTask } from "../ui/use-task.ts";

/** Says that a recovery may have left notes behind, until the user dismisses that. */
export function Unreadable({ device: { home, notebook } }: { device: Device }): ReactNode {
  const { network } = notebook;
  const { error } = useSyncExternalStore(network.subscribe, network.status);
  const task = useTask();
  if (error?.reason !== "Unreadable") return null;
  return (
    <section className="card" role="alert">
      <p>
        The latest edits from a lost device may be missing, because their key was lost with it. If
        the device turns up, export its notes and import them here. New edits sync as usual.
      </p>
      <Problem error={task.error} />
      <div className="buttons">
        <button onClick={() => task.run(async () => dismissUnreadable(home))}>Dismiss</button>
      </div>
    </section>
  );
}
