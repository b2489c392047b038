/** A run as an external store: an immutable state that is replaced when the run changes. */
import type { ProtocolError } from "../../dsl/errors/errors.ts";
import type { Prompt, Values } from "../../dsl/application/prompt.ts";
import { getOrMake } from "../../runtime/get-or-make.ts";
import type {
  RunConnection,
  FollowedRun,
  RunProgress,
} from "../../runtime/session/observe/progress.ts";
import { Notifier } from "../../runtime/time/notifier.ts";

export interface Run<Result, Asked = Prompt, Known = Values> extends Omit<
  FollowedRun<Asked, Known>,
  "history"
> {
  readonly result: Promise<Result>;
}

interface StateOf<Status, Asked, Known> {
  /**
   * `idle` without a run; `connecting` until the session is open; `running` while this side computes or sleeps;
   * `waiting` for a peer; `asking` a person; then `done` or `failed`.
   */
  readonly status: Status;
  /**
   * By label, the latest value of each step that this side has sent, received or computed. It lacks those sent
   * separately to a family's members. A value that this side sends is here before the server has it: see `isStored`.
   */
  readonly values: Known;
  /** All open prompts, oldest first. Parallel blocks and several roles can open more than one. */
  readonly prompts: readonly Asked[];
  /** While `waiting`, the roles whose message is missing. */
  readonly waitingFor: readonly string[];
}

interface Outcome<Asked, Result, Failure> {
  /** While `asking`, the oldest open prompt. */
  readonly prompt: Asked;
  /** Once `done`, the session's result. */
  readonly result: Result;
  /** Once `failed`, why. */
  readonly error: Failure;
}

/** What `useRun` returns, beside `isStored` and `isReconnecting`. It narrows on `status`. @tier everyday */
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
  /** The same on a server and in the browser that hydrates its page. */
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

/** All components share one store per run. */
export function storeOf(run: Run<unknown> | null | undefined): RunStore {
  return run === undefined || run === null ? NO_RUN : getOrMake(stores, run, () => follow(run));
}

function follow({ result, "~progress": progress }: Run<unknown>): RunStore {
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
    snapshot: () => ended ?? (state ??= stateOf(progress)),
    initial: () => CONNECTING,
  };
}

function stateOf({ participants, waits, values, open, connection }: RunProgress): Snapshot {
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
