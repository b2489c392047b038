/** Simulation fixture: one device reserves three values, and all devices vote. */
import { participantsOf, trialOf } from "../../runtime/simulator/trial.ts";
import { countScripts } from "./index.ts";

export const trial = trialOf({
  scripts: countScripts,
  begin: (setting) => {
    const voter = setting.devices.map(({ id }) => id);
    return {
      participants: { ...participantsOf(countScripts, setting), voter },
      params: {
        relationship: "ab",
        range: { size: 3, epochs: 500 },
        quorum: setting.roster.constitution.quorum,
        tries: 3,
      },
      inputs: (_device, _time, keeper) => ({ keeper }),
    };
  },
});
