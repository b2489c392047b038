/** Asynchronous schemas of payloads. */
import { expect, it } from "vitest";
import { z } from "zod";
import { accepted, choreography, event, everyone, rejected } from "../../../dsl/index.ts";
import { ab, all, av, play, project } from "../guards/play.ts";

const Bid = event("Bid", z.object({ n: z.number().transform(async (n) => n * 100) }), "device");
const bid = { event: Bid, payload: () => ({ n: 5 }), within: 10 } as const;

it("gives parsed values to earlier and to pins", async () => {
  const program = choreography("bids", { ...av, session: "First* . Second* . Pin . Out" })
    .collect("First", { by: "v", ...bid, atLeast: 2 })
    .collect("Second", {
      by: "v",
      ...bid,
      atLeast: 3,
      accept: ({ n }, { earlier }) =>
        earlier("First")?.n === n ? accepted : rejected("Changed", "another bid"),
    })
    .broadcast("Pin", { by: "a", pins: "Second", within: 10 })
    .local("Out", { at: everyone, action: ({ Pin }) => Pin.map(({ payload }) => payload.n).join() })
    .returns("Out");
  const { ends, blamed } = await play(program);
  expect([ends.map(({ result }) => result), blamed]).toEqual([all(4, "500,500,500"), []]);
});

function checkedBy(check: () => Promise<boolean>) {
  const Checked = event("Checked", z.object({ n: z.number().refine(check) }), "device");
  return choreography("checked", { ...ab, session: "Say . Reply" })
    .broadcast("Say", { by: "a", ...bid, event: Checked })
    .broadcast("Reply", { by: "b", ...bid })
    .returns("Reply");
}

it.each([async () => false, () => Promise.reject(new Error("database is down"))])(
  "blames nobody if only the receiver's check fails",
  async (check) => {
    const { a: _, ...scripts } = project(checkedBy(check));
    const { codes, blamed, ends } = await play(
      checkedBy(async () => true),
      { scripts },
    );
    expect([codes, blamed]).toEqual([all(2, "Aborted"), []]);
    expect(ends[1]?.error?.what).toContain("its schema");
  },
);
