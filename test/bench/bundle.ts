/** The first load of two clients and a device, beside that of Socket.IO's client, which is installed into a temporary folder. */
import { execSync } from "node:child_process";
import { mkdtempSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { checkoutClient, devicePage, firstLoad } from "./first-load.ts";
import type { FirstLoad } from "./first-load.ts";
import { readmeBlock, readmeClient } from "./readme.ts";

const PEER = "socket.io-client@4.8.4";
const PEER_CLIENT = `
import { io } from "socket.io-client";
const socket = io("ws://127.0.0.1:8080", { auth: { token: "token-of-ann" } });
console.log(await socket.emitWithAck("order", { item: "tea", address: "12 Elm Street" }));`;

/** The first match names a file's part. */
const parts: readonly (readonly [name: string, files: RegExp])[] = [
  ["Ed25519, SHA-2 and BLAKE3", /@noble|runtime\/crypto/],
  ["Values, CBOR and schemas", /valibot|runtime\/(value|schema)/],
  ["Session stages", /runtime\/(session|wait|origin|task)/],
  ["Interpreter", /runtime\/interpreter/],
  ["Monitor", /runtime\/monitor/],
  ["Events and ledger", /runtime\/(event|ledger|account)/],
  ["Connection", /hosts\//],
  ["Other", /./],
];

export async function benchBundle(print: (line: string) => void): Promise<void> {
  const root = fileURLToPath(new URL("../../..", import.meta.url));
  const own = await checkoutClient(root);
  const peer = await peerClient();
  const row = (name: string, bytes: number): string =>
    `  ${name.padEnd(28)} ${(bytes / 1000).toFixed(1).padStart(6)} kB`;
  print("First load, minified and gzipped");
  print(row(PEER, peer.gzipped));
  const compared = (name: string, { gzipped }: FirstLoad): string =>
    `${row(name, gzipped)} ${(gzipped / peer.gzipped).toFixed(1).padStart(6)} x`;
  const namedImport = readmeBlock(root, "ts").replace("* as z", "{ z }");
  print(compared("README's client, with Zod", await readmeClient(root)));
  print(compared("the same with import { z }", await readmeClient(root, namedImport)));
  print(compared("checkout client, without Zod", own));
  print(row("a device", (await devicePage(root)).gzipped));
  print("Parts of the checkout client, minified");
  const sizes = new Map(parts.map(([name]) => [name, 0]));
  for (const [file, bytes] of own.sources) {
    const [name = ""] = parts.find(([, files]) => files.test(file)) ?? [];
    sizes.set(name, (sizes.get(name) ?? 0) + bytes);
  }
  for (const [name, bytes] of sizes) print(row(name, bytes));
}

async function peerClient(): Promise<FirstLoad> {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), "aura-bench-")));
  try {
    writeFileSync(join(folder, "package.json"), "{}");
    execSync(`npm install --ignore-scripts --no-audit --no-fund ${PEER}`, { cwd: folder });
    return await firstLoad(folder, { stdin: { contents: PEER_CLIENT, resolveDir: folder } });
  } finally {
    rmSync(folder, { recursive: true });
  }
}
