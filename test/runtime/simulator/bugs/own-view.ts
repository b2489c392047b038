/** Each device adds up what it has itself, where any two of them are enough: the sums differ. */
import type { Collected } from "../../../../dsl/model/action.ts";
import { trialOf } from "../../../../runtime/simulator/index.ts";
import { compute, gather, say, scriptOf } from "../../scripts.ts";

interface Known {
  readonly Reveal: Collected<{ readonly text: string }>;
}

const aggregate = compute("Aggregate", ({ Reveal }: Known) =>
  Reveal.map(({ payload }) => payload.text).join(" + "),
);

export const trial = trialOf({
  scripts: {
    member: scriptOf(
      "member",
      say("Commit", "hash"),
      gather("Commit", "member", 2),
      say("Reveal", ({ self }: { readonly self: string }) => ({ text: `point of ${self}` })),
      gather("Reveal", "member", 2),
      aggregate,
    ),
  },
});
