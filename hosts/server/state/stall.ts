/** A stored session that the server cannot run is stalled: it stays as it is, and is tried again. */
import type { Frame } from "../../wire/web-frames.ts";
import type { Head } from "./head.ts";

/** For a process that lacks the session's version: whether this client is to come back after the next deployment. */
export function awaitsVersion(head: Head, frame: Frame<"hello" | "resume">, now: number): boolean {
  const { ending, isDone, isAborted, room, wake, waits = [] } = head;
  if (ending !== undefined || (isDone && room === undefined)) return false;
  if (frame.type === "hello") return true;
  if (frame.isLeaving === true) return false;
  if (frame.isOutdated !== true) return true;
  // The version may have been dropped for good, and the client can start no other session until this one has ended.
  const isOverdue =
    wake !== 0 && waits.some(({ from, deadline }) => from.length > 0 && deadline < now);
  return isAborted !== true && !isOverdue && (room !== undefined || mayHaveActed(head));
}

function mayHaveActed({ hasActed, isBusy, saved }: Head): boolean {
  return hasActed === true || isBusy === true || saved !== undefined;
}
