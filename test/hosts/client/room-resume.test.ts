/** Clients with folders in a room of a server with a store. */
import fs from "node:fs";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { connect } from "../../../hosts/client/index.ts";
import { serve } from "../../../hosts/server/index.ts";
import type { Orphan } from "../../../runtime/index.ts";
import { protocolOf, say, scriptOf } from "../../runtime/scripts.ts";
import { temporaryFolder } from "../relay/harness.ts";
import { PAID, awaits, charges, expectFailure, site, stalled, watched } from "../server/shop.ts";

/** The seller answers the buyer's order when the test says so. The server may play a notary, who hears both. */
async function market(hasNotary: boolean) {
  const { network, time, pass } = site();
  const [order, answer] = [vi.fn<() => object>(() => ({ text: "tea" })), stalled()];
  const [ordered, paid] = [awaits("Order", "buyer"), awaits("Paid", "seller")];
  const protocol = protocolOf<string>({
    buyer: scriptOf("buyer", charges("Order", order), paid),
    seller: scriptOf("seller", ordered, say("Paid", answer.run)),
    ...(hasNotary && { notary: scriptOf("notary", ordered, paid) }),
  });
  const role = hasNotary ? ["notary"] : [];
  const service = serve(protocol, {
    server: network.server,
    role,
    time,
    store: temporaryFolder(),
    authenticate: () => true,
    mayPlay: () => true,
    closeTimeout: 0,
    onError: () => undefined,
  });
  onTestFinished(() => service.close());
  await service.ready;
  const [folder, orphans] = [temporaryFolder(), Array<Orphan>()];
  const enter = (own: string) => {
    const onOrphan = (orphan: Orphan): void => void (orphan.once && orphans.push(orphan));
    const run = connect(protocol, {
      url: network.url,
      role: own,
      room: "a",
      folder,
      time,
      onOrphan,
    });
    return Object.assign(watched(run.result), { run });
  };
  return { network, pass, order, answer, folder, orphans, enter };
}

describe.each([true, false])("with a role on the server: %s", (hasNotary) => {
  it("clients that restart after each message finish one session", async () => {
    const { network, pass, order, answer, folder, orphans, enter } = await market(hasNotary);
    answer.resolve(PAID);
    const [buyer, seller] = ["buyer", "seller"].map((role) => ({ role, client: enter(role) }));
    const both = [buyer, seller].filter((each) => each !== undefined);
    let restarts = 0;
    for (; both.some(({ client }) => !client.isOver); restarts += 1) {
      network.hold("client");
      for (let step = 0; step < restarts; step += 1) {
        await pass();
        network.deliverOne("client");
      }
      await pass();
      for (const each of both.filter(({ client }) => !client.isOver)) {
        await each.client.run.close();
        each.client = enter(each.role);
      }
      network.release("client");
    }
    await pass(10);
    expect(both.map(({ client }) => client.value ?? client.error)).toEqual([PAID, PAID]);
    expect(await buyer?.client.run.roster()).toMatchObject({
      session: (await seller?.client.run.roster())?.session,
    });
    expect([order.mock.calls.length, orphans, fs.readdirSync(folder)]).toEqual([1, [], []]);
    expect(restarts).toBeGreaterThan(5);
  });

  it("a client fetches its result a day later", async () => {
    const { pass, answer, orphans, enter } = await market(hasNotary);
    const [buyer, seller] = [enter("buyer"), enter("seller")];
    await pass(1);
    await buyer.run.close();
    answer.resolve(PAID);
    await pass(86_400);
    const again = enter("buyer");
    await pass(10);
    expect([seller.value, again.value ?? again.error, orphans]).toEqual([PAID, PAID, []]);
  });

  it("a client learns a day later that another has cancelled", async () => {
    const { pass, orphans, enter, folder } = await market(hasNotary);
    const [buyer, seller] = [enter("buyer"), enter("seller")];
    await pass(1);
    await buyer.run.close();
    seller.run.cancel("sold out");
    await pass(86_400);
    const again = enter("buyer");
    await pass(10);
    expectFailure(again, { reason: "Cancelled", detail: "sold out" });
    expect([orphans, fs.readdirSync(folder)]).toMatchObject([
      [{ step: "Order", resumes: false }],
      [],
    ]);
  });
});
