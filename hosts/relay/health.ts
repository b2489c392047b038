/**
 * The database check of the `/health` endpoint. It has a short timeout of its own, since a load
 * balancer needs a quick reply.
 */
import type { TimeSource } from "../../runtime/time/time-source.ts";
import type { RelayContext } from "./logs.ts";
import { readSetting } from "./store/settings.ts";

const TIMEOUT_MS = 2000;

/**
 * Returns a function that tests whether the database answers. Overlapping calls share one query.
 * `clock` counts milliseconds.
 */
export function databaseProbe(
  { database, report }: RelayContext,
  clock: TimeSource,
): () => Promise<boolean> {
  let query: Promise<string | undefined> | undefined;
  return () =>
    new Promise((resolve) => {
      const cancel = clock.at(clock.epoch() + TIMEOUT_MS, () => resolve(false), "deadline");
      query ??= readSetting(database, "version")
        .catch(report)
        .finally(() => (query = undefined));
      void query.then((version) => resolve(version !== undefined)).finally(cancel);
    });
}
