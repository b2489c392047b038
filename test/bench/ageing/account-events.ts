/** One device writes 100,000 account events, restarts and takes a lock. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { KeyStore, createAccount, keptDevice } from "../../../hosts/device/index.ts";
import { systemEntropy, wallClock } from "../../../runtime/index.ts";
import type { TimeSource } from "../../../runtime/index.ts";
import { cpuMs, openHome } from "./devices.ts";
import { factEvent } from "../../../runtime/membership/propose.ts";

export async function benchAccountEvents(
  print: (line: string) => void,
  events = 100_000,
): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), "aura-bench-"));
  const clock = wallClock({ epochMs: 1000 });
  let ahead = 0;
  const time: TimeSource = {
    epoch: () => clock.epoch() + ahead,
    at: (due, ...rest) => clock.at(due - ahead, ...rest),
  };
  try {
    await createAccount({ folder }, "a");
    const device = keptDevice(
      new KeyStore({ folder: join(folder, "keys"), random: systemEntropy }),
      "a",
      systemEntropy,
    );
    let home = await openHome(folder, time);
    const written = (): number => {
      const { ledger } = home.account.agent;
      return ledger.nextNonce("a", ledger.account);
    };
    for (const target of [events / 10, events]) {
      // A ticket a minute, appended directly to save time, and a lock after every 500.
      while (written() < target) {
        const { ledger } = home.account.agent;
        for (let left = 500; left > 0; left -= 1, ahead += 60) {
          const ticket = {
            serial: written(),
            sessionEpoch: 0,
            digest: systemEntropy(32),
            expires: time.epoch() + 60,
          };
          ledger.append(
            factEvent(ledger, device, "CachePresenceTicket", ticket, time.epoch()).bytes,
          );
        }
        (await home.lock("backup")).release();
      }
      await home.close();
      const start = cpuMs();
      home = await openHome(folder, time);
      const opened = cpuMs();
      const lock = await home.lock("backup");
      lock.release();
      print(
        `${written()} account events: open ${(opened - start).toFixed(0)} ms, lock ${lock.token} in ${(cpuMs() - opened).toFixed(0)} ms`,
      );
    }
    await home.close();
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
