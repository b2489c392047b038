/** A relay's periodic work: liveness checks, changes by other processes, and retention. */
import type { Clients } from "./clients.ts";
import { TICK_SECONDS } from "./connection.ts";
import type { DatabaseWatch } from "./database-watch.ts";
import type { Heartbeats } from "./heartbeats.ts";
import type { RelayContext } from "./logs.ts";
import { expireSome } from "./store/messages.ts";

/**
 * The interval of heartbeats to other relay processes, and of checks for changed credentials or a
 * restored database.
 */
const WATCH_SECONDS = 2;

/**
 * Starts the periodic tasks, and returns a function that stops their timers. Work in progress ends
 * when the database is closed.
 */
export function maintain(
  { database, metrics, time, report }: RelayContext,
  clients: Clients,
  watch: DatabaseWatch,
  heartbeats: Heartbeats,
  retentionSeconds: number,
): () => void {
  let expiring: Promise<void> | undefined;
  let shrinking: Promise<void> | undefined;
  let checks = 0;
  const expire = async (): Promise<void> => {
    while (!clients.isStopping) {
      const checksBefore = checks;
      const count = await expireSome(database, time.epoch() - retentionSeconds);
      // Stop once nothing is left to delete, unless a periodic check ran during the query. That
      // check has a later cutoff, and started no loop because this one was running.
      if (count === 0 && checks === checksBefore) return;
      metrics.expired.inc(count);
    }
  };
  const every = (seconds: number, task: () => unknown): (() => void) => {
    const run = (): void => {
      cancel = time.at(time.epoch() + seconds, run);
      task();
    };
    let cancel = time.at(time.epoch() + seconds, run);
    return () => cancel();
  };
  const timers = [
    every(WATCH_SECONDS, () => watch.check()),
    every(WATCH_SECONDS, () => database.isShared && heartbeats.beat()),
    every(TICK_SECONDS, () => {
      checks += 1;
      clients.checkLiveness();
      void clients.disconnectRevoked();
      if (retentionSeconds !== Infinity)
        expiring ??= expire()
          .catch(report)
          .finally(() => (expiring = undefined));
      shrinking ??= database
        .shrink(false)
        .catch(report)
        .finally(() => (shrinking = undefined));
    }),
  ];
  return () => timers.forEach((cancel) => cancel());
}
