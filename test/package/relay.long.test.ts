/** `aura relay` as real processes: kills, a graceful stop, TLS and the credential commands. */
import { execFile } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { expect, onTestFinished, test } from "vitest";
import { WebSocket } from "ws";
import { Home, createAccount, joinAccount } from "../../hosts/device/index.ts";
import { bookseller } from "../fixtures/protocols/bookseller/generated/bookseller.protocol.ts";
import { wallClock } from "../../runtime/index.ts";
import {
  bytesOf,
  clientOf,
  eventually,
  follow,
  readAll,
  temporaryFolder,
} from "../hosts/relay/harness.ts";
import { selfSigned } from "../hosts/relay/certificate.ts";
import { Postgres } from "../hosts/relay/postgres.ts";
import { relayProcess } from "../hosts/relay/process.ts";
import { sized } from "../seed.ts";
import { testWith } from "../tools.ts";

const run = promisify(execFile);

/** Opens a device at each URL, and returns how to run a session between them. */
async function twoDevices([first, second]: readonly string[]) {
  const [root, time] = [temporaryFolder(), wallClock({ epochMs: 200 })];
  const open = async (name: string, relay?: string): Promise<Home> => {
    const home = await Home.open({
      folder: join(root, name),
      relay,
      time,
      policy: { change: () => true },
      onError: console.info,
    });
    onTestFinished(() => home.close());
    return home;
  };
  await createAccount({ folder: join(root, "a") }, "a", first);
  const buyer = await open("a");
  const { code, withdraw } = await buyer.invite();
  await joinAccount({ folder: join(root, "b") }, "b", code);
  await withdraw();
  const inputs = {
    title: "Dune",
    address: "Home",
    budget: 900,
    prices: new Map([["Dune", 800]]),
    nextDelivery: "2030-01-07",
  };
  (await open("b", second)).handle(bookseller, () => ({ inputs }));
  return () =>
    buyer.start(bookseller, { participants: { buyer: "a", seller: "b" }, inputs, pace: 1000 })
      .result;
}

/** Kills relays, and the database after every tenth kill, while two clients append and two devices run sessions. */
async function survives(kills: number, postgres?: Postgres): Promise<void> {
  const args = [
    "--folder",
    temporaryFolder(),
    ...(postgres === undefined ? [] : ["--database", await postgres.fresh()]),
  ];
  const relays = await Promise.all(
    Array.from({ length: postgres === undefined ? 1 : 2 }, () => relayProcess(args)),
  );
  const urls = [0, 1].map((n) => relays[n % relays.length]?.url ?? "");
  const [clients, session] = [urls.map((url) => clientOf(url)), await twoDevices(urls)];
  const live = clients.map((client) => follow(client, "log"));
  const [acknowledged, results, done] = [
    clients.map((): string[] => []),
    [await session()],
    new AbortController(),
  ];
  const repeat = async (ms: number, work: (n: number) => Promise<unknown>): Promise<void> => {
    for (let n = 0; !done.signal.aborted; n += 1) await Promise.all([work(n), sleep(ms)]);
  };
  const load = Promise.all([
    repeat(500, async () => results.push(await session())),
    ...clients.map((client, at) =>
      repeat(10, (n) =>
        client
          .append("log", bytesOf(`${at}-${n}`))
          .then(() => acknowledged[at]?.push(`${at}-${n}`)),
      ),
    ),
  ]);
  for (let kill = 0; kill < kills; kill += 1) {
    const at = kill % relays.length;
    const before = acknowledged[at]?.length ?? 0;
    await eventually(() => acknowledged[at]?.length).toBeGreaterThan(before + 5);
    await relays[at]?.kill();
    if (kill % 10 === 0) await postgres?.crash().then(() => postgres.start());
    relays[at] = await relayProcess(args, new URL(urls[at] ?? "").port);
  }
  done.abort();
  await load;
  const { texts } = await readAll(clientOf(urls[0] ?? ""), "log");
  expect(texts.toSorted()).toEqual(acknowledged.flat().toSorted());
  for (const seen of live) await eventually(() => seen).toEqual(texts);
  expect(results).toEqual(results.map(() => results[0]));
  console.info(`${kills} kills, ${texts.length} acknowledged messages, ${results.length} sessions`);
}

test("a killed relay on SQLite loses no acknowledged message", () => survives(sized(1, 20)));

testWith("PostgreSQL")("two relays on PostgreSQL survive kills and database crashes", async () => {
  const postgres = await Postgres.create();
  onTestFinished(() => postgres.remove());
  await survives(sized(2, 100), postgres);
});

test("connections that load Automerge at the same time initialise it once", async () => {
  const program = `
    import { loadAutomerge } from "./dist/hosts/wire/automerge-wasm.js";
    const { instantiate } = WebAssembly;
    WebAssembly.instantiate = (...args) => (args[0].length > 1e6 && console.log("loaded"), instantiate(...args));
    await Promise.all([loadAutomerge(), loadAutomerge()]);`;
  expect((await run(process.execPath, ["--input-type=module", "-e", program])).stdout).toBe(
    "loaded\n",
  );
});

testWith("openssl")("serves an issued token over TLS, and stops gracefully", async () => {
  const folder = temporaryFolder();
  const { cert, key } = await selfSigned(folder);
  const { url, kill } = await relayProcess([
    "--folder",
    folder,
    "--tls-cert",
    cert,
    "--tls-key",
    key,
    "--retention",
    "12h",
  ]);
  const aura = async (...args: string[]) =>
    (await run(process.execPath, ["aura.js", "relay", ...args, "--folder", folder])).stdout;
  const token = await aura("issue", "ada@example.org", "--quota", "1.5GB");
  expect(await aura("list")).toMatch(/ada@example.org +active +0 MB +1500 MB/);
  const socket = new WebSocket(new URL(token.trim(), url), { ca: readFileSync(cert) });
  await once(socket, "open");
  const [[code], exit] = await Promise.all([once(socket, "close"), kill("SIGTERM")]);
  expect([code, exit]).toEqual([1001, [0, null]]);
});
