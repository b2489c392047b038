/** Two answers, under injected faults: `npx aura simulate examples/18-agent`. Stop is sent at once, and so crosses Done. */
import { trialOf } from "aura-choreography/testing";
import { agent } from "./generated/agent.protocol.ts";

export const trial = trialOf({
  scripts: agent.scripts,
  parties: true,
  streamIterations: 2,
  actions: {
    user: { Prompt: ({ turn }) => (turn === 0 ? "A story?" : "A sum?") },
    // A simulation has no network, so this fake model sends numbers as its tokens.
    model: {
      "Token | Done": ({ Prompt, turn }) => (turn < Prompt.length / 2 ? "Token" : "Done"),
      Token: ({ turn }) => String(turn),
    },
  },
});
