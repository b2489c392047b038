/** A clock that a visitor can move forward, so that a booking takes minutes. Leave `time` out of a real server. */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { virtualClock, wallClock } from "aura-choreography/runtime";
import type { TimeSource } from "aura-choreography/runtime";

export interface DemoClock {
  readonly time: TimeSource;
  readonly today: () => Date;
  readonly skipDays: (days: number) => void;
}

/**
 * Returns a clock that follows real time, plus the skipped days.
 * @param file stores the skipped time, so that the clock does not go back at a restart
 */
export function demoClock(file: string): DemoClock {
  const real = wallClock({ epochMs: 1000 });
  let skipped = existsSync(file) ? Number(readFileSync(file, "utf8")) : 0;
  const time = virtualClock({ start: real.epoch() + skipped });
  const tick = (): void => time.advanceTo(real.epoch() + skipped);
  const follow = (): void => {
    tick();
    real.at(real.epoch() + 1, follow);
  };
  follow();
  return {
    time,
    today: () => new Date(time.epoch() * 1000),
    skipDays: (days) => {
      skipped += days * 86_400;
      writeFileSync(file, String(skipped));
      tick();
    },
  };
}
