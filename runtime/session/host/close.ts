/**
 * Graceful shutdown: lets the running actions finish before a device closes. If the process exits
 * during one, its answer is not journalled, and nobody knows whether its side effect happened. A
 * device can have several hosts, each of which runs its roles on one ledger.
 */
import { flushMicrotasks } from "../../task.ts";
import type { TimeSource } from "../../time/time-source.ts";
import { waitUntil } from "../../time/wait-until.ts";
import type { Settlement } from "./settlement.ts";

/**
 * Stops new actions from starting, and waits up to `ms` for the running ones. A `once` action that
 * is still running then is reported with an unknown outcome.
 * @param all returns each host's `Settlement`, which tracks its side effects. It is called
 * repeatedly, because sessions with contacts come and go
 * @param clocks the wait ends as soon as one of these clocks has advanced by `ms`
 */
export async function closeHosts(
  all: () => readonly Settlement[],
  ms: number,
  clocks: readonly TimeSource[],
): Promise<void> {
  const cancels: (() => void)[] = [];
  let isTimeUp = ms === 0;
  const over = new Promise<void>((resolve) => {
    const end = (): void => resolve(void (isTimeUp = true));
    for (const clock of clocks)
      cancels.push(clock.at(clock.epoch() + Math.ceil(ms / (clock.epochMs ?? 1000)) + 1, end));
  });
  for (;;) {
    for (const each of all()) each.hold();
    // Yield, so that a role that was just cancelled can write its abort, and one that has its
    // answer can send it.
    await flushMicrotasks();
    const busy = all().filter(({ delaysClose }) => delaysClose);
    if (isTimeUp || busy.length === 0) break;
    await Promise.race([over, Promise.all(busy.map(untilClosable))]);
  }
  for (const cancel of cancels) cancel();
  for (const each of all()) each.abandon();
}

function untilClosable(host: Settlement): Promise<boolean> {
  const watch = (wake: () => void): (() => void) => {
    const stops = [host.watch(wake), host.callbacks.changes.watch(wake)];
    return () => stops.forEach((stop) => stop());
  };
  return waitUntil(() => !host.delaysClose, { watch });
}
