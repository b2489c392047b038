/** The body of `joinAccount`, which is loaded on demand. */
import { keyFingerprint, publicSide } from "../../../runtime/index.ts";
import type { TimeSource } from "../../../runtime/index.ts";
import type { KeyStore } from "../disk/key-store.ts";
import { readInvitationCode } from "../network/invitation-code.ts";
import { join } from "../network/invitation.ts";
import { newDevice, withDisk } from "./create.ts";
import type { JoiningFolder } from "./create.ts";
import { keepsAccount, readAccount, requireEmpty, saveAccount } from "./folder.ts";
import type { HomeFolder } from "./folder.ts";
import { relayAccess } from "./platform.ts";
import { stampFolder } from "./stamp.ts";

export async function joinWithCode(
  home: JoiningFolder,
  id: string,
  code: string,
  time: TimeSource,
): Promise<void> {
  readInvitationCode(code);
  await withDisk(home, async (disk, store) => {
    const recovering = unfinishedRecovery(home, id, store);
    if (recovering === undefined) requireEmpty(store, home);
    else disk.files.makeFolder(`${home.folder}/ledger`);
    const unlock = recovering === undefined ? undefined : disk.files.lock(`${home.folder}/ledger`);
    try {
      const device = await newDevice(home, id, disk, store);
      home.onFingerprint?.(keyFingerprint(publicSide(device)));
      const joined = await join(code, device, time, relayAccess(home, disk), home.signal);
      if (joined.roster.account !== recovering) requireEmpty(store, home);
      saveAccount(store, id, joined);
      stampFolder(home, disk.files);
    } finally {
      unlock?.();
    }
  });
}

/** The id of the account that this device joined for a recovery that has not given it a vote. */
function unfinishedRecovery(home: HomeFolder, id: string, store: KeyStore): string | undefined {
  if (!keepsAccount(store)) return undefined;
  const stored = readAccount(store, home.folder);
  const member = stored.roster.constitution.members.find((one) => one.id === id);
  const isMember = member?.kind === "guardian" || member?.votingKey !== undefined;
  return stored.id === id && !isMember ? stored.roster.account : undefined;
}
