/** A quorum whose collector passes an `accept` is over when that collector says so, and not when the members' own count is reached. */
import { describe, expect, it } from "vitest";
import { accepted, ask, uncounted } from "../../../index.ts";
import { crew } from "../../contracts/refusals/generated/crew.protocol.ts";
import { roster } from "../../contracts/refusals/generated/roster.protocol.ts";
import { shift } from "../../contracts/refusals/generated/shift.protocol.ts";
import { open } from "../races/world.ts";

const drivers = ["x", "y", "z"];
const nearby = { accept: (eta: number) => (eta < 10 ? accepted : uncounted) };
const ends = (end: unknown) => ({ dispatch: end, x: end, y: end, z: end });

describe.each(["peers", "server"] as const)("under the rule of the %s", (rule) => {
  const hire = (Take: unknown = ask, dispatch: object = { Take: nearby }) =>
    open(
      rule,
      crew,
      { dispatch: { ...dispatch, Assign: ask }, driver: { Take } },
      { driver: drivers },
    );

  it("keeps the last prompt open after an uncounted answer, also after restarts", async () => {
    const world = await hire();
    for (const eta of [45, 3]) await world.answer("Take", eta);
    for (const device of ["z", "dispatch"]) await world.devices.restart(device);
    await world.devices.skip(10);
    await world.answer("Take", 4);
    await world.answer("Assign", 2);
    await world.devices.skip(20);
    expect([world.ends, world.errors()]).toEqual([ends(2), []]);
  });

  it.each([
    ["with", { Take: nearby }],
    ["without", {}],
  ])(
    "closes it at a quorum %s a check, before the collector's next message",
    async (_, dispatch) => {
      const world = await hire(ask, dispatch);
      for (const eta of [5, 3]) await world.answer("Take", eta);
      expect(world.asked()).toEqual(["Assign"]);
    },
  );

  it("closes it when the session is cancelled", async () => {
    const world = await hire();
    for (const eta of [45, 3]) await world.answer("Take", eta);
    world.runs["dispatch"]?.cancel();
    await world.devices.skip(5);
    expect([world.asked(), world.ends]).toEqual([[], ends("Cancelled")]);
  });

  it("gives the collector's next message its full time after a late contribution", async () => {
    const world = await hire();
    for (const eta of [45, 3]) await world.answer("Take", eta);
    await world.devices.skip("9m");
    await world.answer("Take", 4);
    await world.devices.skip("9m");
    await world.answer("Assign", 2);
    await world.devices.skip(20);
    expect(world.ends).toEqual(ends(2));
  });

  it("starts the once action of a member that arrives after two contributions, and undoes the uncounted one", async () => {
    const [etas, undone] = [[45, 3, 4], [] as unknown[]];
    const world = await open(
      rule,
      crew,
      {
        dispatch: { Job: ask, Take: nearby, Assign: () => 2 },
        driver: { Take: { run: () => etas.shift(), undo: (eta: number) => undone.push(eta) } },
      },
      { driver: drivers },
    );
    await world.devices.stop("z");
    await world.answer("Job");
    await world.devices.restart("z");
    await world.devices.skip("2m");
    expect([etas, world.ends]).toEqual([[], ends(2)]);
    expect(undone).toEqual([45]);
  });

  it("keeps the members that have answered waiting until the step's date", async () => {
    const dispatch = { Job: () => new Date(86_400_000), Take: nearby, Assign: () => 2 };
    const world = await open(
      rule,
      roster,
      { dispatch, driver: { Take: ask } },
      { driver: drivers },
    );
    for (const eta of [45, 3]) await world.answer("Take", eta);
    await world.devices.skip("20h");
    await world.answer("Take", 4);
    await world.devices.skip(20);
    expect(world.ends).toEqual(ends(2));
  });

  it("holds in a call", async () => {
    const world = await open(
      rule,
      shift,
      { office: { Crew: { Take: nearby, Assign: ask } }, staff: { Crew: { Take: ask } } },
      { staff: [...drivers, "w"] },
    );
    for (const eta of [45, 3, 4]) await world.answer("Crew.Take", eta);
    expect(world.asked()).toEqual(["Crew.Assign"]);
  });
});

it("closes the last prompt at its deadline if a peer that collects stays away", async () => {
  const world = await open(
    "peers",
    crew,
    { dispatch: { Take: nearby, Assign: ask }, driver: { Take: ask } },
    { driver: drivers },
  );
  await world.devices.stop("dispatch");
  for (const eta of [5, 3]) await world.answer("Take", eta);
  expect(world.asked()).toEqual(["Take"]);
  await world.devices.skip("11m");
  expect(world.asked()).toEqual([]);
  await world.devices.skip("1h");
  expect(world.ends).toEqual({ x: "Timeout", y: "Timeout", z: "Timeout" });
});
