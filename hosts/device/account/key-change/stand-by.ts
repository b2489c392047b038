/** Spreads follow-up work over the devices that could do it. */
import type { AccountContext } from "../context.ts";
import { ROUND_TRIP } from "./context.ts";

/** Gives the candidates ahead of this device time to do the work, so that one does it and none is indispensable. */
export async function standBy(
  { reconciler, time, device }: AccountContext,
  candidates: readonly string[],
  isTaken: () => boolean,
): Promise<void> {
  await reconciler.until(isTaken, {
    deadline: time.epoch() + 4 * ROUND_TRIP * candidates.indexOf(device.id),
  });
}
