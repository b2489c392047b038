/** A `once` step whose optional message was sent, but came too late to count, is an orphan. */
import { describe, expect, it } from "vitest";
import { having } from "../agreement/play.ts";
import { deferred, shopWorld, stateOf } from "../endings/shop.ts";
import { protocolOf, ret, say, scriptOf } from "../scripts.ts";
import { hosts, pair, waits } from "./hosts.ts";

const optional = { within: 10, onTimeout: "absent" } as const;
const paid = { text: "paid" };
const orphan = { step: "Paid", status: "answered", answer: paid, once: true, resumes: false };

describe.each(Object.entries(hosts))("on %s", (_, open) => {
  describe.each(["a", "b"])("a last message of %s", (payer) => {
    it.each([
      ["in time", false, false],
      ["late", true, false],
      ["late, with a restart", true, true],
    ])("%s", async (_when, isLate, restarts) => {
      const charge = deferred();
      const pays = [
        having(
          say("Paid", () => charge.promise),
          { once: true, ...optional },
        ),
        ret,
      ];
      const bills = [waits("Paid", payer, optional), ret];
      const world = await open(payer === "a" ? pair(pays, bills) : pair(bills, pays));
      await world.pass(4);
      world.connect(!isLate);
      charge.resolve(paid);
      await world.pass(25);
      if (restarts) await world.stop("a").then(() => world.resume("a"));
      world.connect(true);
      await world.pass(120);
      // A client that is offline lets no wait time out, and so counts the server's message.
      const isCounted = !isLate || (open === hosts["the web"] && payer === "b");
      expect(world.orphans).toMatchObject(isCounted ? [] : [orphan]);
    });
  });
});

it("gives the result at once, and erases the journal when the message is counted", async () => {
  const world = shopWorld(
    protocolOf({
      customer: scriptOf("customer", waits("Paid", "shop", optional)),
      shop: scriptOf("shop", having(say("Paid", "paid"), { once: true, ...optional })),
    }),
  );
  world.order();
  await world.advance(0);
  world.disconnect();
  const run = await world.join();
  expect([await stateOf(run), await world.hasSecret(run)]).toEqual([paid, true]);
  await world.deliver(world.waiting);
  expect([world.orphans, await world.hasSecret(run)]).toEqual([[], false]);
});
