/**
 * Keeps an application from replacing or erasing the device's own records through
 * `device.erasable`, which is the same key store.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { guardedSecrets } from "../../../runtime/event/erasable.ts";
import type { ErasableSecrets } from "../../../runtime/event/erasable.ts";
import { hasFile } from "../../../runtime/platform/files.ts";
import type { FileAccess } from "../../../runtime/platform/files.ts";
import { withStorageErrors } from "./storage.ts";

const HASH = "[0-9a-f]{64}";

/**
 * Every name that a `Home` of any release writes. The patterns are exact, so that applications keep
 * names such as `session-token`. `Keyring` and `Budget` write only for an application, which may
 * erase their records.
 */
const OWN_NAMES: readonly string[] = [
  "account|device|ledger-keys|key-shares|data-keys|data-keys-handed",
  "voting-key|last-vote|abandoned-ends|missed-change|home-last-restore|kept-orphans",
  "mailbox|channel-notice|membership-position|recovery-set-position|superseded-sets",
  "former-relays|relay-switches|inboxes|recovery-joined|sponsor-admission|kit-seed|kit-position",
  `(sealing|returning|link-offer|admitted|refused|home-secret)-${HASH}`,
  `compared-${HASH}(-again)?`,
  `session-${HASH}(-journal-\\d+)?`,
];
const OWN_NAME = new RegExp(`^(${OWN_NAMES.join("|")})$`);
const OWN_NAME_IN_ANY_CASE = new RegExp(OWN_NAME, "i");

export function isOwnName(name: string): boolean {
  return OWN_NAME.test(name);
}

/** @param folder the key store's folder, which holds a device */
export function refusingOwnNames(
  store: ErasableSecrets,
  files: FileAccess,
  folder: string,
): ErasableSecrets {
  const ignoresCase = (): boolean =>
    withStorageErrors(`${folder} cannot be read`, () => hasFile(files, folder, "DEVICE.SEALED"));
  return guardedSecrets(store, (name) => {
    if (isOwnName(name) || (OWN_NAME_IN_ANY_CASE.test(name) && ignoresCase()))
      throw new ProtocolError({
        code: "InvalidInput",
        what: `"${name}" is the name of one of the device's own records`,
        todo: `Use home.secrets, or a name that begins with "app-"`,
      });
  });
}
