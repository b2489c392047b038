/** Writes session notices to an application's log. Notices contain no payloads. */
import type { Notice, Observer } from "./notices.ts";

type Write = (fields: object, message: string) => void;

/**
 * The methods that `loggingTo` needs from a logger. Pino has them.
 * @tier advanced
 */
export interface Logger {
  readonly debug: Write;
  readonly info: Write;
  readonly warn: Write;
}

const levels: Readonly<Record<Notice["kind"], keyof Logger>> = {
  computed: "debug",
  waiting: "debug",
  slept: "debug",
  wrote: "info",
  received: "info",
  returned: "info",
  blamed: "warn",
  aborted: "warn",
};

/**
 * Returns an `observe` function that writes each notice to the log.
 * @tier everyday
 */
export function loggingTo(logger: Logger): Observer {
  return (notice) => {
    // Also warn of values that could not be compared with the peers', and of an action's retry.
    const level = "uncompared" in notice || "attempt" in notice ? "warn" : levels[notice.kind];
    logger[level](notice, `${notice.step} ${notice.kind}`);
  };
}
