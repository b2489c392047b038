/**
 * Finds the sessions that keep orphans, for a process that has `onOrphan`. They are never due by
 * themselves, so the sweeper would not wake them.
 */
import { versionFor } from "../../../runtime/session/open/versions.ts";
import type { ServiceContext } from "../options/context.ts";
import type { Manifest } from "../state/manifest.ts";
import { hasUnofferedOrphans, orphanTime } from "../state/orphans.ts";
import { isBlocked } from "../state/stall.ts";
import type { ManifestRow } from "./session-row.ts";

interface OrphanSearchOptions {
  readonly context: ServiceContext;
  readonly sessions: () => AsyncIterable<ManifestRow>;
  /** Makes a session's orphans due, and resolves when that work has begun. */
  readonly offer: (id: string) => Promise<unknown>;
}

const SEARCH_SECONDS = 30;

export class OrphanSearch {
  readonly #options: OrphanSearchOptions;
  /** The time before which `run` does nothing. */
  #runAt: number;

  constructor(options: OrphanSearchOptions) {
    this.#options = options;
    this.#runAt = options.context.settings.onOrphan === undefined ? Infinity : -Infinity;
  }

  /**
   * Offers the orphans if a search is due, and returns when to call this again.
   * @param isShared true if another process, without `onOrphan`, can keep new ones at any time
   */
  async run(isShared: boolean): Promise<number> {
    const { context, sessions, offer } = this.#options;
    const now = context.time.epoch();
    if (now < this.#runAt) return this.#runAt;
    // If the rest throws, the next attempt waits this long.
    this.#runAt = now + SEARCH_SECONDS;
    let [found, offered] = [0, 0];
    for await (const { id, manifest } of sessions()) {
      found += 1;
      if (!this.#needsOffer(manifest, now)) continue;
      await offer(id);
      if (++offered >= context.limits.wakesPerSecond) return (this.#runAt = now + 1);
    }
    if (found === 0 && !isShared) this.#runAt = Infinity;
    return this.#runAt;
  }

  #needsOffer(manifest: Manifest, now: number): boolean {
    if (hasUnofferedOrphans(manifest)) return true;
    // The sweeper repeats a failed call only for the versions that this process serves.
    const isUnswept = versionFor(this.#options.context.served, manifest.digest) === undefined;
    return isUnswept && orphanTime(manifest) <= now && !isBlocked(manifest);
  }
}
