/** Two sums. */
import { trialOf } from "aura-choreography/simulator";
import { client } from "./generated/adder.client.ts";
import { server } from "./generated/adder.server.ts";

export const trial = trialOf({
  scripts: { client, server },
  begin: () => ({
    inputs: () => ({
      sums: [
        { a: 1, b: 2 },
        { a: 3, b: 4 },
      ],
    }),
  }),
});
