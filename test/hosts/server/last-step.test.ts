/** What a client can still do to a served session at its last step. */
import { cpSync } from "node:fs";
import { expect, it, vi } from "vitest";
import { rejected } from "../../../dsl/model/action.ts";
import { ask } from "../../../runtime/index.ts";
import { market } from "../../runtime/outcomes/generated/market.protocol.ts";
import { order } from "../../runtime/outcomes/generated/order.protocol.ts";
import { promptOf } from "../../runtime/outcomes/helpers.ts";
import { temporaryFolder } from "../relay/harness.ts";
import { Cluster } from "./cluster.ts";

const served = {
  role: ["bank", "shop"],
  actions: { bank: { Paid: () => "ch_1" }, shop: { Ship: () => "parcel" } },
};

it("sends an answer although the run is closed right after it", async () => {
  const save = vi.fn<() => void>();
  const cluster = await Cluster.of("SQLite", order, { ...served, save });
  const { run } = cluster.connect({
    folder: temporaryFolder(),
    actions: { customer: { Pay: ask } },
  });
  await (await promptOf(run)).answer("4242");
  await run.close();
  await expect.poll(() => cluster.pass(1).then(() => save.mock.calls.length)).toBe(1);
});

it("tells the server of a rejection that came too late to undo anything", async () => {
  const cluster = await Cluster.of("SQLite", order, served);
  const Ship = { accept: () => rejected("Broken", "it is broken") };
  cluster.connect({ actions: { customer: { Pay: () => "4242", Ship } } });
  await expect
    .poll(() => cluster.pass(1).then(() => cluster.errors))
    .toMatchObject([{ reason: "CompletedElsewhere", detail: "Broken" }]);
});

it("forwards no second version of a step, as a backup of a folder would sign", async () => {
  const cluster = await Cluster.of("SQLite", market, { role: "host" });
  const folders = {
    buyer: temporaryFolder(),
    seller: temporaryFolder(),
    backup: temporaryFolder(),
  };
  const enter = (role: string, folder: string, actions: object) =>
    cluster.connect({ role, room: "a", credential: role, folder, actions: { [role]: actions } })
      .run;
  const buy = () => enter("buyer", folders.buyer, { Pay: () => "4242" });
  const buyer = buy();
  const seller = enter("seller", folders.seller, { Ship: ask });
  await promptOf(seller);
  await Promise.all([buyer.close(), seller.close()]);
  cpSync(folders.seller, folders.backup, { recursive: true });
  const original = enter("seller", folders.seller, { Ship: () => "one" });
  await original.result;
  await cluster.pass(15);
  const copy = enter("seller", folders.backup, { Ship: () => "two" });
  copy.result.catch(() => undefined);
  await cluster.pass(15);
  await expect(buy().result).resolves.toBeUndefined();
});
