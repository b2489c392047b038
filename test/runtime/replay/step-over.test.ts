/** A role that comes late starts no action for a step that is over, and still gets the result. */
import { describe, expect, it, onTestFinished, vi } from "vitest";
import type { ScriptNode } from "../../../dsl/projection/script.ts";
import * as rule from "../../../runtime/session/actions/step-over.ts";
import { crash, having, play } from "../agreement/play.ts";
import { again, compute, gather, loop, offer, say, scriptOf, select, sleep } from "../scripts.ts";
import { hosts, pair, waits } from "./hosts.ts";

const optional = { within: 10, onTimeout: "absent" } as const;
const expired = { text: "expired" };
const outcome = say("Outcome", ({ Paid }: { Paid?: object }) => ({
  text: Array.isArray(Paid) ? `${Paid.length} paid` : Paid ? "shipped" : "expired",
}));

function till() {
  const charges: string[] = [];
  const charge = ({ self }: { self: string }) => (charges.push(self), { text: "paid" });
  const pay = (more: object = optional) => having(say("Paid", charge), { once: true, ...more });
  return { charges, charge, pay };
}

describe.each(Object.entries(hosts))("on %s", (_, open) => {
  async function returning(steps: readonly ScriptNode[]) {
    const world = await open(
      pair(
        [waits("Bill", "b"), ...steps, waits("Outcome", "b")],
        [sleep("Add", 8), say("Bill", "5"), waits("Paid", "a", optional), outcome],
      ),
    );
    await world.pass(3);
    await world.stop("a");
    await world.pass(40);
    await world.resume("a");
    await world.pass(5);
    return world;
  }

  it("does not pay a bill that has expired", async () => {
    const { charges, pay } = till();
    const { results, orphans } = await returning([pay()]);
    expect([results, charges, orphans]).toEqual([{ a: expired, b: expired }, [], []]);
  });

  it("nor in a local step before the message", async () => {
    const { charges, charge } = till();
    const { results } = await returning([
      having(compute("Charge", charge), { once: true }),
      having(
        say("Paid", ({ Charge }: { Charge: unknown }) => Charge),
        optional,
      ),
    ]);
    expect([results, charges]).toEqual([{ a: expired, b: expired }, []]);
  });

  it("pays with the rule switched off", async () => {
    const spy = vi.spyOn(rule, "isStepOver").mockReturnValue(false);
    onTestFinished(() => spy.mockRestore());
    const { charges, pay } = till();
    await returning([pay()]);
    expect(charges).toHaveLength(1);
  });
});

const late = sleep("Late", 15);
const told = waits("Outcome", "b");

it("runs a local step whose value later code can read", async () => {
  const { charge, pay } = till();
  const shown: unknown[] = [];
  const show = compute("Show", ({ Charge }: { Charge: unknown }) => shown.push(Charge));
  const a = [late, having(compute("Charge", charge), { once: true }), pay(), show, told];
  const { results } = await play({ a, b: [waits("Paid", "a", optional), outcome] });
  expect([results["a"], shown]).toEqual([expired, [{ text: "paid" }]]);
});

it("pays while one receiver still waits", async () => {
  const { pay } = till();
  const paid = waits("Paid", "a", optional);
  const { results } = await play({ a: [late, pay()], b: [paid], c: [late, paid] });
  expect(results["c"]).toEqual({ text: "paid" });
});

it("skips only the iterations that a running receiver has left", async () => {
  const { charges, pay } = till();
  const next = select(
    { More: [say("More", "x"), again("Bills")], Outcome: [outcome] },
    ({ Paid }: { Paid?: object }) => (Paid ? "Outcome" : "More"),
  );
  const follow = offer("b", { More: [waits("More", "b"), again("Bills")], Outcome: [told] });
  const { blamed, events } = await play({
    a: [late, loop("Bills", 5, pay(), follow)],
    b: [loop("Bills", 5, waits("Paid", "a", optional), next)],
  });
  const paid = events.filter(({ step }) => step === "Paid").map(({ iteration }) => iteration);
  expect([charges, paid, blamed]).toEqual([["a"], [1], []]);
});

it("sends to no member of a family that has gone on", async () => {
  const { charges, pay } = till();
  const { ends } = await play({
    a: [late, pay({ ...optional, toEach: "v" })],
    v: [waits("Paid", "a", { ...optional, addressed: true })],
  });
  expect([charges, ends.flatMap(({ error }) => error ?? [])]).toEqual([[], []]);
});

it.each([gather("Paid", "v", 2), having(gather("Paid", "v", "all"), optional)])(
  "neither contributes to nor waits at a collect of $atLeast that is over",
  async (collect) => {
    const { charges, pay } = till();
    const { results, blamed, events } = await play(
      {
        v: [sleep("Nap", 2), waits("Bill", "b"), sleep("Read", 2), pay({}), collect, told],
        b: [say("Bill", "5"), collect, outcome],
      },
      { faults: [crash("z", 1, 30)] },
    );
    expect([charges.toSorted(), results["z"], blamed]).toEqual([
      ["x", "y"],
      { text: "2 paid" },
      [],
    ]);
    // It restarts when the others have finished, and then only reads.
    const endOf = (device: string) =>
      events.findLast(({ author }) => author === device)?.epoch ?? 0;
    expect(endOf("z") - endOf("x")).toBe(2);
  },
);

it.each(["b", "v"])("does not act in an optional call that %s has given up", async (peer) => {
  const { charges, pay } = till();
  const call = (role: string, step: ScriptNode): ScriptNode => ({
    instruction: "RunSubProtocol",
    label: "Pay",
    script: scriptOf(role, step),
    roles: { a: "a", [peer]: peer },
    params: () => ({}),
    onAbort: "absent",
  });
  const { ends } = await play({
    a: [late, call("a", pay({}))],
    [peer]: [call(peer, waits("Paid", "a", { within: 10 }))],
  });
  expect([charges, ends.flatMap(({ error }) => error ?? [])]).toEqual([[], []]);
});

it("lets a late member store its copy, although the quorum has acknowledged", async () => {
  const { charges, charge } = till();
  const acks = gather("Paid", "v", 2);
  const store = having(compute("Store", charge), { once: true });
  await play(
    { v: [sleep("Nap", 2), store, say("Paid", "stored"), acks, told], b: [acks, outcome] },
    { faults: [crash("z", 1, 30)] },
  );
  expect(charges.toSorted()).toEqual(["x", "y", "z"]);
});
