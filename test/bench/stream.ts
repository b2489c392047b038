/** The memory of a stream on each kind of ledger, beside that of the same loop in one session. All devices share this process. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { changedBody } from "../../dsl/projection/script.ts";
import type { ScriptNode } from "../../dsl/projection/script.ts";
import { Home, createAccount, joinAccount } from "../../hosts/device/index.ts";
import { connect } from "../../hosts/client/index.ts";
import { serve } from "../../hosts/server/index.ts";
import { startRelay } from "../../hosts/relay/server.ts";
import { localAgents } from "../../runtime/index.ts";
import { localServer } from "../hosts/server/http.ts";
import type { Logger } from "../fixtures/protocols/feed/choreography.ts";
import { feed } from "../fixtures/protocols/feed/generated/feed.protocol.ts";
import { withSegmentsOf } from "../fixtures/protocols/feed/short.ts";

/** Runs `feed` until the signal fires. */
type Setting = (inputs: Logger, signal: AbortSignal, folder: string) => Promise<void>;

const LAST = Number(process.env["ITERATIONS"] ?? 8192);
const FIRST = Number(process.env["FIRST"] ?? LAST / 2);
/** Memory rises and falls with the segments, so each figure is the least within so many iterations. */
const SPAN = 512;

const settings: Readonly<Record<string, Setting>> = {
  localAgents: inProcess(feed),
  "Home, one account": onHomes(false),
  "Home, contacts": onHomes(true),
  serve: served(false),
  "serve, SQLite": served(true),
  "undo and commits": served(true, withWrites({ once: true, undo: () => 0, commits: true })),
  "undo alone": served(true, withWrites({ once: true, undo: () => 0 })),
  "one session (baseline)": inProcess(withSegmentsOf(Infinity, feed)),
};

export async function benchStream(print: (line: string) => void): Promise<void> {
  setFlagsFromString("--expose-gc");
  const collect: () => void = runInNewContext("gc");
  for (const [name, run] of Object.entries(settings)) {
    if (!name.includes(process.env["WORKLOAD"] ?? "")) continue;
    const [folder, end] = [mkdtempSync(join(tmpdir(), "stream-")), new AbortController()];
    let [first, last] = [Infinity, Infinity];
    const store = (value: number): number => {
      const isNear = (at: number): boolean => value <= at && value > at - SPAN;
      if (value % 64 !== 0 || !(isNear(FIRST) || isNear(LAST))) return value;
      // The second collection waits for the buffers of the first to be freed.
      collect();
      collect();
      const { heapUsed, arrayBuffers } = process.memoryUsage();
      if (isNear(FIRST)) first = Math.min(first, heapUsed + arrayBuffers);
      else last = Math.min(last, heapUsed + arrayBuffers);
      if (value > LAST - 64) end.abort();
      return value;
    };
    await run({ store }, end.signal, folder);
    rmSync(folder, { recursive: true, force: true });
    const [before, after] = [first, last].map((bytes) => (bytes / 1e6).toFixed(1));
    const growth = ((last - first) / (LAST - FIRST)).toFixed(0);
    print(
      `${name}: ${before} MB after ${FIRST} iterations, ${after} MB after ${LAST}; ${growth} bytes for each`,
    );
  }
}

/** `feed`, with these options on each message. */
function withWrites(options: object): typeof feed {
  const change = (node: ScriptNode): ScriptNode =>
    node.instruction === "WriteToLedger" ? { ...node, ...options } : node;
  const scripts = Object.entries(feed.scripts).map(
    ([role, script]) =>
      [role, { ...script, steps: changedBody(script.steps, (body) => body.map(change)) }] as const,
  );
  return { ...feed, scripts: { ...feed.scripts, ...Object.fromEntries(scripts) } };
}

function cancelled(result: Promise<unknown>): Promise<unknown> {
  return result.catch((error: { readonly reason?: string }) => {
    if (error.reason !== "Cancelled") throw error;
  });
}

function inProcess(protocol: typeof feed): Setting {
  return async (inputs, signal) => {
    const [ann, ben] = localAgents("ann", "ben");
    const participants = { sensor: "ann", log: "ben" };
    const run = ann.start(protocol, { participants, inputs, signal });
    ben.join(await ben.invitations(protocol).next(), { inputs });
    await cancelled(run.result);
  };
}

function onHomes(areContacts: boolean): Setting {
  return async (inputs, signal, root) => {
    const relay = await startRelay({ host: "127.0.0.1", port: 0, folder: join(root, "relay") });
    const [first, second] = [{ folder: join(root, "ann") }, { folder: join(root, "ben") }];
    await createAccount(first, "ann", relay.url);
    const ann = await Home.open({
      ...first,
      policy: { change: () => true },
      onError: console.error,
    });
    if (areContacts) await createAccount(second, "ben", relay.url);
    else await joinAccount(second, "ben", (await ann.invite()).code);
    const ben = await Home.open({ ...second, onError: console.error });
    ben.handle(feed, () => ({ inputs, onRun: () => undefined }), { with: ["contact"] });
    const participants = { sensor: ann.id, log: areContacts ? await ben.card() : ben.id };
    await cancelled(ann.start(feed, { participants, inputs, signal }).result);
    await Promise.all([ann.close(), ben.close()]);
    await relay.close();
  };
}

function served(hasStore: boolean, protocol = feed): Setting {
  return async (inputs, signal, store) => {
    const { server, url } = await localServer();
    const authenticate = (): string => "ann";
    const service = serve(protocol, {
      server,
      role: "log",
      inputs,
      authenticate,
      store: hasStore && store,
    });
    await cancelled(connect(protocol, { url, role: "sensor", inputs, signal }).result);
    await service.close();
    server.close();
  };
}
