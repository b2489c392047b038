/**
 * Detects the deadlock in which a host's `close` waits for a user's function that itself awaits
 * `close`. That function's `close` then resolves without waiting for it.
 *
 * The detection uses V8's async stack trace, which lists the functions that await the current one
 * and costs nothing until it is taken. `AsyncLocalStorage` would slow every promise in Node 20, and
 * would also match a function that calls `close` without awaiting it. A deadlock that is not
 * detected, as in another engine, ends at `closeTimeout`.
 */
import type { Awaitable } from "../../dsl/model/action.ts";
import { flushMicrotasks, isPromise } from "../task.ts";
import { Notifier } from "../time/notifier.ts";
import type { TimeSource } from "../time/time-source.ts";
import { waitUntil } from "../time/wait-until.ts";

interface Call {
  readonly session: string;
  /** Awaits the user's promise, and so represents it in an async stack trace. */
  readonly frame: () => Promise<unknown>;
  /**
   * Called when the user's function settles. It is set only once the function is known to await
   * `close`, and so also marks that.
   */
  onReturn?: () => void;
}

/**
 * Tracks the user functions of one host that its `close` waits for: callbacks and actions.
 */
export class Callbacks {
  readonly running = new Set<Call>();
  /** Notified when the answer of `awaitsClose` may have become true. */
  readonly changes = new Notifier();

  /**
   * Tracks a user function's promise. Await the result instead of `returned`, because an async
   * stack trace ends at a promise that has a second handler.
   */
  follow<Value>(session: string, returned: Awaitable<Value>): Awaitable<Value> {
    if (!isPromise(returned)) return returned;
    const frame = async (): Promise<Value> => {
      try {
        return await returned;
      } finally {
        this.running.delete(call);
        call.onReturn?.();
        this.changes.notify();
      }
    };
    const call: Call = { session, frame };
    this.running.add(call);
    return frame();
  }

  /**
   * Checks that the session has running functions, and that all of them await `close`. Without
   * `session`, it checks all sessions.
   */
  awaitsClose(session?: string): boolean {
    const calls = [...this.running].filter((call) => call.session === (session ?? call.session));
    return calls.length > 0 && calls.every(({ onReturn }) => onReturn !== undefined);
  }
}

interface ShutdownOptions {
  readonly hosts: () => readonly Callbacks[];
  readonly time: TimeSource;
  readonly timeoutMs: number;
  /** Called when `awaitsClose` may have become true for a host. */
  readonly onChange?: () => void;
}

/** One shutdown, shared by all the calls of `close` that wait for it. */
export class Shutdown {
  readonly #closed: Promise<void>;
  readonly #options: ShutdownOptions;
  readonly #deadline: number;
  /** The tracked functions that await `close` and have not returned yet. */
  readonly #callers = new Set<Call>();
  readonly #changes = new Notifier();
  #isClosed = false;

  constructor(closed: Promise<void>, options: ShutdownOptions) {
    this.#closed = closed;
    this.#options = options;
    this.#deadline = this.#after(options.timeoutMs);
    const end = (): void => {
      this.#isClosed = true;
      this.#changes.notify();
    };
    closed.then(end, end);
  }

  /**
   * Returns the promise for `close` to return. A tracked function that awaits it waits only for the
   * shutdown. Any other caller also waits until those functions have returned, or `timeoutMs` has
   * passed.
   */
  async wait(): Promise<void> {
    const { time } = this.#options;
    const isOver = (): boolean =>
      this.#isClosed && (this.#callers.size === 0 || time.epoch() >= this.#deadline);
    await flushMicrotasks();
    // Check again every second, because a function may keep the promise and await it later.
    while (!this.#markCallers()) {
      const deadline = { time, epoch: this.#after(1000) };
      if (await waitUntil(isOver, { watch: this.#changes.watch, deadline })) break;
    }
    return this.#closed;
  }

  /**
   * Marks the application's running functions that await the current call of `close`. Returns true
   * if there are any.
   */
  #markCallers(): boolean {
    const { hosts, onChange } = this.#options;
    const running = hosts().flatMap((host) => [...host.running]);
    const callers = awaitingAmong([...new Set([...running, ...this.#callers])]);
    if (callers.length === 0) return false;
    for (const call of callers) {
      this.#callers.add(call);
      call.onReturn = () => {
        this.#callers.delete(call);
        this.#changes.notify();
      };
    }
    for (const { changes } of hosts()) {
      if (onChange !== undefined) changes.watch(onChange);
      changes.notify();
    }
    return true;
  }

  #after(ms: number): number {
    const { time } = this.#options;
    return time.epoch() + Math.ceil(ms / (time.epochMs ?? 1000));
  }
}

/**
 * Finds the calls that are on the current async stack. A trace gives only the names of strict
 * functions, so each frame gets a unique name meanwhile.
 */
function awaitingAmong(calls: readonly Call[]): readonly Call[] {
  if (calls.length === 0) return [];
  for (const [index, { frame }] of calls.entries())
    Object.defineProperty(frame, "name", { value: `aura callback ${index}` });
  const names = namesOnStack();
  const found = calls.filter(({ frame }) => names.includes(frame.name));
  for (const { frame } of calls) Object.defineProperty(frame, "name", { value: "frame" });
  return found;
}

/**
 * Returns the function names on the async stack, using V8's stack trace API. The list is empty in
 * other engines, or if `Error` is frozen.
 */
function namesOnStack(): readonly unknown[] {
  const limit: unknown = Reflect.get(Error, "stackTraceLimit");
  const prepare: unknown = Reflect.get(Error, "prepareStackTrace");
  try {
    Reflect.set(Error, "stackTraceLimit", Infinity);
    Reflect.set(Error, "prepareStackTrace", (_: Error, sites: { getFunctionName(): unknown }[]) =>
      sites.map((site) => site.getFunctionName()),
    );
    const names: unknown = new Error("trace").stack;
    return Array.isArray(names) ? names : [];
  } finally {
    Reflect.set(Error, "stackTraceLimit", limit);
    Reflect.set(Error, "prepareStackTrace", prepare);
  }
}
