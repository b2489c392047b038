/** A client answers without a connection. The server still gets the whole of its next step's time. */
import { describe, expect, it } from "vitest";
import { ask } from "../../../runtime/index.ts";
import { fleet } from "../../../runtime/simulator/testing.ts";
import { hosts, pair, waits } from "../replay/hosts.ts";
import { say, sleep } from "../scripts.ts";
import { quote } from "./generated/quote.protocol.ts";
import { review } from "./generated/review.protocol.ts";
import { endOf, promptOf } from "./helpers.ts";

const served = { server: "app", participants: { customer: "ann", shop: "app" } } as const;
const customer = { Order: ask };

describe.each([30, 100])("after %i s without a connection", (away) => {
  const replies = [
    { takes: 50, reloads: false, isInTime: true },
    { takes: 50, reloads: true, isInTime: true },
    { takes: 70, reloads: false, isInTime: false },
    { takes: 70, reloads: true, isInTime: false },
  ];

  it.each(replies)(
    "a simulated client waits a minute: %j",
    async ({ takes, reloads, isInTime }) => {
      const devices = fleet("ann", "app");
      const actions = { customer, shop: { Paid: ask } };
      const { runs } = await devices.start(quote, { ...served, actions });
      await devices.offline("ann");
      await (await promptOf(runs.ann)).answer("tea");
      await devices.skip(away);
      await devices.online("ann");
      const reply = await promptOf(runs.app);
      await devices.skip(20);
      if (reloads) await devices.restart("ann");
      await devices.skip(takes - 20);
      expect(reply.signal.aborted).toBe(!isInTime);
      if (isInTime) await reply.answer("paid");
      expect(await endOf(runs.ann)).toBe(isInTime ? "paid" : "Timeout");
    },
  );

  it.each(replies)("a real client waits a minute: %j", async ({ takes, reloads, isInTime }) => {
    const web = await hosts["the web"](
      pair(
        [sleep("Think", 10), say("Order", "tea"), waits("Paid", "b", { within: 60 })],
        [waits("Order", "a"), sleep("Work", takes), say("Paid", "paid")],
      ),
    );
    await web.pass(2);
    web.connect(false);
    await web.pass(8 + away);
    web.connect(true);
    await web.pass(20);
    expect(web.results).toEqual({});
    if (reloads) await web.stop("a").then(() => web.resume("a"));
    await web.pass(60);
    const end = isInTime ? { text: "paid" } : { reason: "Timeout" };
    expect(web.results).toMatchObject({ a: end, b: end });
  });
});

it("keeps a choice that a restarted server makes after its deadline for the order", async () => {
  const devices = fleet("ann", "app");
  const shop = { "Paid | Refused": () => "Paid" as const, Paid: () => "paid" };
  const { runs } = await devices.start(review, { ...served, actions: { customer, shop } });
  await devices.stop("app");
  await (await promptOf(runs.ann)).answer("tea");
  await devices.skip("2d");
  await devices.restart("app");
  expect([await endOf(runs.ann), await endOf(runs.app)]).toEqual(["done", "done"]);
});

it("completes on a real server that was down past both deadlines", async () => {
  const web = await hosts["the web"](
    pair(
      [sleep("Think", 10), say("Order", "tea"), waits("Paid", "b", { within: 30 })],
      [waits("Order", "a", { within: 30 }), say("Paid", "paid")],
    ),
  );
  await web.pass(2);
  await web.stop("b");
  await web.pass(100);
  await web.resume("b");
  await web.pass(10);
  expect(web.results).toEqual({ a: { text: "paid" }, b: { text: "paid" } });
});

it("lets no parallel block of an offline client time out", async () => {
  const blocks = { Paid: [waits("Paid", "b", { within: 30 })], Mail: [waits("Mail", "b")] };
  const web = await hosts["the web"](
    pair(
      [
        say("Order", "tea"),
        { instruction: "Fork", label: "Paid || Mail", blocks },
        say("Thanks", "thanks"),
      ],
      [
        waits("Order", "a"),
        sleep("Work", 10),
        say("Paid", "paid"),
        say("Mail", "sent"),
        waits("Thanks", "a"),
      ],
    ),
  );
  await web.pass(2);
  web.connect(false);
  await web.pass(60);
  web.connect(true);
  await web.pass(10);
  expect(web.results).toEqual({ a: { text: "thanks" }, b: { text: "thanks" } });
});
