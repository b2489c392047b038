/** A majority elects, and nobody votes twice, or so it is thought: with one liar there are two winners. */
import type { Collected } from "../../../../dsl/model/action.ts";
import { event } from "../../../../dsl/model/event.ts";
import type { ScriptNode } from "../../../../dsl/projection/script.ts";
import { trialOf } from "../../../../runtime/simulator/index.ts";
import { boolean, record } from "../../../../runtime/schema.ts";
import { compute, say, scriptOf } from "../../scripts.ts";

type Vote = { readonly yes: boolean };

interface Known {
  readonly self: string;
  readonly participants: { readonly member: readonly string[] };
  readonly ForRed: Collected<Vote>;
  readonly ForBlue: Collected<Vote>;
}

const Voted = event("Voted", record<Vote>({ yes: boolean() }), "device");

const isRed = ({ self, participants }: Known) => participants.member.indexOf(self) % 2 === 0;

const winners = ({ participants: { member }, ForRed, ForBlue }: Known) =>
  Object.entries({ red: ForRed, blue: ForBlue })
    .filter(([, votes]) => votes.filter(({ payload }) => payload.yes).length > member.length / 2)
    .map(([name]) => name);

const votes = (label: string): ScriptNode => ({
  instruction: "AwaitThreshold",
  label,
  from: "member",
  event: Voted,
  atLeast: "all",
  within: 10,
});

export const trial = trialOf({
  scripts: {
    member: scriptOf(
      "member",
      say("ForRed", (known: Known) => ({ yes: isRed(known) }), Voted),
      say("ForBlue", (known: Known) => ({ yes: !isRed(known) }), Voted),
      votes("ForRed"),
      votes("ForBlue"),
      compute("Winners", winners),
    ),
  },
  holds: (ends) => {
    const all = ends.map(({ result }) => result);
    const several = all.find((won) => Array.isArray(won) && won.length > 1);
    return several === undefined ? undefined : "there are two winners";
  },
});
