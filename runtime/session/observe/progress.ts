/**
 * The observable state of one run: its notices, the values that its roles know, and its open
 * prompts.
 */
import type { HistoryEntry } from "../../../dsl/application/history.ts";
import type { Prompt, Values } from "../../../dsl/application/prompt.ts";
import type { Participants } from "../../../dsl/model/role.ts";
import type { Pause, WakeCondition } from "../../task.ts";
import { Notifier } from "../../time/notifier.ts";
import { RunHistory } from "../history/run-history.ts";
import { activityOf, busiest } from "./activity.ts";
import type { Activity } from "./activity.ts";
import type { Notice } from "./notices.ts";

/**
 * The state of a `connect` run's connection to its server. For any other run, both fields are
 * false.
 * @tier everyday
 */
export interface RunConnection {
  /**
   * True once the server's `store` has the session (in a room that several clients share, this
   * client's seat), and every message that this side can currently send.
   */
  readonly isStored: boolean;
  /** True while the run has lost its connection and is trying to reconnect. */
  readonly isReconnecting: boolean;
}

/**
 * The part of a run that `useRun` reads. Each field is replaced when it changes. `Asked` is the
 * type of the protocol's prompts, and `Known` that of its steps' values.
 */
export interface RunProgress<Asked = Prompt, Known = Values> {
  /** The session's participants. Absent until the session is open. */
  readonly participants: Participants | undefined;
  /** The messages that the roles wait for, in all parallel blocks. A role that is busy has none. */
  readonly waits: readonly WakeCondition[];
  readonly connection?: RunConnection;
  /** True if every role waits for a message, a time or input, and none is computing. */
  readonly isWaiting?: boolean;
  /** The latest value of each step that the roles know, by label. */
  readonly values: Known;
  /** The prompts that wait for an answer. */
  readonly open: readonly Asked[];
  readonly watch: (listener: () => void) => () => void;
}

/**
 * The members that every run offers to a user interface. `Asked` is the type of the protocol's
 * prompts, `Known` that of its steps' values, and `Entry` that of the messages in its history.
 */
export interface FollowedRun<Asked = Prompt, Known = Values, Entry = HistoryEntry> {
  /**
   * Yields this device's notices from the start of the session to its end: its steps, the devices
   * that it waits for, and its deadlines.
   */
  readonly events: () => AsyncIterable<Notice>;
  /**
   * Yields the prompts of the actions that were passed as `ask`: the open ones, then each new one,
   * until the session ends.
   */
  readonly prompts: () => AsyncIterable<Asked>;
  /**
   * Yields the messages that this device's roles have sent or counted, including those of calls,
   * until the session ends. Each is yielded once, even across a restart, and its `status` stays
   * current.
   */
  readonly history: () => AsyncIterable<Entry>;
  /** @internal */
  readonly "~progress": RunProgress<Asked, Known>;
}

/**
 * Collects the notices, values, prompts and waits that a run's roles report, and notifies listeners
 * of each change.
 */
export class Progress implements RunProgress {
  participants: Participants | undefined;
  connection: RunConnection = { isStored: false, isReconnecting: false };
  values: Values = {};
  open: readonly Prompt[] = [];
  /**
   * True from the start of a run until its roles have reached the point where they stopped, and
   * show their prompts.
   */
  isReplaying = false;
  readonly history: RunHistory;
  readonly #notices: Notice[] = [];
  readonly #pauses = new Map<string, Pause | undefined>();
  /** The roles that have resumed from a wait and not yet paused again. */
  readonly #woken = new Set<string>();
  readonly #changes = new Notifier();
  readonly watch = this.#changes.watch;
  #isOver = false;
  /** The number of the run's oldest notices that `trim` has removed. */
  #trimmedCount = 0;
  #pendingAnswers = 0;

  constructor(history = new RunHistory()) {
    this.history = history;
  }

  get latest(): Notice | undefined {
    return this.#notices.at(-1);
  }

  get waits(): readonly WakeCondition[] {
    const conditions = this.pauses.flatMap((pause) => pause.wake?.() ?? []);
    return conditions.filter(({ kind, from }) => kind !== "EpochReached" && from.length > 0);
  }

  /** The combined activity of the roles. It is also `idle` if no role is running. */
  get activity(): Activity {
    return this.#woken.size > 0 ? "advancing" : busiest(this.pauses.map(activityOf));
  }

  /** True if every role waits for a message, a time or input, and none is computing. */
  get isWaiting(): boolean {
    const isWaiting = (pause: Pause): boolean =>
      pause.isAsking === true || activityOf(pause) === "idle";
    return this.pauses.length > 0 && this.pauses.every(isWaiting);
  }

