/**
 * Calls the application's callbacks and reports their errors, so that none of them can crash the
 * server.
 */
import { inspect } from "node:util";
import { isError } from "../../../dsl/support/built-ins.ts";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { printable } from "../../../runtime/event/show.ts";
import { thrownCause } from "../../../runtime/session/actions/own-error.ts";
import { causeOf, withoutPasswords } from "../../../runtime/session/journal/cause.ts";
import { flushMicrotasks } from "../../../runtime/task.ts";
import { Notifier } from "../../../runtime/time/notifier.ts";
import { waitUntil } from "../../../runtime/time/wait-until.ts";
import { forLoggers } from "../../../runtime/value/loggable.ts";
import type { ServedSession, Settings } from "./serve-options.ts";
import { warn } from "../../../runtime/warning.ts";

type Client = ServedSession<unknown, unknown>;

export class Reporter {
  readonly #onError: Settings["onError"];
  /** The number of callbacks that have not returned yet. */
  #running = 0;
  /** Notifies each time that a callback has settled. */
  readonly returns = new Notifier();
  readonly #invoke: (callback: () => unknown) => unknown;

  /** @param invoke wraps each call of a callback */
  constructor({ onError }: Settings, invoke = (callback: () => unknown): unknown => callback()) {
    this.#onError = onError;
    this.#invoke = invoke;
  }

  get isBusy(): boolean {
    return this.#running > 0;
  }

  /**
   * Passes an error to `onError`, or else emits a process warning.
   * @param isRoutine true if a client caused the error, which then needs no warning
   */
  error(failure: unknown, client?: Client, isRoutine = false): void {
    const onError = this.#onError;
    if (onError === undefined)
      return void (isRoutine || warnOf(withSessionInMessage(failure, client)));
    const report = (): unknown => {
      try {
        return onError(failure, client && forLoggers(client));
      } catch (error) {
        // Retry without the client, since a generic error reporter may have an optional second
        // parameter of another type.
        if (
          client === undefined ||
          onError.length > 1 ||
          !isError(error) ||
          error.name !== "TypeError"
        )
          throw error;
        return onError(failure);
      }
    };
    this.track(report).catch((error: unknown) => {
      if (!isRoutine && error !== failure) warnOf(failure);
      warnOf(error);
    });
  }

  /** Calls a callback and reports its error. Never rejects. */
  call(callback: () => unknown, client: Client | undefined): Promise<void> {
    return this.track(callback).catch((error: unknown) => this.error(error, client));
  }

  /** Resolves when no callback is running. */
  async idle(): Promise<void> {
    // Check again after a moment, since a failed callback is followed by a call of `onError`.
    while (this.isBusy) await waitUntil(() => !this.isBusy, this.returns).then(flushMicrotasks);
  }

  /** Calls a callback and counts it as running until it settles. Rejects with its error. */
  async track(callback: () => unknown): Promise<void> {
    const running = new Promise((resolve) => resolve(this.#invoke(callback)));
    this.#running += 1;
    await running.finally(() => {
      this.#running -= 1;
      this.returns.notify();
    });
  }
}

/**
 * Adds the session's id and the cause to an error's message, since Node prints only the message of
 * a warning.
 */
function withSessionInMessage(failure: unknown, client: Client | undefined): unknown {
  if (client === undefined) return failure;
  const session = `Session ${printable(JSON.stringify(client.id ?? client.session))}`;
  if (!(failure instanceof ProtocolError))
    return new Error(withoutPasswords(`${session}: ${causeOf(failure)}`), { cause: failure });
  const cause = failure.cause === undefined ? undefined : thrownCause(failure);
  const quotesCause = failure.reason === "Stalled" || failure.reason === "Blocked";
  const appendsCause = cause !== undefined && !quotesCause;
  const message = withoutPasswords(
    `${session}: ${failure.message}${appendsCause ? ` Cause: ${cause}` : ""}`,
  );
  return Object.defineProperties(new ProtocolError(failure), {
    ...Object.getOwnPropertyDescriptors(failure),
    message: { value: message },
    stack: { value: failure.stack?.replace(failure.message, () => message) },
  });
}

function warnOf(error: unknown): void {
  warn(isError(error) ? error : inspect(error));
}
