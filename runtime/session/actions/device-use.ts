/** Tells whether a function may leave state on `device`. Only reads are observed: a write can hide behind any method. */
import type { RoleEnv } from "../role/role-env.ts";

/** For one call of an action or an `accept`. */
export class DeviceUse {
  readonly #env: RoleEnv;
  readonly #label: string;
  #hasRead = false;
  #hasReturned = false;

  constructor(env: RoleEnv, label: string) {
    this.#env = env;
    this.#label = label;
  }

  /** Whether the call has read `device`, or an earlier run shows that it will. */
  get mayLeaveState(): boolean {
    return this.#hasRead || this.#env.secret.journal.recovered(this.#key) !== undefined;
  }

  /** Calls the function, whose context calls `onRead`. */
  observe<Value>(call: (onRead: () => void) => Value): Value {
    const value = call(() => this.#noteRead());
    this.#hasReturned = true;
    return value;
  }

  get #key(): string {
    return `device ${this.#env.session.id} ${this.#label}`;
  }

  #noteRead(): void {
    const { inputs, secret, script, rules } = this.#env;
    // The built-in protocols, which follow format 1, ask people through `device`, and nobody answers twice.
    const isRebuilt = rules.comparesResults && script.rerun !== false && Object(inputs) === inputs;
    if (this.#hasRead || !isRebuilt) return;
    this.#hasRead = true;
    // A replay could not foresee a read that follows an `await`.
    if (this.#hasReturned) secret.journal.record(this.#key, "");
  }
}
