/**
 * The promise that `Home.status` returns. React needs the same object for as long as the status is
 * unchanged, while a caller that awaits it needs the status as of its call. So `value` holds the
 * cached status, and `then` follows the latest computation.
 */
import type { HomeStatus } from "./status.ts";

export class StatusPromise extends Promise<HomeStatus> {
  static override readonly [Symbol.species]: PromiseConstructor = Promise;
  /** With `value`, this lets React's `use` read the promise without suspending. */
  readonly status = "fulfilled";
  readonly value: HomeStatus;
  latest: Promise<HomeStatus>;

  constructor(value: HomeStatus) {
    super((resolve) => resolve(value));
    this.value = value;
    this.latest = Promise.resolve(value);
  }

  override then<Value = HomeStatus, Failure = never>(
    onValue?: ((status: HomeStatus) => Value | PromiseLike<Value>) | null,
    onError?: ((error: unknown) => Failure | PromiseLike<Failure>) | null,
  ): Promise<Value | Failure> {
    return this.latest.then(onValue, onError);
  }
}
