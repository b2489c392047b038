/**
 * Derives a session's phase from its manifest. The phase is not stored, so the manifests of earlier
 * releases have one too.
 */
import { isGathering, isOpen } from "./manifest.ts";
import type { Manifest } from "./manifest.ts";
import { isBlocked } from "./stall.ts";

/**
 * The phases of a session: what each waits for, and the change that ends it.
 *
 * - `gathering` waits for its room to fill with clients. `advanceGathering` leads to `opening`.
 * - `opening` waits for the first event. `withEvents` leads to `running`.
 * - `running` waits for the steps of its roles and clients. `withSaveBegun` leads to `saving`, and
 *   `withRolesEnd` to `ending`.
 * - `saving` waits for the application's `save`. `withSaveDone` leads back to `running`, and
 *   `withRolesEnd` to `ending`.
 * - `ending` waits for its roles to stop, its clients' last events, and its callbacks.
 *   `withReported` leads to `ended`.
 * - `ended` waits for any `undo` or report that has failed, and for the end of its retention.
 * - `blocked` waits for the next attempt to resume its roles. `withAttemptBegun` leads to the phase
 *   that its other fields give.
 *
 * `withEnding` leads from any of the first three to `ending`. `withStall` leads from `running` or a
 * later phase to `blocked`. A room stays `running` after `withRolesEnd` while its clients have
 * steps left. If they fall silent, `withReported` ends it.
 */
export type Phase = "gathering" | "opening" | "running" | "saving" | "ending" | "ended" | "blocked";

export function phaseOf(manifest: Manifest): Phase {
  if (isBlocked(manifest)) return "blocked";
  if (manifest.reportedAt !== undefined) return "ended";
  if (isSaving(manifest)) return "saving";
  if (!isOpen(manifest)) return "ending";
  if (isGathering(manifest)) return "gathering";
  return manifest.isOpened === true ? "running" : "opening";
}

/**
 * Returns true if `save` has begun and no role has completed since. That includes a blocked
 * session, unless `save` itself threw.
 */
export function isSaving({ saved, isDone, failures }: Manifest): boolean {
  return saved !== undefined && !isDone && failures === undefined;
}
