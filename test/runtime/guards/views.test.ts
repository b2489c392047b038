/** An `accept` that rejects after reading a View blames nobody. */
import { expect, it } from "vitest";
import { accepted, choreography, rejected } from "../../../dsl/index.ts";
import type { Collected, Verdict } from "../../../dsl/index.ts";
import { watchReads } from "../../../runtime/session/actions/reads.ts";
import type { Simulation } from "../../../runtime/simulator/index.ts";
import { av, play, said } from "./play.ts";

interface Voted {
  readonly Vote: Collected<unknown>;
}

const voters = ({ Vote }: Voted): string => Vote.map(({ author }) => author).join();
const same = (a: string, b: string): Verdict =>
  a === b ? accepted : rejected("Miscount", "other votes");
const tally = { by: "a", ...said, payload: (known: Voted) => ({ text: voters(known) }) } as const;
const counted = choreography("tally", { ...av, session: "Vote* . Mine . Fixed . Tally" })
  .collect("Vote", { by: "v", ...said, atLeast: 2 })
  .local("Mine", { at: "v", action: voters })
  .local("Fixed", { at: "v", action: () => "nobody" });

/** z's View has its own vote, which a has not seen. */
async function faults(world: Simulation): Promise<void> {
  world.network.cut(["z"], ["a", "x", "y"]);
  await world.advanceTime(2);
  world.network.heal();
}

it.each([
  [
    "Vote",
    counted
      .broadcast("Tally", { ...tally, accept: ({ text }, known) => same(text, voters(known)) })
      .returns("nothing"),
  ],
  [
    "Vote",
    counted
      .broadcast("Tally", {
        ...tally,
        accept: ({ text }, known) =>
          Promise.resolve(known).then((late) => same(text, voters(late))),
      })
      .returns("nothing"),
  ],
  [
    "Mine",
    counted
      .send("Tally", { ...tally, to: "v", accept: ({ text }, { Mine }) => same(text, Mine) })
      .returns("nothing"),
  ],
])("names the View %s instead of blaming the author (%#)", async (view, program) => {
  const { ends, blamed } = await play(program, { faults });
  expect(blamed).toEqual([]);
  expect(ends[3]?.error).toMatchObject({ code: "Aborted", blamed: [] });
  expect(ends[3]?.error?.what).toContain(`Miscount after reading '${view}'`);
});

const member = (id: string) => () => id;
const key = { ...said, to: "v", payload: () => ({ text: "key" }) } as const;
const keyed = choreography("keyed", { ...av, session: "Key . Echo*" });
const echo = {
  ...said,
  by: "v",
  to: "v",
  atLeast: "all",
  payload: ({ Key }: Keyed) => ({ text: Key?.text ?? "" }),
  accept: ({ text }: { text: string }, { Key }: Keyed) => same(text, Key?.text ?? ""),
} as const;

interface Keyed {
  readonly Key: { readonly text: string } | undefined;
}

it.each([
  keyed
    .send("Key", { ...key, by: "v", only: member("x") })
    .distribute("Echo", echo)
    .returns("nothing"),
  keyed
    .send("Key", { ...key, by: "a", toOnly: member("y") })
    .distribute("Echo", echo)
    .returns("nothing"),
  keyed
    .send("Key", { ...key, by: "v", only: member("x"), toOnly: member("y") })
    .distribute("Echo", echo)
    .returns("nothing"),
])("blames no member for a send that only some of them got (%#)", async (program) => {
  const { ends, blamed } = await play(program);
  expect(blamed).toEqual([]);
  expect(ends.map(({ error }) => error?.what).join()).toContain("Miscount after reading 'Key'");
});

it("still blames if the accept reads no View", async () => {
  const program = counted
    .send("Tally", { ...tally, to: "v", accept: ({ text }, { Fixed }) => same(text, Fixed) })
    .returns("nothing");
  expect((await play(program)).blamed).toEqual(["a"]);
});

it("sees reads from the previous iteration, of absent values too", () => {
  const read: string[] = [];
  const { last } = watchReads({ last: { Vote: 1 } }, new Set(["Vote", "Late"]), (label) =>
    read.push(label),
  );
  expect(read).toEqual([]);
  expect(JSON.stringify(last)).toBe('{"Vote":1}');
  expect((last as { Late?: number }).Late).toBeUndefined();
  expect(read).toEqual(["Vote", "Late"]);
});

it("tells each of two watchers of a context only of its own labels", () => {
  const [inner, outer] = [new Array<string>(), new Array<string>()];
  const first = watchReads({ A: 1, B: 2, C: 3 }, new Set("AB"), (label) => inner.push(label));
  const second = watchReads(first, new Set("BC"), (label) => outer.push(label));
  expect({ ...second }).toEqual({ A: 1, B: 2, C: 3 });
  expect([inner.join(""), outer.join("")]).toEqual(["AB", "BC"]);
});
