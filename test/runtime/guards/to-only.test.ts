/** The single device that sends to one member of a family reads what it sent. */
import { expect, it } from "vitest";
import { choreography } from "../../../dsl/index.ts";
import { av, play, said } from "./play.ts";

const key = { ...said, by: "a", to: "v", toOnly: () => "y" } as const;
const keyed = choreography("keyed", { ...av, session: "Key . Rest . Echo" });

it.each([
  ["an open step", keyed.send("Key", key)],
  ["a sealed step", keyed.send("Key", { ...key, sealed: true })],
])("after %s, also across a restart", async (_, sent) => {
  const program = sent
    .wait("Rest", { at: "a", epochs: 8 })
    .broadcast("Echo", { ...said, by: "a", payload: ({ Key }) => ({ text: `${Key.text}!` }) })
    .returns("Echo");
  for (const isCrashing of [false, true]) {
    const { ends } = await play(program, {
      faults: async (world) => {
        await world.advanceTime(4);
        if (isCrashing) world.crash("a");
        await world.heal();
      },
    });
    expect(ends.map(({ result }) => result)).toEqual(ends.map(() => ({ text: "hi!" })));
  }
});
