/** A veto counts although the vetoing role has no step left. */
import { describe, expect, it } from "vitest";
import { choreography, many } from "../../../dsl/index.ts";
import { verify } from "../../../runtime/verify/verify.ts";
import { all, av, head, play, project, said } from "./play.ts";

const cooldown = { at: "a", epochs: 20, vetoedBy: "v" } as const;
const cool = choreography("cool", { ...av, session: "Cool" })
  .wait("Cool", cooldown)
  .returns("nothing");
const callCool = { choreography: cool, roles: { a: "a", v: "v" }, params: () => ({}) } as const;
const called = choreography("called", { ...av, session: "Sub" })
  .call("Sub", callCool)
  .returns("nothing");
const paying = choreography("paying", { ...av, session: "Sub . Pay" })
  .call("Sub", callCool)
  .broadcast("Pay", { by: "a", ...said })
  .returns("Pay");
const deep = choreography("deep", { ...av, session: "Outer" })
  .call("Outer", { ...callCool, choreography: called })
  .returns("nothing");
const looping = choreography("looping", {
  ...av,
  session: "rec Loop { { More . Loop | Last . Cool } }",
})
  .rec("Loop", { atMost: 2 }, (body) =>
    body.choice("More | Last", {
      by: "a",
      decide: ({ turn }) => (turn === 0 ? "More" : "Last"),
      branches: {
        More: (b) => b.broadcast("More", { by: "a", ...said }).again("Loop"),
        Last: (b) => b.broadcast("Last", { by: "a", ...said }).wait("Cool", cooldown),
      },
    }),
  )
  .returns("nothing");
const forked = choreography("forked", { ...av, session: "( Cool || Note )" })
  .parallel("Cool || Note", {
    Cool: (b) => b.wait("Cool", cooldown),
    Note: (b) => b.broadcast("Note", { by: "a", ...said }),
  })
  .returns("nothing");

describe.each([cool, called, paying, deep, looping, forked])("the cooldown of $name", (program) => {
  it("ends for everyone at a veto", async () => {
    const { ends, codes, blamed, written, world } = await play(program, { cancels: { x: 5 } });
    expect(ends[0]?.error?.what).toContain("vetoed by x");
    expect([codes, blamed, written("Pay")]).toEqual([all(4, "Aborted"), [], []]);
    expect(world.scheduler.epoch).toBe(5);
  });

  it("takes no longer than its epochs without one", async () => {
    const { codes, world } = await play(program);
    expect([codes, world.scheduler.epoch]).toEqual([all(4, "ok"), 20]);
  });
});

it("counts vetoes up to atLeast, also against a sleeping family", async () => {
  const program = choreography("two", { ...head, roles: { a: many, v: many }, session: "Cool" })
    .wait("Cool", { ...cooldown, atLeast: 2 })
    .returns("nothing");
  const participants = { a: ["a"] };
  const once = await play(program, { participants, cancels: { x: 5 } });
  expect(once.codes).toEqual(["ok", "Aborted", "ok", "ok"]);
  const twice = await play(program, { participants, cancels: { x: 5, y: 7 } });
  expect(twice.codes).toEqual(all(4, "Aborted"));
});

it("ends only the call if that is optional", async () => {
  const program = choreography("optional", { ...av, session: "Sub?" })
    .call("Sub", { ...callCool, onAbort: "absent" })
    .returns("nothing");
  const { codes, world } = await play(program, { cancels: { x: 5 } });
  expect([codes, world.scheduler.epoch]).toEqual([["ok", "Aborted", "ok", "ok"], 5]);
});

it("can be cast after a restart", async () => {
  const { codes } = await play(called, {
    cancels: { x: 5 },
    faults: async (world) => {
      await world.advanceTime(2);
      world.crash("x");
      world.restart("x");
    },
  });
  expect(codes).toEqual(all(4, "Aborted"));
});

it("does not count a late cancellation when the sleeper restarts", async () => {
  const program = choreography("late", { ...av, session: "Sub . Rest . Pay" })
    .call("Sub", callCool)
    .wait("Rest", { at: "a", epochs: 10 })
    .broadcast("Pay", { by: "a", ...said })
    .returns("Pay");
  const { codes } = await play(program, {
    cancels: { x: 22 },
    faults: async (world) => {
      await world.advanceTime(25);
      world.crash("a");
      world.restart("a");
    },
  });
  expect(codes).toEqual(["ok", "Aborted", "ok", "ok"]);
});

it("can be cast when the cooldown starts long after all deadlines", async () => {
  const program = choreography("slow", { ...av, session: "Rest . Cool" })
    .wait("Rest", { at: "a", epochs: 5 })
    .wait("Cool", cooldown)
    .returns("nothing");
  const { codes } = await play(program, {
    cancels: { x: 510 },
    faults: async (world) => {
      world.crash("a");
      await world.advanceTime(500);
      world.restart("a");
    },
  });
  expect(codes).toEqual(all(4, "Aborted"));
});

it("does not wait forever for a crashed sleeper", async () => {
  const { codes } = await play(cool, { faults: (world) => world.crash("a") });
  expect(codes).toEqual(all(3, "ok"));
});

it("is explored by the verifier", () => {
  const { holds, outcomes } = verify(project(paying), {
    devices: { v: 2 },
    timeouts: "none",
    faults: 0,
  });
  expect([holds, outcomes.length]).toEqual([true, 2]);
});
