"use client";
/** `useRun`, a React hook that subscribes to a run's state. */
import { useSyncExternalStore } from "react";
import type { Prompt, Values } from "../../dsl/application/prompt.ts";
import type { RunConnection } from "../../runtime/session/observe/progress.ts";
import { storeOf } from "./run-store.ts";
import type { Run, RunState } from "./run-store.ts";

export type { RunConnection, RunState };

/**
 * Returns the current state of a run from `connect` or a `Home`, and re-renders the component when
 * it changes. The hook neither starts nor ends the run, so start it outside of rendering. During
 * server rendering and hydration, the status is `connecting`.
 * @tier everyday
 */
export function useRun<Result, Asked = Prompt, Known = Values>(
  run: Run<Result, Asked, Known> | null | undefined,
): RunState<Result, Asked, Known> & RunConnection;
export function useRun(run: Run<unknown> | null | undefined): RunState<unknown> & RunConnection {
  const { subscribe, snapshot, initial } = storeOf(run);
  return useSyncExternalStore(subscribe, snapshot, initial);
}
