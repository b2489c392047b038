/**
 * Detects whether a user's function may leave state on `device`, the private inputs. That state is
 * lost in a restart, so the replay must call such a function again. Any read of `device` counts,
 * because any of its methods can hide a write.
 */
import type { RoleEnv } from "../role/role-env.ts";
import { reruns } from "./call-kind.ts";

/**
 * Tracks the use of `device` by one call of a user's function: a step's action, or the `accept`
 * that validates a received message.
 */
export class DeviceUse {
  readonly #env: RoleEnv;
  readonly #label: string;
  #hasRead = false;
  /** Whether the function's synchronous part has ended. An async function may still be running. */
  #hasReturned = false;

  constructor(env: RoleEnv, label: string) {
    this.#env = env;
    this.#label = label;
  }

  /**
   * True if the call may change `device`, the role's private inputs: it has read them, or an earlier
   * run shows that it will. A restart loses such a change, so a replay must repeat the call.
   */
  get mayLeaveState(): boolean {
    return this.#hasRead || this.#env.secret.journal.recovered(this.#key) !== undefined;
  }

  /**
   * Calls the user's function, passing it the callback that its context must invoke when `device`
   * is read.
   */
  observe<Value>(call: (onRead: () => void) => Value): Value {
    const value = call(() => this.#noteRead());
    this.#hasReturned = true;
    return value;
  }

  get #key(): string {
    return `device ${this.#env.session.id} ${this.#label}`;
  }

  #noteRead(): void {
    const { inputs, secret, rules } = this.#env;
    // Ignore the read if a replay repeats nothing, or `device` is a primitive. Also ignore
    // format 1 scripts, such as the built-in protocols: they ask people through `device`, and a
    // person must not be asked twice.
    const replayRebuildsState =
      rules.comparesResults && reruns(this.#env) && Object(inputs) === inputs;
    if (this.#hasRead || !replayRebuildsState) return;
    this.#hasRead = true;
    // Journal a read that happens after the function's first `await`. A replay must know in advance
    // that the call will read `device`, in order to wait for it.
    if (this.#hasReturned) secret.journal.record(this.#key, "");
  }
}
