/** On every host, a resumed role keeps its past, whatever its code does on replay. */
import * as v from "valibot";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import * as z from "zod";
import { accepted } from "../../../dsl/model/action.ts";
import { event } from "../../../dsl/model/event.ts";
import * as replay from "../../../runtime/session/journal/replay.ts";
import { having } from "../agreement/play.ts";
import { compute, say, withRerun } from "../scripts.ts";
import { hosts, never, pair, waits } from "./hosts.ts";
import type { Opener } from "./hosts.ts";

const failures = {
  throws: (): never => {
    throw new Error("sold out");
  },
  rejects: () => Promise.reject(new Error("sold out")),
  hangs: never,
};

describe.each(Object.entries(hosts))("on %s", (_, open: Opener) => {
  /** Both sides restart while `a` decides. Returns their results. */
  async function restarted(make: (isLater: () => boolean) => ReturnType<typeof pair>, params = {}) {
    let isLater = false;
    const world = await open(
      withRerun(
        make(() => isLater),
        true,
      ),
      params,
    );
    await world.pass(5);
    await world.stop("a");
    await world.stop("b");
    isLater = true;
    await world.resume("b");
    await world.resume("a");
    await world.pass(30);
    return world.results;
  }

  const failing = (fail: () => never | Promise<never>) => (isLater: () => boolean) => {
    const first =
      <T>(answer: T) =>
      () =>
        isLater() ? fail() : answer;
    const accept = first(accepted);
    const order = ({ Quote, Plan }: { Quote: { text: string }; Plan: number }) =>
      isLater() ? { text: `${Plan} at ${Quote.text}` } : never();
    return pair(
      [
        compute("Plan", first(2)),
        say("Hi", first({ text: "" })),
        waits("Quote", "b", { accept }),
        say("Order", order),
      ],
      [waits("Hi", "a", { accept }), say("Quote", first({ text: "450" })), waits("Order", "a")],
    );
  };

  it.each(Object.entries(failures))(
    "answers and verdicts stand if their code now %s",
    async (_how, fail) => {
      const result = { text: "2 at 450" };
      expect(await restarted(failing(fail))).toEqual({ a: result, b: result });
    },
  );

  it("fails with the rule switched off", async () => {
    const spy = vi.spyOn(replay, "replayOf").mockReturnValue(undefined);
    onTestFinished(() => spy.mockRestore());
    expect(await restarted(failing(failures.throws))).toMatchObject({
      b: { reason: "ActionFailed" },
    });
  });

  it.each(["zod", "valibot"])(
    "params and payloads stand if a %s schema now refuses them",
    async (library) => {
      const results = await restarted(
        (isLater) => {
          const isFresh = (): boolean => !isLater();
          const split = (text: string): string[] => text.split(",");
          const schema =
            library === "zod"
              ? z.object({ list: z.string().refine(isFresh).transform(split) })
              : v.object({ list: v.pipe(v.string(), v.check(isFresh), v.transform(split)) });
          const List = event("List", schema, "device");
          const order = ({ params, Hi, Quote }: Record<string, { list: string[] }>) =>
            isLater() ? { text: JSON.stringify([params?.list, Hi?.list, Quote?.list]) } : never();
          return pair(
            [
              say("Hi", () => ({ list: "c,d" }), List),
              waits("Quote", "b", { event: List, sealed: true }),
              say("Order", order),
            ],
            [
              waits("Hi", "a", { event: List }),
              having(
                say("Quote", () => ({ list: "e,f" }), List),
                { sealedTo: "a" },
              ),
              waits("Order", "a"),
            ],
            schema,
          );
        },
        { list: "a,b" },
      );
      const result = { text: '[["a","b"],["c","d"],["e","f"]]' };
      expect(results).toEqual({ a: result, b: result });
    },
  );
});
