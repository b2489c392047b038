/** The life of an account that `npm start` shows, in the simulator. */
import { expect, it } from "vitest";
import { live } from "../../examples/14-account/life.ts";
import type { Receipt } from "../../runtime/index.ts";
import { World } from "../hosts/device/world/world.ts";

it("an account keeps its keys and its data through losses, a kit and guardians", async () => {
  const world = new World();
  const lines: string[] = [];
  const kept: Receipt[] = [];
  await world.run(
    live({
      relay: "ws://relay.invalid",
      optionsOf: (id) => world.device(id).options(),
      observe: () => undefined,
      print: (line) => void lines.push(line),
      keep: (receipt) => void kept.push(receipt),
    }),
    120,
  );
  const derived = lines.flatMap((line) => /[0-9a-f]{16}$/.exec(line) ?? []);
  const signing = lines.flatMap((line) => /key [0-9a-f]{12}$/.exec(line) ?? []);
  expect(derived).toEqual([derived[0], derived[0], derived[0]]);
  expect(signing).toEqual([signing[0], signing[0]]);
  expect(lines.join("\n")).toMatch(/recovery kit.*types the words[^\n]*\n[^\n]*under the fern\n/s);
  expect(lines.at(-1)).toMatch(/under the fern$/);
  expect(kept).toMatchObject([{ protocol: "dkd", outcome: { status: "completed" } }]);
  expect(world.errors).toEqual([]);
});
