/** The phase of a session. It follows from the stored fields, so that the heads of earlier releases have one too. */
import { isGathering, isOpen } from "./head.ts";
import type { Head } from "./head.ts";
import { isStalled } from "./stall.ts";

/**
 * | Phase | The session waits for | Then, by |
 * |---|---|---|
 * | `gathering` | its room to fill | `opening`, by `gathered` |
 * | `opening` | its first event | `running`, by `withEvents` |
 * | `running` | the steps of its roles and clients | `saving`, by `withSaveBegun`; `ending`, by `withRolesEnd` or once its room's clients have finished |
 * | `saving` | the application's `save` | `running`, by `withSaveDone`; `ending`, by `withRolesEnd` |
 * | `ending` | its roles to stop, its clients' last events, and its callbacks | `ended`, by `withReported` |
 * | `ended` | the end of its retention | |
 * | `stalled` | the next attempt to resume its roles | the phase that it was in, by `attempted` |
 *
 * `withEnding` leads from any of the first three to `ending`. `withStall` leads from `running` or a later phase to `stalled`.
 */
export type Phase = "gathering" | "opening" | "running" | "saving" | "ending" | "ended" | "stalled";

export function phaseOf(head: Head): Phase {
  if (isStalled(head)) return "stalled";
  if (head.reportedAt !== undefined) return "ended";
  if (isSaving(head)) return "saving";
  if (!isOpen(head)) return "ending";
  if (isGathering(head)) return "gathering";
  return head.isOpened === true ? "running" : "opening";
}

/** Whether `save` has begun, and no role has completed since. A stall does not change that. */
export function isSaving({ saved, isDone }: Head): boolean {
  return saved !== undefined && !isDone;
}
