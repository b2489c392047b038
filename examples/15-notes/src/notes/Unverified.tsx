import { useSyncExternalStore } from "react";
import type { ReactNode } from "react";
import { Problem } from "../ui/Problem.tsx";
import { useTask } from "../ui/use-task.ts";
import type { Notebook } from "./notebook.ts";

/**
 * Asks whether to accept edits from a removed device. Only the user knows whether it was in the
 * wrong hands.
 */
export function Unverified({ notebook: { network } }: { notebook: Notebook }): ReactNode {
  const { error } = useSyncExternalStore(network.subscribe, network.status);
  const task = useTask();
  if (error?.reason !== "Unverified") return null;
  const resolve = (choice: "accept" | "discard"): void =>
    task.run(async () => network.resolveUnverified(choice));
  return (
    <section className="card" role="alert">
      <p>
        Some edits come from a removed device, which may have made them after its removal. Accept
        them unless somebody else could have used it. Discarding them cannot be undone.
      </p>
      <Problem error={task.error} />
      <div className="buttons">
        <button onClick={() => resolve("accept")}>Accept the edits</button>
        <button onClick={() => resolve("discard")}>Discard the edits</button>
      </div>
    </section>
  );
}
