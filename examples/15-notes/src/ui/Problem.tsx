import { useSyncExternalStore } from "react";
import type { ReactNode } from "react";
import { describe, problem } from "./problems.ts";

export function Problem({ error }: { error: unknown }): ReactNode {
  if (error === undefined) return null;
  return (
    <p className="problem" role="alert">
      {describe(error)}
    </p>
  );
}

export function Problems(): ReactNode {
  const error = useSyncExternalStore(problem.subscribe, problem.get);
  if (error === undefined) return null;
  return (
    <aside className="toast">
      <Problem error={error} />
      <button onClick={() => problem.set(undefined)}>Dismiss</button>
    </aside>
  );
}
