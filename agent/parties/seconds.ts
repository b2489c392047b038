/** Between parties an epoch is a second, whatever each one's clock counts. */
import type { TimeSource } from "../../runtime/time/time-source.ts";

export function inSeconds(time: TimeSource): TimeSource {
  const { epochMs = 1000 } = time;
  return {
    epoch: () => Math.floor((time.epoch() * epochMs) / 1000),
    at: (second, callback, order) => time.at(Math.ceil((second * 1000) / epochMs), callback, order),
  };
}
