import { expect, it } from "vitest";
import { compute, scriptOf, sessionOf } from "../scripts.ts";
import { outcomeOf, stageOf } from "../stage.ts";

it("gives an action that reads its signal only after answering one that has fired", async () => {
  const stage = stageOf(1);
  let read = (): AbortSignal | undefined => undefined;
  const action = async (context: { readonly signal: AbortSignal }) => {
    read = () => context.signal;
    return 1;
  };
  const session = sessionOf(stage.roster, { a: "alice" });
  const script = scriptOf("a", compute("Work", action));
  outcomeOf(await stage.play({ script, session, device: "alice" }));
  expect(read()?.aborted).toBe(true);
});
