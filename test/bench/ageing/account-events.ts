/** One device writes 100,000 account events, restarts and takes a lock. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createAccount } from "../../../agent/index.ts";
import { wallClock } from "../../../runtime/index.ts";
import type { TimeSource } from "../../../runtime/index.ts";
import { cpuMs, openHome } from "./devices.ts";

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
    let home = await openHome(folder, time);
    const written = (): number => {
      const { ledger } = home.account.agent;
      return ledger.nextNonce("a", ledger.account);
    };
    for (const target of [events / 10, events]) {
      // One call a minute, of which one in a hundred takes a lock.
      for (let call = 0; written() < target; call += 1, ahead += 60) {
        if (call % 100 === 0) (await home.lock("backup")).release();
        else await home.issueTicket({ lifetime: 60 });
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
