/** Three devices and a relay. Of ten sessions, eight are polls, one derives a key and one takes a lock. */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { type Home, createAccount, joinAccount } from "../../../hosts/device/index.ts";
import { approvals } from "../../fixtures/protocols/approvals/generated/approvals.protocol.ts";
import { cpuMs, openHome } from "./devices.ts";

type Figures = Readonly<Record<string, number>>;

/** Sessions over which the cost is averaged: enough to include several checkpoints. */
const WINDOW = 150;
const inputs = { approves: () => true };
const pathOf = (file: string): string => fileURLToPath(new URL(file, import.meta.url));

async function session(home: Home, number: number): Promise<void> {
  if (number % 10 === 0) await home.derive({ application: "mail", context: `${number}` });
  else if (number % 10 === 5) (await home.lock("backup")).release();
  else
    await home.start(approvals, {
      participants: { clerk: "a", approver: ["b", "c"] },
      params: { to: "x", cents: number },
      inputs,
    }).result;
}

async function measure(
  root: string,
  url: string,
  sizes: readonly number[],
): Promise<readonly Figures[]> {
  const folder = join(root, "a");
  await createAccount({ folder }, "a", url);
  let home = await openHome(folder);
  const peers: Home[] = [];
  const connected = async (): Promise<void> => {
    while ([home, ...peers].some(({ network }) => network.connected.length < peers.length))
      await sleep(100);
  };
  for (const id of ["b", "c"]) {
    await joinAccount({ folder: join(root, id) }, id, (await home.invite()).code);
    const peer = await openHome(join(root, id));
    peer.handle(approvals, () => ({ inputs }));
    peers.push(peer);
    await connected();
  }
  await home.makeKey("dkd", { members: ["a", "b", "c"], threshold: 2 });
  const rows: Figures[] = [];
  let done = 0;
  for (const size of sizes) {
    await connected();
    while (done < size - WINDOW) await session(home, (done += 1));
    const start = cpuMs();
    while (done < size) await session(home, (done += 1));
    const perSession = (cpuMs() - start) / WINDOW;
    await sleep(8000);
    await home.close();
    const { stdout } = await promisify(execFile)(process.execPath, [
      "--expose-gc",
      pathOf("restart.js"),
      folder,
    ]);
    const files = readdirSync(folder, { recursive: true }).length;
    rows.push({
      sessions: size,
      "session on three devices, ms": perSession,
      ...(JSON.parse(stdout) as Figures),
      files,
    });
    home = await openHome(folder);
  }
  await Promise.all([home, ...peers].map((each) => each.close()));
  return rows;
}

export async function benchSessions(
  print: (line: string) => void,
  sizes: readonly number[] = [300, 3000],
): Promise<void> {
  const root = mkdtempSync(join(tmpdir(), "aura-bench-"));
  const relay = spawn(
    process.execPath,
    [pathOf("../../../../aura.js"), "relay", "--port", "0", "--folder", join(root, "relay")],
    { stdio: ["ignore", "pipe", "inherit"] },
  );
  try {
    const url = /ws:\S+/.exec(String(await once(relay.stdout, "data")))?.[0] ?? "";
    const [young = {}, old = {}] = await measure(root, url, sizes);
    for (const [name, before] of Object.entries(young)) {
      const after = old[name] ?? NaN;
      print(
        `${name.padEnd(30)}${before.toFixed(1).padStart(10)}${after.toFixed(1).padStart(10)}   x${(after / before).toFixed(2)}`,
      );
    }
  } finally {
    relay.kill("SIGKILL");
    rmSync(root, { recursive: true, force: true, maxRetries: 5 });
  }
}
