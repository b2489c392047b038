/** The claim on `serve`, which plays all of its roles. */
import assert from "node:assert/strict";
import { mock } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { ask, serve } from "../../../hosts/server/index.ts";
import { ServedSessions } from "../../../hosts/server/registry/served-sessions.ts";
import { checkReceipt } from "../../../runtime/index.ts";
import { claim as contract } from "./generated/claim.protocol.ts";
import { idOf } from "./office.ts";
import type { Office, Pay } from "./office.ts";

export const CLAIMS_PER_MANAGER = 10;

export interface ServedOffice extends Required<Office> {
  /** Resolves when no session is in use. The latest ones stay in the cache. */
  readonly rested: () => Promise<void>;
  /** The prompts of the claim's manager. */
  readonly inbox: (claim: number) => Promise<readonly unknown[]>;
  /** The oldest prompts of all managers. */
  readonly page: (limit: number) => Promise<readonly unknown[]>;
}

export async function servedOffice(store: string, pay: Pay): Promise<ServedOffice> {
  // The service does not say which sessions are in memory.
  const spy = mock.method(ServedSessions.prototype, "lookUp");
  const service = serve(contract, {
    store,
    role: ["manager", "finance", "provider"],
    actions: {
      manager: { Approve: ask },
      provider: { Settled: ask },
      finance: {
        Payout: ({ params }) => pay(params.cents),
        Done: ({ Approve, Settled }) => `${Approve.note} ${Settled}`,
      },
    },
  });
  await service.prompts({ id: "none" });
  const sessions = spy.mock.calls[0]?.this;
  spy.mock.restore();
  assert(sessions instanceof ServedSessions);
  const rested = async (): Promise<void> => {
    while (sessions.resident.size > 0) await sleep(2);
  };
  return {
    start: (cents) =>
      service.start({ id: idOf(cents), params: { cents }, users: { manager: managerOf(cents) } }),
    approve: (claim, note) =>
      service.answer(
        idOf(claim),
        "Approve",
        { note },
        { user: managerOf(claim), key: `form-${claim}` },
      ),
    settle: (claim, transfer) =>
      service.answer(idOf(claim), "Settled", transfer, { key: transfer }),
    result: (claim) => service.result(idOf(claim)),
    inbox: (claim) => service.prompts({ user: managerOf(claim) }),
    page: (limit) => service.prompts({ role: "manager", limit }),
    rested,
    unloaded: async () => {
      await rested();
      sessions.cache.clear();
    },
    verify: async (claim) => {
      const { outcome, faults, unproved } = checkReceipt(
        JSON.stringify(await service.receipt(idOf(claim))),
      );
      assert.deepEqual([outcome.status, faults, unproved], ["completed", [], []]);
    },
    close: () => service.close(),
  };
}

function managerOf(claim: number): { readonly id: string } {
  return { id: `manager-${Math.floor(claim / CLAIMS_PER_MANAGER)}` };
}
