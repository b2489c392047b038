/** A stream with `undo` on whole `Home`s. A restart replays one segment, but every iteration must be undone. */
import { describe, expect, it } from "vitest";
import { rooms } from "../../fixtures/protocols/feed/generated/rooms.protocol.ts";
import { withSegmentsOf } from "../../fixtures/protocols/feed/short.ts";
import { World } from "../device/world/world.ts";

const NAMES = ["agency", "hotel"] as const;
const protocol = withSegmentsOf(4, rooms);

async function open(kind: string) {
  const world = new World();
  const cards: Record<string, string> = {};
  if (kind === "account") await world.account(NAMES);
  else for (const name of NAMES) cards[name] = await (await world.account([name])).card();
  const [booked, cancelled] = [Array<number>(), Array<number>()];
  const inputs = {
    count: 1000,
    book: async (turn: number) => (await world.sleep(1), booked.push(turn), turn),
    cancel: (booking: number) => cancelled.push(booking),
    saw: () => 0,
  };
  const handle = () =>
    world.home("hotel").handle(protocol, () => ({ inputs }), { with: ["contact"] });
  handle();
  await world.settle();
  const home = world.home("agency");
  const participants = { agency: home.id, hotel: cards["hotel"] ?? "hotel" };
  const run = home.start(protocol, { participants, inputs });
  run.result.catch(() => undefined);
  const reopen = async () => (await world.open("hotel"), handle());
  return { world, run, booked, cancelled, reopen };
}

describe.each(["account", "contacts"])("%s", (kind) => {
  it.each([
    [11, "after"],
    [12, "after"],
    [13, "after"],
    [12, "before"],
    [14, "before"],
  ])("undoes all with a crash at booking %i, cancelled %s the restart", async (count, when) => {
    const { world, run, booked, cancelled, reopen } = await open(kind);
    await world.until(() => booked.length >= count);
    world.crash("hotel", 0);
    await world.pass(2);
    if (when === "before") run.cancel();
    await world.pass(2);
    await reopen();
    if (when === "after") await world.until(() => booked.length >= count + 10);
    run.cancel();
    await world.pass(120);
    expect(cancelled).toEqual([...new Set(booked)].toReversed());
  });
});
