/** Three nodes that each want their own name, and a learner. In a smaller world, fewer nodes or a device with two roles. */
import type { SignedEvent } from "../../../../runtime/index.ts";
import { fits } from "../../../../runtime/schema.ts";
import { trialOf } from "../../../../runtime/simulator/index.ts";
import type { Trial } from "../../../../runtime/simulator/index.ts";
import { Vote } from "./choreography.ts";
import { synod } from "./generated/synod.protocol.ts";

/** @param adopts whether a leader proposes the value that its quorum accepted last, as Paxos requires */
export function paxos(adopts: boolean): Trial {
  return trialOf({
    scripts: synod.scripts,
    begin: ({ devices }) => {
      const ids = devices.map(({ id }) => id);
      return {
        participants: { learner: ids.at(-1) ?? "", node: ids.slice(0, 3) },
        inputs: () => ({ vote: { ballot: -1, value: "" } }),
      };
    },
    actions: {
      node: {
        Promise: ({ device }) => device.vote,
        Propose: ({ Promise: heard, turn, self }) => {
          const [latest] = heard
            .map(({ payload }) => payload)
            .toSorted((a, b) => b.ballot - a.ballot);
          const isBound = adopts && latest !== undefined && latest.ballot >= 0;
          return { ballot: turn, value: isBound ? latest.value : self };
        },
        Accepted: ({ Propose, device }) => (device.vote = Propose ?? device.vote),
      },
    },
    holds: (_, events) => twoChosen(events),
  });
}

/** A value is chosen once two nodes have accepted it in one ballot, whether or not the learner knows. */
function twoChosen(events: readonly SignedEvent[]): string | undefined {
  const votes = events.flatMap(({ step, iteration, payload }) =>
    step === "Accepted" && fits(Vote, payload) && payload.ballot === iteration ? payload : [],
  );
  const chosen = votes.filter(
    ({ ballot }) => votes.filter((each) => each.ballot === ballot).length >= 2,
  );
  const values = [...new Set(chosen.map(({ value }) => value))];
  return values.length > 1 ? `${values.join(" and ")} are both chosen` : undefined;
}

export const trial = paxos(true);
