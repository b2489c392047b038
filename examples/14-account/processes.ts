/**
 * Runs a relay and three devices as separate processes, using the `aura` commands that a user would
 * type.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Program } from "./program.ts";
import type { Print } from "./program.ts";

/**
 * Derives a key, kills and restarts one device, and derives the key again on that device. Returns
 * both keys.
 */
export async function liveApart(print: Print): Promise<readonly string[]> {
  const folder = mkdtempSync(join(tmpdir(), "aura-apart-"));
  const programs: Program[] = [];
  const start = (name: string, ...args: readonly string[]): Program => {
    const program = new Program(name, [...args, "--folder", join(folder, name)], print);
    programs.push(program);
    return program;
  };
  const device = (name: string, verb: string, ...args: readonly string[]): Program =>
    start(name, "device", verb, name, ...args, "--yes");
  try {
    const address = await start("relay", "relay", "--port", "0").says(/ws:\S+/);
    const laptop = device("laptop", "create", "--relay", address);
    await laptop.says(/is running/);
    for (const name of ["phone", "tablet"]) {
      laptop.type("invite");
      device(name, "join", await laptop.says(/join <its name> (\S+)/));
      await laptop.says(/has joined/);
    }
    const [, , phone] = programs;
    await phone?.says(/is running/);
    laptop.type("share 2");
    await laptop.says(/can use the dkd key/);
    laptop.type("derive mail ada@example.org");
    const before = await laptop.says(/: ([0-9a-f]{64})$/);

    print("\nThe phone loses power and restarts.\n");
    await phone?.kill();
    const again = device("phone", "open");
    await again.says(/is running/);
    again.type("derive mail ada@example.org");
    return [before, await again.says(/: ([0-9a-f]{64})$/)];
  } finally {
    for (const program of programs.toReversed()) await program.close();
    rmSync(folder, { recursive: true });
  }
}
