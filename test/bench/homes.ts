/** Three `Home`s on disk that share a 2-of-3 key. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Home, createAccount, joinAccount } from "../../hosts/device/index.ts";
import { accepted } from "../../dsl/index.ts";
import { forkRelay } from "./relay-process.ts";

const policy = {
  change: () => true,
  reshare: () => accepted,
  derive: () => accepted,
  sign: () => accepted,
};

export async function withHomes(keyset: string, use: (home: Home) => Promise<void>): Promise<void> {
  const root = mkdtempSync(join(tmpdir(), "aura-bench-"));
  const at = (id: string): { readonly folder: string } => ({ folder: join(root, id) });
  const relay = await forkRelay(at("relay").folder);
  const homes: Home[] = [];
  try {
    await createAccount(at("a"), "a", relay.url);
    const first = await Home.open({ ...at("a"), policy, onError: console.error });
    homes.push(first);
    for (const id of ["b", "c"]) {
      const { code, withdraw } = await first.invite();
      await joinAccount(at(id), id, code);
      homes.push(await Home.open({ ...at(id), policy, onError: console.error }));
      await withdraw();
    }
    await first.makeKey(keyset, { members: ["a", "b", "c"], threshold: 2 });
    await use(first);
  } finally {
    await Promise.all(homes.map((home) => home.close()));
    await relay.close();
    rmSync(root, { recursive: true, force: true, maxRetries: 3 });
  }
}
