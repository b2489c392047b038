/** Two answers, under injected faults: `npx aura simulate examples/18-agent`. Stop is sent at once, and so crosses Done. */
import { trialOf } from "aura-choreography/simulator";
import { agent } from "./generated/agent.protocol.ts";
import { model } from "./model.ts";

export const trial = trialOf({
  scripts: agent.scripts,
  parties: true,
  streamIterations: 2,
  actions: {
    user: { Prompt: ({ turn }) => (turn === 0 ? "A story?" : "A sum?") },
    model: model(() => undefined),
  },
});
