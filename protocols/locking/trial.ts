/** Simulation fixture: one device takes a lock, and all devices vote. */
import { participantsOf, trialOf } from "../../runtime/simulator/trial.ts";
import { takeLockScripts } from "./index.ts";

export const trial = trialOf({
  scripts: takeLockScripts,
  begin: (setting) => {
    const voter = setting.devices.map(({ id }) => id);
    return {
      participants: { ...participantsOf(takeLockScripts, setting), voter },
      params: {
        operation: "trial",
        lease: 100,
        quorum: setting.roster.constitution.quorum,
        tries: 3,
      },
      inputs: (_device, _time, keeper) => ({ keeper }),
    };
  },
});
