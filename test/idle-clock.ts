import { performance } from "node:perf_hooks";
import type { TimeSource } from "../runtime/index.ts";

/**
 * Real time for devices in this process that talk over real sockets. It advances only while the event loop waits, so
 * short epochs make a test quick, and a busy machine cannot make a device miss a deadline.
 */
export function idleClock(epochMs: number): TimeSource {
  const start = Date.now() - performance.nodeTiming.idleTime;
  const now = () => (start + performance.nodeTiming.idleTime) / epochMs;
  return {
    epochMs,
    epoch: () => Math.floor(now()),
    fraction: () => now() % 1,
    at(epoch, callback, order) {
      // A deadline comes after whatever arrives in the same turn of the event loop.
      let isLast = order !== "deadline";
      const arm = () => setTimeout(fire, Math.min(Math.max(epoch - now(), 0) * epochMs, 60_000));
      const fire = () => {
        const isDue = now() >= epoch;
        if (isDue && isLast) return callback();
        isLast ||= isDue;
        timer = arm();
      };
      let timer = arm();
      return () => clearTimeout(timer);
    },
  };
}
