/** What the installed package loads of Automerge, and an application's own copy of it. Reads dist/. */
import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { build } from "esbuild";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import manifest from "../../package.json" with { type: "json" };
import { relayProcess } from "../hosts/relay/process.ts";
import { root } from "../tidy/source.ts";
import { install, run, tsc } from "./project.ts";

const project = mkdtempSync(join(tmpdir(), "aura-automerge-"));
afterAll(() => rmSync(project, { recursive: true, force: true }));

/** automerge-repo 2.0 with Automerge 2, where the package has 2.5 with Automerge 3. */
const OWN = "automerge-repo-2.0";

/** Prints each module of Automerge that is loaded, and each instance of its WebAssembly. */
const WATCH = `
  import { createRequire, register } from "node:module";
  register("./hooks.js", import.meta.url);
  const { cache } = createRequire(import.meta.url);
  process.on("exit", () => {
    for (const path in cache) if (path.includes("/@automerge/")) console.log("loaded", path);
  });
  WebAssembly.Instance = new Proxy(WebAssembly.Instance, {
    construct(target, args) {
      const instance = new target(...args);
      if ("automerge_save" in instance.exports) console.log("instance");
      return instance;
    },
  });`;
const HOOKS = `
  import { writeSync } from "node:fs";
  export function load(url, context, next) {
    if (url.includes("/@automerge/")) writeSync(1, "loaded " + url + "\\n");
    return next(url, context);
  }`;

const ACCOUNT = `
  import * as aura from "aura-choreography/runtime";
  const device = aura.deviceOf("a", aura.drawDeviceSecrets(aura.systemEntropy));
  const roster = aura.accountRoster([aura.publicSide(device)]);
  const time = aura.wallClock({ epochMs: 1000 });
  const write = (ledger = new aura.MemoryLedger(roster)) =>
    new aura.DeviceAgent({ device, ledger, time }).offerSealingKey();`;

beforeAll(() => {
  install(project, "react");
  symlinkSync(join(root, "node_modules", OWN), join(project, "node_modules", OWN));
  writeFileSync(join(project, "watch.js"), WATCH);
  writeFileSync(join(project, "hooks.js"), HOOKS);
});

function watched(program: string) {
  writeFileSync(join(project, "program.js"), program);
  // automerge-repo causes this warning on Node 24: see docs/reference/platforms.md.
  const quiet = "--disable-warning=TimeoutNegativeWarning";
  const { stdout, stderr } = run(project, quiet, "--import", "./watch.js", "program.js");
  expect(stderr).toBe("");
  const lines = stdout.trim().split("\n");
  return {
    modules: lines.filter((line) => line.startsWith("loaded ")),
    instances: lines.filter((line) => line === "instance").length,
    printed: lines.filter((line) => !/^(?:loaded |instance$)/.test(line)),
  };
}

it("loads none of Automerge for its entry points, or for a stored ledger", () => {
  const entries = Object.keys(manifest.exports).filter(
    (entry) => !["./package.json", "./relay"].includes(entry),
  );
  const program = `${ACCOUNT}
    ${entries.map((entry) => `import "${manifest.name}${entry.slice(1)}";`).join("\n")}
    import { openLedger } from "aura-choreography/runtime/node";
    const first = openLedger("ledger", { roster, device: "a" });
    await write(first.ledger);
    first.close();
    const second = openLedger("ledger", { roster, device: "a" });
    console.log(second.ledger.size > 0);
    second.close();`;
  expect(watched(program)).toEqual({ modules: [], instances: 0, printed: ["true"] });
});

it.each([
  ["browser", "aura-choreography/runtime"],
  ["node", "aura-choreography/runtime"],
  ["browser", "aura-choreography/automerge"],
] as const)("bundles none of Automerge for %s with all of %s", async (platform, entry) => {
  const { metafile } = await build({
    stdin: { contents: `export * from "${entry}";`, resolveDir: project },
    bundle: true,
    write: false,
    metafile: true,
    format: "esm",
    platform,
  });
  const files = Object.values(metafile.outputs).flatMap(({ inputs }) => Object.keys(inputs));
  expect(files.length).toBeGreaterThan(10);
  expect(files.filter((file) => file.includes("/@automerge/"))).toEqual([]);
});

it("replicates with another version of automerge-repo, and loads no Automerge beside it", () => {
  const { modules, instances, printed } = watched(`${ACCOUNT}
    import { replicateWith } from "aura-choreography/automerge";
    import { Repo } from "${OWN}";
    const [repo, first, second] = [new Repo({}), new aura.MemoryLedger(roster), new aura.MemoryLedger(roster)];
    const handle = repo.create({ title: "Notes" });
    const replicator = replicateWith(first, handle);
    await write(first);
    replicator.close();
    handle.change((root) => Object.keys(root).forEach((key) => key === "title" || delete root[key]));
    const copy = repo.import(await repo.export(handle.url));
    replicateWith(second, copy).close();
    console.log(first.size > 0, second.size === first.size, Object.keys(copy.doc()).length - first.size);`);
  expect([instances, printed]).toEqual([1, ["true true 1"]]);
  expect(modules.length).toBeGreaterThan(0);
  expect(modules.filter((line) => !line.includes(`/${OWN}/`))).toEqual([]);
});

