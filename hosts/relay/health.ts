/** Whether the database answers. A load balancer needs a quick reply, however long the database's own deadline is. */
import type { TimeSource } from "../../runtime/time/time-source.ts";
import type { RelayContext } from "./logs.ts";
import { readSetting } from "./store/settings.ts";

const PATIENCE_MS = 2000;

/** Requests that overlap share one query. `clock` counts milliseconds. */
export function databaseProbe(
  { database, report }: RelayContext,
  clock: TimeSource,
): () => Promise<boolean> {
  let query: Promise<string | undefined> | undefined;
  return () =>
    new Promise((resolve) => {
      const cancel = clock.at(clock.epoch() + PATIENCE_MS, () => resolve(false), "deadline");
      query ??= readSetting(database, "version")
        .catch(report)
        .finally(() => (query = undefined));
      void query.then((version) => resolve(version !== undefined)).finally(cancel);
    });
}
