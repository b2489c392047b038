/**
 * A local HTTP server for the explorer page. It pushes reloads and live runs to the browser as
 * server-sent events.
 */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import type { Server, ServerResponse } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { errorMessage } from "../../dsl/support/built-ins.ts";
import { ProtocolError } from "../../dsl/index.ts";
import type { RandomBytes } from "../../dsl/index.ts";
import { listenRemedy } from "../../hosts/wire/address.ts";
import { toHex } from "../../runtime/crypto/hash.ts";
import { errorCode } from "../../runtime/platform/node-host.ts";
import type { ShownRun } from "./model.ts";

export interface ExplorerServer {
  readonly url: string;
  /** Rebuilds the page and makes the browser reload it. */
  readonly update: () => Promise<void>;
  /** Resolves with the error message if the page could not be built. */
  readonly failure: () => Promise<string | undefined>;
  /** Makes the browser replace the run at index `at`. */
  readonly show: (at: number, run: ShownRun) => void;
  readonly close: () => void;
}

interface BuiltPage {
  readonly page: string;
  /** The error message, if the build failed. `page` then displays it. */
  readonly failure?: string;
}

export async function startExplorer(
  makePage: () => Promise<BuiltPage>,
  port: number,
  random: RandomBytes,
): Promise<ExplorerServer> {
  const server = createServer();
  const bound = await listen(server, port);
  // The secret path keeps out other local users and web sites that use DNS rebinding, both of which
  // can reach the port.
  const path = `/${toHex(random(16))}/`;
  const listeners = new Set<ServerResponse>();
  // The latest message for each live run, by its index. A browser that connects later is sent these
  // first.
  const runs = new Map<number, string>();
  // Requests that arrive before the page is built wait for this promise.
  let made = makePage();
  server.on("request", (request, response) => {
    response.setHeader("cache-control", "no-store");
    if (request.url === `${path}changes`) {
      response.writeHead(200, { "content-type": "text/event-stream" });
      response.write(`\n${[...runs.values()].join("")}`);
      listeners.add(response);
      response.on("close", () => listeners.delete(response));
    } else if (request.url === path) {
      response.writeHead(200, { "content-type": "text/html; charset=utf-8" });
      void made.then(({ page }) => response.end(withLiveUpdates(page)));
    } else response.writeHead(404).end("Open the whole address that aura explore printed.");
  });
  return {
    url: `http://127.0.0.1:${bound}${path}`,
    update: async () => {
      made = makePage();
      await made;
      for (const each of listeners) each.write("data: changed\n\n");
    },
    failure: async () => (await made).failure,
    show: (at, run) => {
      const message = `event: run\ndata: ${JSON.stringify({ [at]: run })}\n\n`;
      if (runs.get(at) !== message) for (const each of listeners) each.write(message);
      runs.set(at, message);
    },
    close: () => {
      server.close();
      server.closeAllConnections();
    },
  };
}

/**
 * Listens on the loopback interface.
 * @returns the bound port
 */
async function listen(server: Server, port: number): Promise<number> {
  try {
    await once(server.listen(port, "127.0.0.1"), "listening");
  } catch (cause) {
    const what =
      errorCode(cause) === "EADDRINUSE"
        ? `port ${port} is in use`
        : `port ${port} cannot be used (${errorMessage(cause)})`;
    const todo = listenRemedy(cause);
    throw new ProtocolError({ code: "InvalidInput", what, todo, cause });
  }
  const address = server.address();
  return typeof address === "object" && address !== null ? address.port : port;
}

/**
 * Builds the page in a child process, because this process would reuse its cached copies of the
 * user's modules.
 * @param args the arguments of `aura explore`, without `--out`
 */
export function pageFor(args: readonly string[], cwd: string): Promise<BuiltPage> {
  const main = fileURLToPath(new URL("../main.js", import.meta.url));
  const folder = mkdtempSync(join(tmpdir(), "aura-explore-"));
  const file = join(folder, "page.html");
  return new Promise((resolve) => {
    execFile(
      process.execPath,
      [main, "explore", ...args, "--out", file],
      { cwd },
      (error, _, stderr) => {
        const failure = stderr.trim() || (error?.message ?? "");
        resolve(
          error === null
            ? { page: readFileSync(file, "utf8") }
            : { page: errorPage(failure), failure },
        );
        rmSync(folder, { recursive: true });
      },
    );
  });
}

/**
 * A script that forwards the server's events to the page as window events, which
 * `browser/hooks.tsx` handles.
 */
const liveUpdateScript = `<script>{
const changes = new EventSource("changes");
const tell = (name, detail) => dispatchEvent(new CustomEvent(name, { detail }));
changes.onmessage = () => { tell("aura:reload"); location.reload(); };
changes.onerror = () => tell("aura:offline");
changes.addEventListener("run", ({ data }) => tell("aura:runs", JSON.parse(data)));
}</script>`;

/**
 * Adds the live-update script to a page, and relaxes its Content Security Policy to allow
 * connections to this server only.
 */
function withLiveUpdates(page: string): string {
  return (
    page.replace("default-src 'none'", "default-src 'none'; connect-src 'self'") + liveUpdateScript
  );
}

function errorPage(text: string): string {
  const plain = text.replaceAll("&", "&amp;").replaceAll("<", "&lt;");
  return `<!doctype html><meta charset="utf-8"><title>aura explore</title><pre style="white-space: pre-wrap">${plain}</pre>`;
}

/**
 * Opens the URL in the default browser. Failure is ignored, because the URL has also been printed.
 */
export function openInBrowser(url: string): void {
  const [command, ...args] =
    process.platform === "darwin"
      ? ["open", url]
      : process.platform === "win32"
        ? ["cmd", "/c", "start", url]
        : ["xdg-open", url];
  // Keep secrets out of the browser's environment.
  const env = {
    ...process.env,
    AURA_PASSPHRASE: undefined,
    AURA_SECRET_KEY: undefined,
    AURA_PREVIOUS_KEYS: undefined,
    AURA_RELAY_DATABASE: undefined,
    PGPASSWORD: undefined,
  };
  spawn(command, args, { stdio: "ignore", detached: true, env })
    .on("error", () => undefined)
    .unref();
}
