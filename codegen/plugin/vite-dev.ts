/**
 * The plugin's behaviour under `vite dev`: it reloads the page after regenerating, and shows the
 * generator's errors in Vite's overlay.
 */
import { basename, dirname, resolve } from "node:path";
import type { VitePlugin } from "unplugin";
import { generatedFolder } from "../read/source.ts";
import type { BundlerResolve, Failure, LiveScripts, Refreshed } from "./live-scripts.ts";
import { lineAt } from "./sources.ts";
import { watchScripts } from "./watch.ts";

type Server = Parameters<Extract<VitePlugin["configureServer"], (...args: never) => unknown>>[0];

/** Combines `failures` into one Vite error, located at the first of them. */
export function errorOf(failures: readonly Failure[]) {
  const message = failures.map((failure) => failure.message).join("\n");
  const loc = failures[0]?.place;
  const at = loc && {
    id: loc.file,
    loc,
    frame: `${loc.line} | ${lineAt(loc)}\n${" ".repeat(String(loc.line).length)} | ${"^".padStart(loc.column)}`,
  };
  return { message, stack: "", plugin: "aura", ...at };
}

export class DevServer {
  readonly #server: Server;
  readonly #scripts: LiveScripts;
  /** False under Vitest, which runs both sides of a protocol in what Vite treats as a browser. */
  readonly #isBrowser: boolean;
  readonly #warned = new Set<string>();
  /** True if the last refresh left errors. */
  #hasFailed = false;

  constructor(server: Server, scripts: LiveScripts) {
    this.#server = server;
    this.#scripts = scripts;
    this.#isBrowser = !server.config.plugins.some(({ name }) => name.startsWith("vitest"));
    this.#report(scripts.refresh());
    server.ws.on("connection", () => this.#showOverlay());
    if (server.config.server.watch === null) return;
    const stop = watchScripts(scripts, {
      refreshed: (result) => this.#report(result),
      failed: (error) => server.config.logger.error(`[aura] ${String(error)}`),
    });
    // Stop watching when this server's own watcher closes. A plugin hook cannot do it: on a
    // restart, Vite sets up the new server before it closes the old one.
    const close = server.watcher.close.bind(server.watcher);
    server.watcher.close = () => {
      stop();
      return close();
    };
  }

  /**
   * Returns the generator's current failures if `id` is a generated module, which may then be
   * stale.
   */
  failuresFor(id: string): readonly Failure[] {
    return basename(dirname(id)) === generatedFolder ? this.#scripts.failures : [];
  }

  /**
   * Returns a failure if the module `id`, which the browser has requested, holds the actions of a
   * role that runs on the server.
   */
  leaksIn(id: string): readonly Failure[] {
    return this.#isBrowser
      ? this.#scripts.served.leaksIn([id]).map((message) => ({ message }))
      : [];
  }

  /** Returns the imports that Vite takes from other code than a digest, if `id` is a generated module. */
  async misresolvedFor(id: string, bundler: BundlerResolve): Promise<readonly Failure[]> {
    return basename(dirname(id)) === generatedFolder ? this.#scripts.misresolved(bundler) : [];
  }

  /**
   * Regenerates the scripts before Vite handles a change to `file`.
   * @returns an empty list of modules to update, while the overlay shows an error
   * @param read waits until an editor has filled the file
   */
  async changed(file: string, read: () => unknown): Promise<[] | undefined> {
    if (!this.#scripts.files.includes(resolve(file))) return undefined;
    // The file may be gone again, which the refresh then reports.
    await Promise.resolve(read()).catch(() => undefined);
    this.#report(this.#scripts.refresh());
    return this.#hasFailed ? [] : undefined;
  }

  /**
   * Logs the errors and warnings after a refresh, if they are new (`hasNews`). If the scripts or
   * the errors changed, it invalidates Vite's modules, and shows the overlay or reloads the page.
   */
  #report({ changes, hasNews }: Refreshed): void {
    const { failures, warnings } = this.#scripts;
    const { config, moduleGraph, ws } = this.#server;
    if (hasNews) for (const { message } of failures) config.logger.error(`[aura] ${message}`);
    if (hasNews) this.#warned.clear();
    this.#warn(warnings);
    const isFailing = failures.length > 0;
    if (changes.length === 0 && isFailing === this.#hasFailed && !(hasNews && isFailing)) return;
    this.#hasFailed = isFailing;
    moduleGraph.invalidateAll();
    if (isFailing) this.#showOverlay();
    else if (ws.clients.size > 0) ws.send({ type: "full-reload" });
  }

  #showOverlay(): void {
    const { failures } = this.#scripts;
    const { ws } = this.#server;
    // Without a client Vite would keep the error for the next one, even if it is fixed by then.
    if (failures.length > 0 && ws.clients.size > 0)
      ws.send({ type: "error", err: errorOf(failures) });
  }

  #warn(warnings: readonly string[]): void {
    for (const warning of warnings) {
      if (!this.#warned.has(warning)) this.#server.config.logger.warn(`[aura] ${warning}`);
      this.#warned.add(warning);
    }
  }
}
