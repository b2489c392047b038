/** A poll: the first device asks, the others vote, and all count. */
import type { Contribution } from "../../../dsl/model/action.ts";
import { trialOf } from "../../../runtime/simulator/trial.ts";
import { compute, gather, hear, say, scriptOf } from "../scripts.ts";

const tally = compute("Tally", ({ Vote }: { readonly Vote: readonly Contribution<unknown>[] }) =>
  Vote.map(({ author }) => author).join(" "),
);
const counted = [gather("Vote", "voter", "all"), tally];

export const poll = trialOf({
  scripts: {
    host: scriptOf("host", say("Ask", "tea?"), ...counted),
    voter: scriptOf("voter", hear("Ask", "host"), say("Vote", "yes"), ...counted),
  },
});
