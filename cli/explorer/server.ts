/** Shows the explorer's page in a browser of this machine, and again after each change of the protocol. */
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
  /** Makes the page again, and has the browser show it. */
  readonly update: () => Promise<void>;
  /** Why no page could be made, where that is so. */
  readonly failure: () => Promise<string | undefined>;
  /** Has the browser show this in the place of the run with that number. */
  readonly show: (at: number, run: ShownRun) => void;
  readonly close: () => void;
}

interface MadePage {
  readonly page: string;
  readonly failure?: string;
}

export async function startExplorer(
  makePage: () => Promise<MadePage>,
  port: number,
  random: RandomBytes,
): Promise<ExplorerServer> {
  const server = createServer();
  const bound = await listen(server, port);
  // Other users of this machine reach the port, and so do web sites, by DNS rebinding. Neither can guess the path.
  const path = `/${toHex(random(16))}/`;
  const listeners = new Set<ServerResponse>();
  const runs = new Map<number, string>();
  // Whoever asks before it is there waits for it.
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
      void made.then(({ page }) => response.end(following(page)));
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

/** @returns the port that it has got */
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
 * The page, made in a process of its own: this one would see modules as they were first.
 *
 * @param args what `aura explore` is given, without where to write
 */
export function pageFor(args: readonly string[]): Promise<MadePage> {
  const main = fileURLToPath(new URL("../main.js", import.meta.url));
  const folder = mkdtempSync(join(tmpdir(), "aura-explore-"));
  const file = join(folder, "page.html");
  return new Promise((resolve) => {
    execFile(process.execPath, [main, "explore", ...args, "--out", file], (error, _, said) => {
      const failure = said.trim();
      resolve(
        error === null
          ? { page: readFileSync(file, "utf8") }
          : { page: errorPage(failure), failure },
      );
      rmSync(folder, { recursive: true });
    });
  });
}

/** Passes on to the page what the server says: see `browser/hooks.tsx`. */
const follower = `<script>{
const changes = new EventSource("changes");
const tell = (name, detail) => dispatchEvent(new CustomEvent(name, { detail }));
changes.onmessage = () => { tell("aura:reload"); location.reload(); };
changes.onerror = () => tell("aura:offline");
changes.addEventListener("run", ({ data }) => tell("aura:runs", JSON.parse(data)));
}</script>`;

/** The page, which may hear of changes from this server, and from nobody else. */
function following(page: string): string {
  return page.replace("default-src 'none'", "default-src 'none'; connect-src 'self'") + follower;
}

function errorPage(text: string): string {
  const plain = text.replaceAll("&", "&amp;").replaceAll("<", "&lt;");
  return `<!doctype html><meta charset="utf-8"><title>aura explore</title><pre style="white-space: pre-wrap">${plain}</pre>`;
}

/** Asks the machine to show it; whoever has no browser here has the address. */
export function openInBrowser(url: string): void {
  const [command, ...args] =
    process.platform === "darwin"
      ? ["open", url]
      : process.platform === "win32"
        ? ["cmd", "/c", "start", url]
        : ["xdg-open", url];
  const env = {
    ...process.env,
    AURA_PASSPHRASE: undefined,
    AURA_SECRET_KEY: undefined,
    PGPASSWORD: undefined,
  };
  spawn(command, args, { stdio: "ignore", detached: true, env })
    .on("error", () => undefined)
    .unref();
}
