/** Payment stories that have found a fault. */
import { expect, it } from "vitest";
import { verdicts } from "./play.ts";
import { plainStory } from "./story.ts";

it.for([70084, 70374])(
  "story %i: a session that is joined for one role's undo reports another's orphans once",
  async (seed) => {
    for await (const { failure } of verdicts([plainStory(seed)])) expect(failure).toBeUndefined();
  },
);

it.for([
  [1166, "a payment for an expired branch is refunded"],
  [164, "a payment with a wrong promptId is settled"],
  [678, "one key for two steps is refused"],
  [118, "an ending after a commit point is reported"],
  [109, "an outage over a prompt is reported"],
] as const)("story %i: %s", async ([seed]) => {
  for await (const { failure } of verdicts([plainStory(seed)])) expect(failure).toBeUndefined();
});
