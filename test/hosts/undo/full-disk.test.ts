/** A role that has joined a saga fails while its disk is full. */
import { describe, expect, it } from "vitest";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { stay } from "../../fixtures/protocols/saga/generated/stay.protocol.ts";
import { KINDS, Shop } from "../device/home/shop.ts";
import { World } from "../device/world/world.ts";

const NAMES = ["agency", "hotel", "guest"] as const;

describe.each(KINDS)("a joined role that fails on a full disk (%s)", (kind) => {
  it("aborts once there is space, so that all steps are undone", async () => {
    const [world, booked] = [new World(), new Set<string>()];
    const participants = { agency: "agency", hotel: "hotel", guest: "guest" };
    if (kind === "account") await world.account(NAMES);
    else for (const name of NAMES) participants[name] = await (await world.account([name])).card();
    const inputs = {
      book: (what: string) => {
        if (what !== "key") return (booked.add(what), what);
        world.device("hotel").failsWrite = () => true;
        throw new Error("no key");
      },
      cancel: (booking: string) => booked.delete(booking),
    };
    for (const name of ["hotel", "guest"])
      world
        .home(name)
        .handle(stay, () => ({ inputs, onRun: () => undefined }), { with: ["contact"] });
    const agency = world.home("agency");
    const run = agency.start(stay, {
      participants: { ...participants, agency: agency.id },
      inputs,
    });
    await world.pass(30);
    expect([...booked]).toEqual(["room", "deposit"]);
    world.device("hotel").failsWrite = () => false;
    await world.pass(300);
    expect([...booked]).toEqual([]);
    await expect(world.run(run.result)).rejects.toMatchObject({ reason: "ActionFailed" });
  });
});

it("hides the text of an action's error from contacts when the abort is stored late", async () => {
  const shop = await Shop.create("contacts");
  const { world } = shop;
  let fail: (error: unknown) => void = () => undefined;
  shop.ordered = new Promise((_, reject) => (fail = reject));
  const results: Promise<unknown>[] = [];
  world.home("shop").handle(
    shop.protocol,
    () => ({
      onRun: ({ result }) => void results.push(result.catch(String)),
    }),
    { with: ["contact"] },
  );
  shop.order();
  await world.settle();
  world.device("customer").failsWrite = () => true;
  fail(new ProtocolError({ code: "InvalidInput", what: "card 4711 is blocked", todo: "" }));
  await world.pass(5);
  world.device("customer").failsWrite = () => false;
  await world.pass(5);
  const [told] = await world.run(Promise.all(results));
  expect(told).toContain("its role failed");
  expect(told).not.toContain("4711");
});
