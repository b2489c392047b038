/** A cluster whose servers play every role, unless the options say otherwise. */
import { expect, test } from "vitest";
import { ask } from "../../../../hosts/server/index.ts";
import type { ServedPrompt, WorkflowService } from "../../../../hosts/server/index.ts";
import { expense } from "../../../contracts/office/generated/expense.protocol.ts";
import { Cluster, STORES } from "../cluster.ts";
import type { AnyProtocol, Options, StoreName } from "../cluster.ts";

export const ALL_STORES = [["memory", test], ...STORES] as const;
export const DAY = 86_400;
export const [mia, max] = [{ id: "mia", name: "Mia" }, { id: "max" }];
export const taxi = { id: "taxi", params: { cents: 30 }, users: { manager: mia } };
export const FINE = { note: "fine" };

export type OfficeOptions = Options & { readonly onPrompt?: (prompt: ServedPrompt) => unknown };

export async function officeOf(store: StoreName, protocol: AnyProtocol, options: OfficeOptions) {
  const cluster = await Cluster.of(store, protocol, {
    role: Object.keys(protocol.roles),
    ...options,
  });
  let current = cluster.first;
  return {
    cluster,
    get service(): WorkflowService {
      return current.service;
    },
    /** A server without a store keeps running. */
    async restart(changes: OfficeOptions = {}, next = protocol, downtime = 0) {
      if (store !== "memory") await current.close();
      await cluster.pass(downtime);
      if (store !== "memory") current = await cluster.start(changes, next);
    },
    steps: async () => {
      await cluster.pass();
      return (await current.service.prompts()).map(({ step }) => step);
    },
  };
}

export function expenseActions(Payout: unknown = () => 30) {
  const Done = ({ Approve, Settled }: { Approve: typeof FINE; Settled: string }) =>
    `${Approve.note} ${Settled}`;
  return { manager: { Approve: ask }, provider: { Settled: ask }, finance: { Payout, Done } };
}

export function expenses(store: StoreName, options: OfficeOptions = {}) {
  return officeOf(store, expense, { actions: expenseActions(), ...options });
}

export function refused(call: Promise<unknown>, code: string, more: object = {}) {
  return expect(call).rejects.toMatchObject({ code, ...more });
}
