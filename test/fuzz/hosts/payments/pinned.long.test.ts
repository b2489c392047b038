/** Payment stories that have found a fault. */
import { expect, it } from "vitest";
import { verdicts } from "./play.ts";

it.for([70084, 70374])(
  "story %i: a session that is joined for one role's undo reports another's orphans once",
  async (seed) => {
    for await (const { failure } of verdicts([seed])) expect(failure).toBeUndefined();
  },
);
