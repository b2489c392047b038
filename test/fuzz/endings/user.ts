/** The application's side of a fuzzed session: functions that answer at once, slowly, on their signal, or never. */
import { accepted } from "../../../dsl/model/action.ts";
import type { Awaitable, Verdict } from "../../../dsl/model/action.ts";
import type { Chance } from "../../../runtime/simulator/world/chance.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import type { Witness } from "./witness.ts";

/** What the fuzzer reads of an action's context. */
export interface Context {
  readonly device: { readonly user: User };
  readonly session: string;
  readonly idempotencyKey: string;
  readonly signal: AbortSignal;
}

export interface UserOptions {
  readonly device: string;
  readonly witness: Witness;
  readonly chance: Chance;
  readonly time: TimeSource;
  /** Why the action must not start now, if the device has or could have read the session's end. */
  readonly endKnown: (once: boolean) => string | undefined;
  /** Called as each function starts and finishes, so that a harness can cause a fault at that moment. */
  readonly onPoint?: () => void;
}

/** How often a function behaves in each way. */
const behaviours = { now: 24, soon: 6, slow: 7, dismissed: 1, stalled: 1, throws: 1 } as const;
const drawn = Object.entries(behaviours).flatMap(([name, weight]) =>
  Array.from({ length: weight }, () => name as keyof typeof behaviours),
);

/** The functions of one process. A class instance, so that it is passed again after a restart instead of being stored. */
export class User {
  readonly #options: UserOptions;
  isDead = false;

  constructor(options: UserOptions) {
    this.#options = options;
  }

  /** The process has crashed: its functions never finish. */
  kill(): void {
    this.isDead = true;
  }

  act(context: Context, step: string, once: boolean, answer: unknown): Awaitable<unknown> {
    const { device, witness, endKnown } = this.#options;
    const { session, idempotencyKey, signal } = context;
    const finish = witness.started({ device, session, step, idempotencyKey, once }, endKnown(once));
    return this.#behave(() => (finish(answer, signal.aborted), answer), signal);
  }

  accept(): Awaitable<Verdict> {
    return this.#behave(() => accepted);
  }

  /** A `save` that calls `onSaved` if it succeeds. */
  save(onSaved: () => void): Awaitable<void> {
    return this.#behave(onSaved);
  }

  #behave<Answer>(answer: () => Answer, signal?: AbortSignal): Awaitable<Answer> {
    const { chance, time, onPoint } = this.#options;
    const behaviour = drawn[chance.below(drawn.length)];
    const epochs = chance.between(1, 12);
    onPoint?.();
    if (behaviour === "now") return answer();
    return new Promise((resolve, reject) => {
      const finish = (): void => {
        if (this.isDead) return;
        if (behaviour === "throws" || behaviour === "dismissed") reject(new Error(behaviour));
        else resolve(answer());
        onPoint?.();
      };
      if (behaviour === "soon") queueMicrotask(finish);
      else if (behaviour === "dismissed") signal?.addEventListener("abort", finish);
      else if (behaviour !== "stalled") time.at(time.epoch() + epochs, finish);
    });
  }
}
