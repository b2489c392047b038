/** The same transaction twice, in virtual time. The second time, one participant never votes. */
import { once } from "node:events";
import { fleet } from "aura-choreography/testing";
import { coordinator } from "./coordinator.ts";
import { twoPhaseCommit } from "./generated/two-phase-commit.protocol.ts";

for (const stalled of ["nobody", "west"]) {
  const { events, epochs } = await fleet("hub", "east", "west").play(twoPhaseCommit, {
    params: { transaction: "pay the rent" },
    participants: { coordinator: "hub", participant: ["east", "west"] },
    actions: {
      coordinator,
      participant: {
        Vote: async ({ self, signal }) => {
          if (self === stalled) await once(signal, "abort");
          return { yes: true };
        },
      },
    },
  });
  const decision = events.findLast(({ kind, device }) => kind === "wrote" && device === "hub");
  console.log(`If ${stalled} stalls: ${decision?.step} after ${epochs} seconds.`);
}
