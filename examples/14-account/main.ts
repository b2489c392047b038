/**
 * The life of an account. Each device is a `Home` with its own folder, and they meet at a relay on this machine.
 *
 *     npm start
 *     npm start -- --verbose
 *     npm start -- --processes     three devices and a relay, each in a process of its own
 */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { startRelay } from "aura-choreography/relay";
import { ProtocolError, wallClock } from "aura-choreography";
import type { Notice } from "aura-choreography/runtime";
import { live } from "./life.ts";
import { liveApart } from "./processes.ts";

const isVerbose = process.argv.includes("--verbose");
const clock = wallClock({ epochMs: 1 });
const start = clock.epoch();

try {
  if (process.argv.includes("--processes")) await tellApart();
  else await tellLife();
} catch (error) {
  if (!(error instanceof ProtocolError)) throw error;
  console.error(error.message);
  process.exitCode = 1;
}

function printNotice({ protocol, device, kind, step }: Notice): void {
  if (kind === "wrote" || kind === "waiting") console.log(`${protocol}: ${device} ${kind} ${step}`);
}

async function tellApart(): Promise<void> {
  const [before, after] = await liveApart(console.log);
  console.log(before === after ? "\nIt is the same key." : "\nError: the keys differ.");
  if (before !== after) process.exitCode = 1;
}

async function tellLife(): Promise<void> {
  const derived = join(".aura", "derived.json");
  const root = mkdtempSync(join(tmpdir(), "aura-demo-"));
  const relay = await startRelay({ host: "127.0.0.1", port: 0, folder: join(root, "relay") });
  try {
    await live({
      relay: relay.url,
      optionsOf: (id) => ({
        folder: join(root, id),
        listen: { host: "127.0.0.1", port: 0 },
        onError: console.error,
      }),
      observe: isVerbose ? printNotice : () => undefined,
      print: (line) =>
        console.log(`${((clock.epoch() - start) / 1000).toFixed(1).padStart(5)} s  ${line}`),
      keep: (receipt) => {
        mkdirSync(".aura", { recursive: true });
        writeFileSync(derived, JSON.stringify(receipt));
      },
    });
  } finally {
    await relay.close();
    rmSync(root, { recursive: true, force: true, maxRetries: 3 });
  }
  console.log(
    `\nTo see how they derived it, in a clone: npx aura explore protocols/dkd --run ${derived}`,
  );
}
