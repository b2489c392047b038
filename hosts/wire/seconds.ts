/**
 * Converts clocks to seconds. In sessions between separate parties an epoch is always one second,
 * whatever each party's own clock counts.
 */
import { exactReadings, nowOf } from "../../runtime/time/time-source.ts";
import type { TimeSource } from "../../runtime/time/time-source.ts";

export function inSeconds(time: TimeSource): TimeSource {
  const { epochMs = 1000 } = time;
  // A clock without `fraction` only knows whole epochs, so its timers are rounded up to one.
  const isContinuous = time.fraction !== undefined;
  const now = (): number => (nowOf(time) * epochMs) / 1000;
  const seconds: TimeSource = {
    epoch: () => Math.floor(now()),
    fraction: () => (isContinuous ? now() % 1 : 0),
    at: (second, callback, order) => {
      const epoch = (second * 1000) / epochMs;
      return time.at(isContinuous ? epoch : Math.ceil(epoch), callback, order);
    },
  };
  // Lets `nowOf` read the time at once, instead of adding separate readings of `epoch` and
  // `fraction`.
  if (isContinuous) exactReadings.set(Object.freeze(seconds), now);
  return seconds;
}

/** Returns the first whole second by which `seconds` will have passed. */
export function secondAfter(time: TimeSource, seconds: number): number {
  return seconds === 0 ? time.epoch() : Math.ceil(nowOf(time)) + seconds;
}
