import { useState } from "react";

interface Task {
  isRunning: boolean;
  error: unknown;
  run: (work: () => Promise<unknown>) => void;
}

/** Tracks whether an async task that a button starts is running or has failed. */
export function useTask(): Task {
  const [state, setState] = useState<Omit<Task, "run">>({ isRunning: false, error: undefined });
  const finish = (error?: unknown): void => {
    if (error !== undefined) console.warn(error);
    setState({ isRunning: false, error });
  };
  const run: Task["run"] = (work) => {
    setState({ isRunning: true, error: undefined });
    work().then(() => finish(), finish);
  };
  return { ...state, run };
}
