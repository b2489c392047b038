/** Simulation fixture: a key derivation that all devices approve and take part in. */
import { accepted } from "../../dsl/index.ts";
import { participantsOf, trialOf } from "../../runtime/simulator/trial.ts";
import { aboutKey } from "../shared-key.ts";
import { dealTrialKey } from "../trial-dealer.ts";
import { dkdScripts } from "./index.ts";

export const trial = trialOf({
  scripts: dkdScripts,
  begin: (setting) => {
    const { devices, roster, threshold, random } = setting;
    const members = devices.map(({ id }) => id);
    const key = dealTrialKey({ account: roster.account, members, threshold }, random);
    return {
      // The coordinator is also a participant, so that `threshold` devices are enough.
      participants: { ...participantsOf(dkdScripts, setting), participant: members },
      params: aboutKey(key.publicPackage),
      inputs: ({ id }) => ({
        key: key.shareOf(id),
        approve: () => accepted,
        request: { application: "trial", context: "first" },
      }),
    };
  },
});
