/** Who decides when a role times out with a step left. */
import { expect, it, onTestFinished } from "vitest";
import { connect } from "../../../hosts/client/index.ts";
import { serve } from "../../../hosts/server/index.ts";
import type { Orphan } from "../../../runtime/index.ts";
import { stay } from "../../fixtures/protocols/saga/generated/stay.protocol.ts";
import { site, stalled } from "../server/shop.ts";
import { World } from "../device/world/world.ts";

/** The deposit answers when the test says so. */
function desk(soldOut = "") {
  const [booked, deposit] = [new Set<string>(), stalled<string>()];
  const inputs = {
    book: (what: string) => {
      if (what === soldOut) throw new Error("sold out");
      booked.add(what);
      return what === "deposit" ? deposit.run() : what;
    },
    cancel: (booking: string) => booked.delete(booking),
  };
  return { booked, deposit, inputs };
}

it("is not a listener's completion", async () => {
  const [world, { booked, deposit, inputs }] = [new World(), desk()];
  await world.account(["agency", "hotel", "guest"]);
  for (const name of ["hotel", "guest"])
    world.home(name).handle(stay, () => ({ inputs, onRun: () => undefined }));
  const participants = { agency: "agency", hotel: "hotel", guest: "guest" };
  const run = world.home("agency").start(stay, { participants, inputs });
  await world.until(() => deposit.calls > 0);
  world.offline("hotel");
  deposit.resolve("deposit");
  await world.pass(100);
  world.online("hotel");
  await expect(world.run(run.result)).rejects.toMatchObject({ reason: "Timeout" });
  await world.pass(60);
  expect([...booked]).toEqual([]);
});

function served(role: readonly "agency"[], inputs: ReturnType<typeof desk>["inputs"]) {
  const { network, time, pass } = site();
  const options = { server: network.server, authenticate: () => "ann", time, inputs };
  const service = serve(stay, {
    ...options,
    mayPlay: () => true,
    role,
    store: false,
    onError: () => undefined,
  });
  onTestFinished(async () => void (await Promise.all([service.close(), pass(15)])));
  return { network, pass, client: { url: network.url, time, inputs, folder: false as const } };
}

it("is the server's end, not a client's own timeout", async () => {
  const [{ booked, deposit, inputs }, orphans] = [desk(), Array<Orphan>()];
  const { network, pass, client } = served(["agency"], inputs);
  const onOrphan = (orphan: Orphan) => void orphans.push(orphan);
  connect(stay, { ...client, role: ["hotel", "guest"], onOrphan });
  await pass(1);
  network.hold("client");
  deposit.resolve("deposit");
  await pass(100);
  expect([[...booked], orphans]).toMatchObject([["room", "deposit"], [{ step: "Room" }]]);
});

it.each([
  ["", ["room", "deposit", "key"]],
  ["key", []],
])("is the ledger in a room without a role of the server (failing: '%s')", async (fails, kept) => {
  const { booked, deposit, inputs } = desk(fails);
  const { pass, client } = served([], inputs);
  const runs = (["agency", "hotel", "guest"] as const).map((role) =>
    connect(stay, { ...client, role, room: "trip" }),
  );
  deposit.resolve("deposit");
  await pass(60);
  const [agency] = await Promise.allSettled(runs.map(({ result }) => result));
  expect([[...booked], agency?.status]).toEqual([kept, fails === "" ? "fulfilled" : "rejected"]);
});
