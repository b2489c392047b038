/** Lives whose seeds have found a fault. */
import { expect, it } from "vitest";
import { randomLife } from "./run.ts";

it(
  "shows no wrong standing on a guardian that follows two recoveries at once",
  { timeout: 600_000 },
  async () => {
    expect(await randomLife(77_009, 12, { variant: "plain" })).toContainEqual(
      expect.stringMatching(/everybody comes online/),
    );
  },
);
