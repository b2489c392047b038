/**
 * Adapts a run to React's `useSyncExternalStore`, as an immutable snapshot that is replaced
 * whenever the run changes.
 */
import type { ProtocolError } from "../../dsl/errors/errors.ts";
import type { Prompt, Values } from "../../dsl/application/prompt.ts";
import { getOrMake } from "../../runtime/get-or-make.ts";
import type {
  RunConnection,
  FollowedRun,
  RunProgress,
} from "../../runtime/session/observe/progress.ts";
import { Notifier } from "../../runtime/time/notifier.ts";

/**
 * The members of a run that the hooks need. `Result` is the type of its result, `Asked` that of its
 * prompts, and `Known` that of its steps' values.
 */
export interface Run<Result, Asked = Prompt, Known = Values> extends Omit<
  FollowedRun<Asked, Known>,
  "history"
> {
  readonly result: Promise<Result>;
}

interface StateOf<Status, Asked, Known> {
  /**
   * The run's status: `idle` without a run, `connecting` until the session is open, `running` while
   * this side computes or sleeps, `waiting` for a peer, `asking` a person, and finally `done` or
   * `failed`.
   */
  readonly status: Status;
  /**
   * The latest value of each step that this side has sent, received or computed, by label. Messages
   * sent separately to a family's members are omitted. A sent value appears here before the server
   * has it: see `isStored`.
   */
  readonly values: Known;
  /** All open prompts, oldest first. Parallel blocks and several roles can open more than one. */
  readonly prompts: readonly Asked[];
  /** The roles whose messages are awaited, while the status is `waiting`. */
  readonly waitingFor: readonly string[];
}

interface Outcome<Asked, Result, Failure> {
  /** The oldest open prompt, while the status is `asking`. */
  readonly prompt: Asked;
  /** The session's result, once the status is `done`. */
  readonly result: Result;
  /** The run's error, once the status is `failed`. */
  readonly error: Failure;
}

/**
 * The state that `useRun` returns, along with `isStored` and `isReconnecting`. It is a union
 * discriminated by `status`.
 * @tier everyday
 */
export type RunState<Result, Asked = Prompt, Known = Values> =
  | (StateOf<"idle" | "connecting" | "running" | "waiting", Asked, Known> &
      Outcome<undefined, undefined, undefined>)
  | (StateOf<"asking", Asked, Known> & Outcome<Asked, undefined, undefined>)
  | (StateOf<"done", Asked, Known> & Outcome<undefined, Result, undefined>)
  | (StateOf<"failed", Asked, Known> & Outcome<undefined, undefined, ProtocolError>);

type Snapshot = RunState<unknown> & RunConnection;

interface RunStore {
  readonly subscribe: (listener: () => void) => () => void;
  readonly snapshot: () => Snapshot;
  /** Returns the snapshot for server rendering and hydration, which must be the same in both. */
  readonly initial: () => Snapshot;
}

const IDLE = {
  status: "idle",
  values: {},
  prompts: [],
  waitingFor: [],
  prompt: undefined,
  result: undefined,
  error: undefined,
  isStored: false,
  isReconnecting: false,
} as const;
const CONNECTING = { ...IDLE, status: "connecting" } as const;

const NO_RUN: RunStore = {
  subscribe: () => () => undefined,
  snapshot: () => IDLE,
  initial: () => IDLE,
};

const stores = new WeakMap<Run<unknown>, RunStore>();

/** Returns the run's store, which all components share. */
export function storeOf(run: Run<unknown> | null | undefined): RunStore {
  return run === undefined || run === null
    ? NO_RUN
    : getOrMake(stores, run, () => createStore(run));
}

function createStore({ result, "~progress": progress }: Run<unknown>): RunStore {
  const changes = new Notifier();
  let state: Snapshot | undefined;
  let ended: Snapshot | undefined;
  const end = (last: Snapshot): void => {
    ended = { ...last, ...progress.connection, values: progress.values };
    changes.notify();
  };
  progress.watch(() => {
    state = undefined;
    changes.notify();
  });
  result.then(
    (value) => end({ ...IDLE, status: "done", result: value }),
    (error: ProtocolError) => end({ ...IDLE, status: "failed", error }),
  );
  return {
    subscribe: changes.watch,
    snapshot: () => ended ?? (state ??= snapshotInProgress(progress)),
    initial: () => CONNECTING,
  };
}

function snapshotInProgress({
  participants,
  waits,
  values,
  open,
  connection,
}: RunProgress): Snapshot {
  const base = { ...IDLE, ...connection };
  if (participants === undefined) return { ...base, status: "connecting" };
  const [prompt] = open;
  if (prompt !== undefined) return { ...base, status: "asking", values, prompt, prompts: open };
  const missing = new Set(waits.flatMap(({ from }) => from));
  const waitingFor = Object.entries(participants).flatMap(([role, who]) =>
    [who].flat().some((device) => missing.has(device)) ? role : [],
  );
  return { ...base, status: waitingFor.length > 0 ? "waiting" : "running", values, waitingFor };
}
