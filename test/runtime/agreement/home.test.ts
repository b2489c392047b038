/** A generated protocol on whole Homes, with the power cut at the buyer's disk writes. */
import { expect, it } from "vitest";
import { World } from "../../hosts/device/world/world.ts";
import { sized } from "../../seed.ts";
import { order } from "./order/generated/order.protocol.ts";

const participants = { buyer: "laptop", bank: "phone" };
const total = { extra: 25, due: new Date(7) };

/** Runs one order. Returns the side effects, or `undefined` if the buyer finished before the crash. */
async function orderWithCrash(world: World, writes: number): Promise<string | undefined> {
  const calls: { service: string; key: string }[] = [];
  const inputs = { call: (service: string, key: string) => calls.push({ service, key }) };
  const saved: unknown[] = [];
  const save = (result: unknown) => void saved.push(result);
  const bank = world.home("phone").account.agent;
  const { session } = bank.start(order, { participants, params: { fee: "0.25" }, inputs, save });
  const join = async (crashAfter?: number): Promise<void> => {
    const { agent } = world.home("laptop").account;
    await world.until(() => agent.ledger.state.session(session.id) !== undefined);
    for (const invitation of agent.invitations(order).now()) {
      expect(invitation.session.params).toEqual({ fee: 25, patience: 500 });
      if (crashAfter !== undefined) world.crash("laptop", crashAfter);
      await world.run(agent.join(invitation, { inputs, save }).result.catch(() => undefined));
    }
  };
  await join(writes);
  const hasCrashed = world.device("laptop").home === undefined;
  world.crash("laptop");
  await world.open("laptop");
  await join();
  await world.until(() => bank.ledger.state.session(session.id)?.status === "Completed", 100);
  expect(saved.slice(-2)).toEqual([total, total]);
  expect(new Set(calls.map(({ key }) => key)).size).toBe(2);
  return hasCrashed ? calls.map(({ service }) => service).join(" ") : undefined;
}

it("orders the approved plan wherever the buyer crashes, and erases its journal", async () => {
  const world = new World();
  await world.account(["laptop", "phone"]);
  const histories = new Set<string>();
  for (let writes = 0; ; writes += sized(3, 1)) {
    const history = await orderWithCrash(world, writes);
    if (history === undefined) break;
    histories.add(history);
  }
  expect(histories).toContain("plan pay plan");
  const files = [...world.backup("laptop").folders.values()].flatMap((folder) => [
    ...folder.keys(),
  ]);
  expect(files.filter((name) => name.includes("session-"))).toEqual([]);
  expect(world.device("phone").errors).toEqual([]);
});
