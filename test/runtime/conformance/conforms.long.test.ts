/** Each implementation keeps every law of ledgers. */
import { describe, test } from "vitest";

import { ledgerConformance } from "../../../runtime/conformance/index.ts";
import { MemoryLedger } from "../../../runtime/ledger/memory.ts";
import { openFolder } from "../../../runtime/ledger/store/open.ts";
import { SimulatedDisk } from "../../../runtime/simulator/world/disk.ts";
import type { AccountRoster } from "../../../runtime/account/authority.ts";

const SEED = process.env["SEED"] ?? "2026";

const implementations = {
  MemoryLedger: (roster: AccountRoster) => new MemoryLedger(roster),
  "A ledger in a folder": (roster: AccountRoster) =>
    openFolder(new SimulatedDisk(), "/account", { roster, device: "alice" }).ledger,
};

describe.each(Object.entries(implementations))(`%s is a ledger (SEED=${SEED})`, (_name, open) => {
  const cases = ledgerConformance({ open, seed: SEED }).map(
    ({ name, run }) => [name, run] as const,
  );
  test.each(cases)("%s", async (_law, run) => run());
});
