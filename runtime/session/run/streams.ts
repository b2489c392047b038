/** Lets the rest of the process run beside a stream whose steps never have to wait. */
import type { Task } from "../../task.ts";
import { abortWatch } from "../../wait/aborts.ts";
import { waitFor } from "../../wait/watch.ts";
import type { Stages } from "./stages.ts";

/** A stream pauses after this many instructions. */
export const BURST = 64;

/** Returns at the clock's next turn. */
export function* pause({ abort, env: { time }, step }: Stages): Task<void> {
  let isDue = false;
  yield* waitFor({
    ...abortWatch(abort.waitAt(step)),
    check: () => isDue || undefined,
    listen: (wake) => time.at(time.epoch(), () => ((isDue = true), wake())),
  });
}
