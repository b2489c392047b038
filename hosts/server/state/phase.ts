/**
 * Derives a session's phase from its manifest. The phase is not stored, so the manifests of earlier
 * releases have one too.
 */
import { isGathering, isOpen } from "./manifest.ts";
import type { Manifest } from "./manifest.ts";
import { isStalled } from "./stall.ts";

/**
 * | Phase | The session waits for | Then, by |
 * |---|---|---|
 * | `gathering` | its room to fill | `opening`, by `gathered` |
 * | `opening` | its first event | `running`, by `withEvents` |
 * | `running` | the steps of its roles and clients | `saving`, by `withSaveBegun`; `ending`, by `withRolesEnd` |
 * | `saving` | the application's `save` | `running` or `ending`, by `withSaveDone` or `withRolesEnd` |
 * | `ending` | its roles to stop, its clients' last events, and its callbacks | `ended`, by `withReported` |
 * | `ended` | any `undo` or report that has failed, and the end of its retention | |
 * | `stalled` | the next attempt to resume its roles | the phase of its other fields, by `attempted` |
 *
 * `withEnding` leads from any of the first three to `ending`. `withStall` leads from `running` or a later phase to `stalled`.
 * A room stays `running` after `withRolesEnd` while its clients have steps left. If they fall silent, `withReported` ends it.
 */
export type Phase = "gathering" | "opening" | "running" | "saving" | "ending" | "ended" | "stalled";

export function phaseOf(manifest: Manifest): Phase {
  if (isStalled(manifest)) return "stalled";
  if (manifest.reportedAt !== undefined) return "ended";
  if (isSaving(manifest)) return "saving";
  if (!isOpen(manifest)) return "ending";
  if (isGathering(manifest)) return "gathering";
  return manifest.isOpened === true ? "running" : "opening";
}

/**
 * Returns true if `save` has begun and no role has completed since. That includes a stalled
 * session, unless `save` itself threw.
 */
export function isSaving({ saved, isDone, failures }: Manifest): boolean {
  return saved !== undefined && !isDone && failures === undefined;
}