it("syncs encrypted documents with another version, and loads no Automerge beside it", async () => {
  const relay = await relayProcess(["--folder", join(project, "relay")]);
  const { modules, instances, printed } = watched(`
    import { rmSync } from "node:fs";
    import { Home, createAccount } from "aura-choreography";
    import { documents } from "aura-choreography/automerge";
    import { Repo } from "${OWN}";
    const options = { folder: "laptop", onError: console.error };
    await createAccount(options, "laptop", "${relay.url}");
    const first = await Home.open(options);
    const network = documents(first);
    const handle = new Repo({ network: [network] }).create({ count: 0 });
    for (let round = 0; round < 10; round += 1) {
      for (let edit = 0; edit < 50; edit += 1) handle.change((doc) => void (doc.count += 1));
      await network.flush();
    }
    await first.close();
    rmSync("laptop/documents");
    const second = await Home.open(options);
    const found = await new Repo({ network: [documents(second)] }).find(handle.url);
    console.log(found.doc().count);
    await second.close();
    process.exit();`);
  expect([instances, printed]).toEqual([1, ["500"]]);
  expect(modules.filter((line) => !line.includes(`/${OWN}/`))).toEqual([]);
});

it.each([
  { name: "@automerge/automerge-repo", isTracked: true, printed: "1 saved 2" },
  { name: OWN, isTracked: true, printed: "1 saved 2" },
  { name: OWN, isTracked: false, printed: "5 InvalidState 1" },
])("saves one edit, and an evicted one, of $name (tracked: $isTracked)", (test) => {
  const { printed } = watched(`
    import { Home, createAccount } from "aura-choreography";
    import { documents } from "aura-choreography/automerge";
    import { Repo } from "${test.name}";
    const options = { folder: ${JSON.stringify(mkdtempSync(join(project, "app-")))}, onError() {} };
    await createAccount(options, "laptop");
    const home = await Home.open(options);
    const network = documents(home);
    const repo = new Repo({ network: [network] });
    if (${test.isTracked}) network.track(repo);
    const [handle] = Array.from({ length: 5 }, () => repo.create({ count: 0 }));
    await network.save();
    const asked = new Set();
    network.on("message", ({ documentId }) => asked.add(documentId));
    handle.change((doc) => void (doc.count += 1));
    await network.save();
    const { size } = asked;
    handle.change((doc) => void (doc.count += 1));
    await repo.removeFromCache(handle.documentId);
    const outcome = await network.save().then(() => "saved", ({ code }) => code);
    const found = await new Repo({ network: [documents(home)] }).find(handle.url);
    console.log(size, outcome, found.doc().count);
    process.exit();`);
  expect(printed).toEqual([test.printed]);
});

it("has types that fit the handles and Repos of either version", () => {
  const program = `
    import type { Home } from "aura-choreography";
    import { documents, encryptedStorage, replicateWith } from "aura-choreography/automerge";
    import * as present from "@automerge/automerge-repo";
    import * as own from "${OWN}";
    import type { Ledger } from "aura-choreography/runtime";
    import type { DocHandle } from "@automerge/automerge-repo";
    import type { DocHandle as Own } from "${OWN}";
    interface Notes { title: string }
    declare const ledger: Ledger;
    declare const handles: [DocHandle<Notes>, DocHandle<unknown>, Own<Notes>, Own<unknown>];
    for (const handle of handles) replicateWith(ledger, handle);
    declare const home: Home;
    declare const storage: own.StorageAdapterInterface;
    const config = { network: [documents(home)], storage: encryptedStorage(home, storage) };
    for (const repo of [new present.Repo(config), new own.Repo(config)]) documents(home).track(repo);
    const [url] = documents(home).status().urls;
    void [new present.Repo(config).find(url), new own.Repo(config).find(url)];`;
  writeFileSync(join(project, "types.ts"), program);
  const options = ["--noEmit", "--strict", "--skipLibCheck", "--module", "nodenext", "types.ts"];
  expect(tsc("typescript", project, options)).toBe("");
});

it("reads and writes a sync server's log when automerge-repo has another copy of Automerge", () => {
  const nested = join(project, "node_modules", manifest.name, "node_modules");
  const repo = join(nested, "@automerge/automerge-repo");
  onTestFinished(() => rmSync(nested, { recursive: true }));
  // The copy finds Automerge 2 first, and its other dependencies one folder further up.
  cpSync(join(root, "node_modules/@automerge/automerge-repo"), repo, { recursive: true });
  symlinkSync(join(root, "node_modules"), join(nested, "@automerge/node_modules"));
  const older = join(repo, "node_modules/@automerge/automerge");
  mkdirSync(dirname(older), { recursive: true });
  symlinkSync(join(root, "node_modules", OWN, "node_modules/@automerge/automerge"), older);
  const { printed } = watched(`
    import { EventEmitter } from "node:events";
    import { base58check } from "./node_modules/${manifest.name}/dist/hosts/wire/base58check.js";
    import { connectClient } from "./node_modules/${manifest.name}/dist/hosts/device/network/connect.js";
    const relayAdapter = () => Object.assign(new EventEmitter(), { connect() {}, send() {}, isReady: () => true, async whenReady() {} });
    const client = await connectClient("ws://127.0.0.1", { relayAdapter, onError: console.error });
    const log = client.log(base58check.encode(new Uint8Array(16).fill(1)));
    log.read((messages) => messages.forEach((bytes) => console.log(Buffer.from(bytes).toString())));
    for (const text of ["one", "two"]) log.append(Buffer.from(text));
    process.exit();`);
  expect(printed).toEqual(["aura/mailbox/v1", "one", "two"]);
});
