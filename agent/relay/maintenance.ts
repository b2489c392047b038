/** A relay's periodic work: liveness checks, revocations by other processes, and retention. */
import { soon } from "../../runtime/time/wall-clock.ts";
import type { Clients } from "./clients.ts";
import { CHECK_SECONDS } from "./connection.ts";
import type { RelayContext } from "./logs.ts";
import { expireSome } from "./store/messages.ts";

/** Returns how to stop. */
export function maintain(
  { database, metrics, time, report }: RelayContext,
  clients: Clients,
  retentionSeconds: number,
): () => Promise<void> {
  let expiring: Promise<void> | undefined;
  let checks = 0;
  const expire = async (): Promise<void> => {
    while (!clients.isStopping) {
      const checksBefore = checks;
      const count = await expireSome(database, time.epoch() - retentionSeconds);
      // A check that fell due during the query has a later cutoff, and relies on this loop.
      if (count === 0 && checks === checksBefore) return;
      metrics.expired.inc(count);
      await new Promise<void>(soon);
    }
  };
  const run = (): void => {
    cancel = time.at(time.epoch() + CHECK_SECONDS, run);
    checks += 1;
    clients.checkLiveness();
    void clients.disconnectRevoked();
    if (retentionSeconds !== Infinity)
      expiring ??= expire()
        .catch(report)
        .finally(() => (expiring = undefined));
  };
  let cancel = time.at(time.epoch() + CHECK_SECONDS, run);
  return async () => {
    cancel();
    await expiring;
  };
}
