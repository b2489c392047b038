/** The work that every member does for the account's kits, also without a `Home`. */
import type { Account } from "../../account/account.ts";
import type { KitServices } from "../../account/kit-services.ts";
import { askToEntrust } from "./consent.ts";
import { KitCooldowns } from "./cooldown.ts";
import { KitSealing } from "./sealing.ts";
import { reportKits } from "./status.ts";

/** What only a device with a relay and a folder can tell. */
type OwnState = Pick<KitServices, "atRelay" | "mayMissCommit" | "watch" | "hasSeed">;

const WITHOUT_HOME: OwnState = {
  atRelay: () => "unsent",
  mayMissCommit: () => false,
  watch: () => () => undefined,
  hasSeed: () => false,
};

/** @param account returns the present account, which is assembled with the result */
export function kitServices(account: () => Account, own: OwnState = WITHOUT_HOME): KitServices {
  return {
    ...own,
    start: () => {
      new KitSealing(account()).start();
      new KitCooldowns(account()).start();
    },
    askConsent: (kit, proposer, asking) => askToEntrust(account(), kit, proposer, asking),
    inCooldown: () => new KitCooldowns(account()).committed(),
    report: () => reportKits(account(), account().dataKeys),
  };
}
