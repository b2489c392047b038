/** A pin holds a quorum, also if its collect may time out. */
import { expect, it } from "vitest";
import { accepted, choreography, uncounted } from "../../../dsl/index.ts";
import type { Verdict } from "../../../dsl/index.ts";
import { verify } from "../../../runtime/verify/verify.ts";
import { found } from "../stage.ts";
import { all, av, play, project, said } from "./play.ts";

const onlyX = (_: unknown, { author }: { readonly author: string }): Verdict =>
  author === "x" ? accepted : uncounted;
const vote = { by: "v", ...said, within: 5, onTimeout: "absent", accept: onlyX } as const;
const pin = { by: "a", pins: "Vote", within: 30 } as const;
const open = choreography("pinned", { ...av, session: "Vote*? . Pin" });
const ofTwo = open
  .collect("Vote", { ...vote, atLeast: 2 })
  .broadcast("Pin", pin)
  .returns("Pin");
const ofAll = open
  .collect("Vote", { ...vote, atLeast: "all" })
  .broadcast("Pin", pin)
  .returns("Pin");

it("aborts without blame instead of pinning too few", async () => {
  const { ends, codes, blamed, written } = await play(ofTwo);
  expect(ends[0]?.error?.what).toBe("a pin of 'Vote' needs 2 contributions, and only 1 counted");
  expect([codes, blamed, written("Pin")]).toEqual([all(4, "Aborted"), [], []]);
});

it("neither counts nor blames a short pin of another device", async () => {
  const { codes, blamed } = await play(ofTwo, { scripts: { a: found(project(ofAll)["a"]) } });
  expect([codes.slice(1), blamed]).toEqual([all(3, "Aborted"), []]);
});

it("skips an optional pin", async () => {
  const program = choreography("optional", { ...av, session: "Vote*? . Pin?" })
    .collect("Vote", { ...vote, atLeast: 2 })
    .broadcast("Pin", { ...pin, onTimeout: "absent" })
    .returns("nothing");
  const { codes, blamed, written } = await play(program);
  expect([codes, blamed, written("Pin")]).toEqual([all(4, "ok"), [], []]);
});

it('pins however many arrived of "all"', async () => {
  for (const { result } of (await play(ofAll)).ends)
    expect(result).toMatchObject([{ author: "x" }]);
});

it("is an outcome that the verifier finds", () => {
  const outcomesOf = (program: typeof ofTwo | typeof ofAll): number =>
    verify(project(program), { devices: { v: 2 }, timeouts: "none", faults: 0 }).outcomes.length;
  expect(outcomesOf(ofTwo)).toBeGreaterThan(outcomesOf(ofAll));
});
