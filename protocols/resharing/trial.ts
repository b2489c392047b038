/** Simulation fixture: all devices reshare a key among themselves. */
import { accepted } from "../../dsl/index.ts";
import { participantsOf, trialOf } from "../../runtime/simulator/trial.ts";
import { aboutKey } from "../shared-key.ts";
import { dealTrialKey } from "../trial-dealer.ts";
import { resharingScripts } from "./index.ts";

export const trial = trialOf({
  scripts: resharingScripts,
  begin: (setting) => {
    const { devices, roster, threshold, random } = setting;
    const { account } = roster;
    const all = devices.map(({ id }) => id);
    const key = dealTrialKey({ account, members: all, threshold }, random);
    return {
      participants: { ...participantsOf(resharingScripts, setting), dealer: all, member: all },
      params: { ...aboutKey(key.publicPackage), nextThreshold: threshold },
      inputs: ({ id }) => ({
        account,
        key: key.shareOf(id),
        approve: () => accepted,
        save: () => undefined,
      }),
    };
  },
});
