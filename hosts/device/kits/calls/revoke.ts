/** Implements `Home.revokeKit`. */
import { allKits } from "../../../../runtime/account/kit.ts";
import { kitMembers } from "../../account/kit-records.ts";
import { keysOnlyIn } from "../member/status.ts";
import type { KeyChangeOptions } from "../../account/options.ts";
import { idsOf } from "../../account/sharing.ts";
import type { DeviceContext } from "../../context/device-context.ts";
import { readyAfterReading } from "../../context/waits.ts";
import type { KitUpkeep } from "../stored/upkeep.ts";
import { throwIfCancelled } from "../../folder/folder-mutex.ts";
import { stateAtRelay, untilUploaded } from "./upload.ts";

/** Options of `Home.revokeKit`. @tier everyday */
export interface RevokeKitOptions extends KeyChangeOptions {
  /** Revokes the kit even if it is the last way to a key of which the devices have too few shares. */
  readonly abandonKeys?: boolean;
}

/** Removes the kit, and waits until the relay shows that, and briefly for a new channel key. */
export async function revokeKit(
  open: DeviceContext,
  upkeep: KitUpkeep,
  id: string,
  { abandonKeys, ...options }: RevokeKitOptions,
): Promise<void> {
  const account = await readyAfterReading(open, options.signal);
  open.require("revoking a recovery kit");
  const { ledger, relay } = open;
  if (!idsOf(allKits(ledger.state.constitution)).includes(id))
    throw open.error(
      "InvalidInput",
      "the account has no recovery kit with this id",
      `Pass one of these ids: ${idsOf(kitMembers(ledger)).join(", ") || "there are none"}`,
    );
  const check = (): void => {
    if (abandonKeys !== true) requireSpareKit(open, id);
  };
  await account.keyChanges.removeKit(id, check, options);
  const isDone = (): boolean =>
    relay?.place().left === ledger.state.constitution.former.length &&
    account.dataKeys.currentIds().length > 0 &&
    relay.accountChannel.storedSets.isComplete &&
    upkeep.isIdle;
  await untilUploaded(open, isDone, options.signal);
  if (upkeep.hasRevoked(id)) return;
  throwIfCancelled(options.signal);
  const todo = "Keep this device online, and call revokeKit again";
  open.requireOpen(`Open it again. ${todo}`);
  throw open.error(
    "Timeout",
    `${id} is removed, but the relay does not have that yet, so its words still work`,
    todo,
  );
}

function requireSpareKit(open: DeviceContext, id: string): void {
  const keysets = keysOnlyIn(open.account, id);
  if (keysets.length === 0) return;
  const recovery =
    stateAtRelay(open, id) === "diverged"
      ? "and without lost, which gives it the account as it was before the kit fell behind"
      : "and lost: []";
  throw open.error(
    "InvalidState",
    `only ${id} can still bring back ${keysets.join(", ")}`,
    `First call recoverAccount on a new device, with its words ${recovery}. Or pass abandonKeys: true (in aura device: revoke-kit ${id} abandonKeys), and then call replaceKey for each`,
  );
}
