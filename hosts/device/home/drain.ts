/** Lets the side effects that are running finish before a device closes. */
import type { Effects } from "../../../runtime/session/journal/effects.ts";
import { aMoment } from "../../../runtime/task.ts";
import { epochsOf } from "../../../runtime/time/durations.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import type { HomeOptions } from "./options.ts";

/** @throws ProtocolError `InvalidInput` for an invalid duration */
export function closeTimeoutMs({ closeTimeout = "10s", time }: HomeOptions): number {
  return epochsOf("closeTimeout", closeTimeout, time, { min: 0 }) * (time.epochMs ?? 1000);
}

/**
 * @param all called again later, because sessions with contacts come and go
 * @param clocks the first to reach the limit ends the wait
 */
export async function drainEffects(
  all: () => readonly Effects[],
  ms: number,
  clocks: readonly TimeSource[],
): Promise<void> {
  const cancels: (() => void)[] = [];
  let isOver = ms === 0;
  const over = new Promise<void>((resolve) => {
    const end = (): void => resolve(void (isOver = true));
    for (const clock of clocks)
      cancels.push(clock.at(clock.epoch() + Math.ceil(ms / (clock.epochMs ?? 1000)) + 1, end));
  });
  for (;;) {
    for (const effects of all()) effects.hold();
    // A role that was just cancelled writes its abort, and one that has its answer sends it.
    await aMoment();
    const busy = all().filter(({ isBusy }) => isBusy);
    if (isOver || busy.length === 0) break;
    await Promise.race([over, Promise.all(busy.map((effects) => effects.drained()))]);
  }
  for (const cancel of cancels) cancel();
  for (const effects of all()) effects.abandon();
}
