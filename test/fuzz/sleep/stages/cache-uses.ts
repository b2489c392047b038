/** Records how the servers of a story use their caches, and can keep notices of writes from cached copies. */
import { vi } from "vitest";
import * as options from "../../../../hosts/server/options/check-options.ts";
import { RoleRunner } from "../../../../hosts/server/roles/runner.ts";
import { ServerSession } from "../../../../hosts/server/session/server-session.ts";

/** Cached roles have continued, or a call has taken a copy that another process had overtaken. */
type Use = "resumed" | "outdated";

const { contextOf } = options;

export class CacheUses {
  readonly #uses = new Set<Use>();
  readonly #spies: readonly { mockRestore(): void }[];

  constructor(losesNotices: boolean) {
    const uses = this.#uses;
    const overtaken = new WeakSet<ServerSession>();
    const hear = Reflect.get(ServerSession.prototype, "hear");
    const revive = Reflect.get(ServerSession.prototype, "revive");
    const unsuspend = Reflect.get(RoleRunner.prototype, "unsuspend");
    this.#spies = [
      // A copy must outlast the other process's turn, which takes a whole round.
      vi.spyOn(options, "contextOf").mockImplementation((...given) => {
        const context = contextOf(...given);
        return losesNotices ? { ...context, seconds: { ...context.seconds, cache: 600 } } : context;
      }),
      vi.spyOn(RoleRunner.prototype, "unsuspend").mockImplementation(function (this: RoleRunner) {
        uses.add("resumed");
        unsuspend.call(this);
      }),
      vi.spyOn(ServerSession.prototype, "revive").mockImplementation(function (
        this: ServerSession,
      ) {
        if (overtaken.delete(this)) uses.add("outdated");
        revive.call(this);
      }),
      vi.spyOn(ServerSession.prototype, "hear").mockImplementation(function (
        this: ServerSession,
        version,
      ) {
        if (losesNotices && !this.isResident) overtaken.add(this);
        else hear.call(this, version);
      }),
    ];
  }

  /** The uses since the last call. */
  take(): readonly Use[] {
    const uses = [...this.#uses];
    this.#uses.clear();
    return uses;
  }

  close(): void {
    for (const spy of this.#spies) spy.mockRestore();
  }
}