  /** True if the roles are waiting, and no action or answer is about to become a message. */
  get isIdle(): boolean {
    const hasAction = this.pauses.some(({ attempts = [] }) => attempts.length > 0);
    return this.isWaiting && !hasAction && this.#pendingAnswers === 0;
  }

  /** Tracks a call of a prompt's `answer`, during which the run is not idle. */
  async answering(call: () => Promise<void>): Promise<void> {
    this.#pendingAnswers += 1;
    this.#changes.notify();
    try {
      await call();
    } finally {
      this.#pendingAnswers -= 1;
      this.#changes.notify();
    }
  }

  /** The wait at which each running role is paused. */
  get pauses(): readonly Pause[] {
    return [...this.#pauses.values()].filter((pause) => pause !== undefined);
  }

  /** The members of a run's handle that this object implements. */
  get followed(): FollowedRun {
    return {
      events: () => this.#events(),
      prompts: () => this.#prompts(),
      history: () => ({ [Symbol.asyncIterator]: () => this.history.entries() }),
      "~progress": this,
    };
  }

  /** Records that the session is open, and that its roles are starting or replaying. */
  begin(participants: Participants): void {
    this.participants = participants;
    this.isReplaying = true;
    this.#changes.notify();
  }

  endReplay(): void {
    this.isReplaying = false;
    this.history.endReplay();
    this.#changes.notify();
  }

  /** Updates `connection`, and notifies listeners if it has changed. */
  connect(next: RunConnection): void {
    const { isStored, isReconnecting } = this.connection;
    if (next.isStored === isStored && next.isReconnecting === isReconnecting) return;
    this.connection = next;
    this.#changes.notify();
  }

  tell(notice: Notice): void {
    this.#notices.push(notice);
    this.#changes.notify();
  }

  /** Keeps only the latest `count` notices. A reader that is further behind skips the others. */
  trim(count: number): void {
    this.#trimmedCount += this.#notices.splice(0, this.#notices.length - count).length;
  }

  /** Marks a role as running. Listeners are notified only at its next pause. */
  wake(role: string): void {
    this.#woken.add(role);
  }

  /** Records a role's current pause. Without `pause`, the role has stopped. */
  pause(role: string, pause?: Pause): void {
    this.#woken.delete(role);
    this.#pauses.set(role, pause);
    this.#changes.notify();
  }

  /** Sets the value of a step in `values`. */
  learn(label: string, value: unknown): void {
    this.values = { ...this.values, [label]: value };
    this.#changes.notify();
  }

  /** Removes these steps' entries from `values`, the step values that the run's roles know. */
  forget(labels: readonly string[]): void {
    this.values = Object.fromEntries(
      Object.entries(this.values).filter(([label]) => !labels.includes(label)),
    );
    this.#changes.notify();
  }

  /** Lists the prompt until its signal fires. */
  show(prompt: Prompt): void {
    prompt.signal.addEventListener("abort", () => {
      this.open = this.open.filter((each) => each !== prompt);
      this.#changes.notify();
    });
    this.open = [...this.open, prompt];
    this.#changes.notify();
  }

  /** Ends all iterators once they have yielded every item. */
  readonly end = (): void => {
    this.#isOver = true;
    this.history.end();
    this.#changes.notify();
  };

  #events(): AsyncIterable<Notice> {
    return this.#read(() => {
      let at = 0;
      return () => {
        at = Math.max(at, this.#trimmedCount);
        const notice = this.#notices[at - this.#trimmedCount];
        if (notice !== undefined) at += 1;
        return notice;
      };
    });
  }

  #prompts(): AsyncIterable<Prompt> {
    return this.#read(() => {
      const seen = new WeakSet<Prompt>();
      return () => {
        const prompt = this.open.find((each) => !seen.has(each));
        if (prompt !== undefined) seen.add(prompt);
        return prompt;
      };
    });
  }

  /**
   * Builds an async iterable that follows this object's changes.
   * @param cursor creates, for each reader, a function that returns its next item if one is
   * available
   */
  #read<Item>(cursor: () => () => Item | undefined): AsyncIterable<Item> {
    const changed = (): Promise<boolean> | undefined => {
      if (this.#isOver) return undefined;
      return new Promise((resolve) => {
        const stop = this.watch(() => {
          stop();
          resolve(true);
        });
      });
    };
    return {
      async *[Symbol.asyncIterator]() {
        for (const take = cursor(); ;) {
          const item = take();
          if (item !== undefined) yield item;
          else if ((await changed()) === undefined) return;
        }
      },
    };
  }
}
