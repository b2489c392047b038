/** Nonces that are counted in memory: after a restart the count begins anew, and another message gets the first. */
import { trialOf } from "../../../../runtime/simulator/index.ts";
import { compute, fork, hear, say, scriptOf, sleep } from "../../scripts.ts";

interface Known {
  readonly device: { readonly nextNonce: () => number };
}

const sign = (label: string) =>
  say(label, ({ device }: Known) => ({ text: `nonce ${device.nextNonce()}` }));

const done = compute("Done", () => "done");

export const trial = trialOf({
  scripts: {
    // A replay that called the actions again would restore the count.
    signer: {
      ...scriptOf(
        "signer",
        sleep("WarmUp", 2),
        fork({
          Left: [hear("AskLeft", "left"), sign("SignLeft")],
          Right: [hear("AskRight", "right"), sign("SignRight")],
        }),
        done,
      ),
      rerun: false,
    },
    left: scriptOf(
      "left",
      sleep("Think", 4),
      say("AskLeft", "left"),
      hear("SignLeft", "signer"),
      done,
    ),
    right: scriptOf("right", say("AskRight", "right"), hear("SignRight", "signer"), done),
  },
  begin: () => ({
    inputs: () => {
      let count = 0;
      return {
        nextNonce: () => {
          count += 1;
          return count;
        },
      };
    },
  }),
  holds: (_, events) => {
    const [one, other] = events.filter(({ step }) => step.startsWith("Sign"));
    const isSame = JSON.stringify(one?.payload) === JSON.stringify(other?.payload);
    return one !== undefined && isSame ? "two signatures have one nonce" : undefined;
  },
});
