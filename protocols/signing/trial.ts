/** Simulation fixture: all devices approve and sign a statement. */
import { accepted } from "../../dsl/index.ts";
import { participantsOf, trialOf } from "../../runtime/simulator/trial.ts";
import { aboutKey } from "../shared-key.ts";
import { dealTrialKey } from "../trial-dealer.ts";
import { NonceVault, memoryMarks, signingScripts } from "./index.ts";

export const trial = trialOf({
  scripts: signingScripts,
  begin: (setting) => {
    const { devices, roster, threshold, random } = setting;
    const members = devices.map(({ id }) => id);
    const key = dealTrialKey({ account: roster.account, members, threshold }, random);
    return {
      participants: { ...participantsOf(signingScripts, setting), signer: members },
      params: {
        ...aboutKey(key.publicPackage),
        purpose: "trial",
        message: new TextEncoder().encode("trial"),
        until: 1,
        attempts: members.length - threshold + 1,
      },
      inputs: ({ id }) => ({
        key: key.shareOf(id),
        // A restarted device gets different nonces, because the random stream has advanced.
        nonces: new NonceVault({ marks: memoryMarks(), random }),
        approve: () => accepted,
      }),
    };
  },
});
