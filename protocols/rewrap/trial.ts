/** Simulation fixture: an account's first data key is distributed to all of its devices. */
import { memorySecrets } from "../../runtime/event/erasable.ts";
import { participantsOf, trialOf } from "../../runtime/simulator/trial.ts";
import { Keyring, rewrapScripts } from "./index.ts";

export const trial = trialOf({
  scripts: rewrapScripts,
  begin: (setting) => {
    const { roster, devices } = setting;
    const rings = new Map(devices.map(({ id }) => [id, new Keyring(memorySecrets())]));
    return {
      // The device that sends the keys (the `keeper` role) also plays `member`.
      participants: {
        ...participantsOf(rewrapScripts, setting),
        member: devices.map(({ id }) => id),
      },
      params: { constitution: roster.constitution.hash },
      inputs: ({ id }) => ({ ring: rings.get(id) ?? new Keyring(memorySecrets()) }),
    };
  },
});
