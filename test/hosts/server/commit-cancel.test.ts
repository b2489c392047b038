import { expect, it, vi } from "vitest";
import { connect } from "../../../hosts/client/index.ts";
import { relayed } from "../../fixtures/protocols/commits/generated/relayed.protocol.ts";
import { Cluster } from "./cluster.ts";
import type { Options } from "./cluster.ts";

it.each([
  ["memory", "Bill", ["Towels", "Room"]],
  ["memory", "Done", ["Towels"]],
  ["SQLite", "Bill", ["Towels", "Room"]],
  ["SQLite", "Done", ["Towels"]],
] as const)("on %s, service.cancel at %s makes a client undo %j", async (store, step, expected) => {
  const hang = vi.fn<() => Promise<number>>();
  const stuck = ({ signal }: { signal: AbortSignal }) =>
    new Promise((_, reject) => (void hang(), signal.addEventListener("abort", reject)));
  const actions = {
    agency: { Bill: () => 1, Done: () => 1, [step]: stuck },
    bank: { Paid: () => 1 },
  };
  const options = {
    role: ["agency", "bank"],
    actions,
    onOrphan: () => undefined,
  } as Options;
  const cluster = await Cluster.of(store, relayed, options);
  const { service } = cluster.first;
  const undone: string[] = [];
  const effect = (name: string) => ({ run: () => 1, undo: () => undone.push(name) });
  const run = connect(relayed, {
    url: cluster.network.url,
    role: "hotel",
    folder: false,
    time: cluster.time,
    actions: { hotel: { Room: effect("Room"), Towels: effect("Towels") } },
  });
  const end = run.result.catch((error: unknown) => error);
  await vi.waitUntil(() => hang.mock.calls.length > 0, 20_000);
  await cluster.pass();
  for (const { id } of await service.list()) await service.cancel(id, "closed");
  await cluster.pass(2);
  expect(await end).toMatchObject({ reason: "Cancelled" });
  expect(undone).toEqual(expected);
});
