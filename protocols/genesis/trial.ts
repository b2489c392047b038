/** Simulation fixture: all devices of the account generate a key. */
import { trialOf } from "../../runtime/simulator/trial.ts";
import { genesisScripts } from "./index.ts";

export const trial = trialOf({
  scripts: genesisScripts,
  begin: ({ roster: { account }, threshold }) => ({
    params: { keyset: "trial", threshold },
    inputs: () => ({ account, save: () => undefined }),
  }),
});
