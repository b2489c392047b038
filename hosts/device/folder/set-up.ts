/**
 * Prepares the key store for one call of `createAccount` or `joinAccount`. A folder that has never
 * had an account accepts any passphrase, or none: see `disk/attempts.ts`.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Files } from "../../../runtime/platform/files.ts";
import {
  eraseOtherAttempts,
  hasUnreadableAttempt,
  holdsOnlyAttempt,
  saltOfAttempts,
  selectAttempt,
} from "../disk/attempts.ts";
import { KeyStore } from "../disk/key-store.ts";
import { withStorageErrors } from "../disk/storage.ts";
import { SALT_BYTES } from "../disk/vault-key.ts";
import { hasAccountRecord, keyStoreOptions, openKeyStore, saveAccount } from "./folder.ts";
import type { AccountRecord, HomeFolder } from "./folder.ts";
import { stretch } from "./passphrase.ts";
import { PLATFORM } from "./platform.ts";
import { isStamped } from "./stamp.ts";

export interface SetUpAttempt {
  readonly store: KeyStore;
  /** Stores the account record, and erases the keys of the other attempts. */
  readonly succeed: (id: string, account: AccountRecord) => void;
}

/** The attempts that are running in this process. */
const running = new Set<{
  readonly folder: string;
  readonly signal: AbortSignal | undefined;
  readonly ended: Promise<unknown>;
}>();

/** Whether the folder has never had an account. It may hold the keys of a failed attempt to get one. */
export function isUnused(home: HomeFolder, files: Files): boolean {
  const { folder } = home;
  return (
    !hasAccountRecord(openKeyStore(home, files)) &&
    withStorageErrors(
      `${folder} cannot be read`,
      () => !isStamped(folder, files) && holdsOnlyAttempt(files, `${folder}/keys`),
    )
  );
}

/**
 * Runs `work` with the keys of the earlier attempt that had this passphrase, if there was one. It
 * first waits for the folder's cancelled attempts, which hold their lock until they have wound down.
 */
export async function withAttempt(
  home: HomeFolder,
  files: Files,
  work: (attempt: SetUpAttempt) => Promise<void>,
  signal?: AbortSignal,
): Promise<void> {
  const { folder } = home;
  for (const other of running)
    if (other.folder === folder && other.signal?.aborted === true) await other.ended;
  const attempt = runAttempt(home, files, work, signal);
  const own = { folder, signal, ended: attempt.catch(() => undefined) };
  // A simulated device stands for a separate machine.
  if (home[PLATFORM] === undefined) running.add(own);
  return attempt.finally(() => running.delete(own));
}

async function runAttempt(
  home: HomeFolder,
  files: Files,
  work: (attempt: SetUpAttempt) => Promise<void>,
  signal?: AbortSignal,
): Promise<void> {
  const { passphrase } = home;
  const { folder, random } = keyStoreOptions(home);
  const onDisk = <T>(use: () => T): T => withStorageErrors(`${folder} cannot be set up`, use);
  // The first use of a key store refuses a newer format, and finishes an interrupted change of key.
  hasAccountRecord(openKeyStore(home, files));
  const salt = (): Uint8Array => onDisk(() => saltOfAttempts(files, folder)) ?? random(SALT_BYTES);
  const stretched =
    passphrase === undefined ? undefined : await stretch(home, passphrase, salt(), { signal });
  const options = keyStoreOptions(home, stretched);
  const succeed: SetUpAttempt["succeed"] = (id, account) => {
    // A new `KeyStore` checks the key file again, which a call without the lock cannot rely on.
    const store = new KeyStore(options, files);
    onDisk(() => eraseOtherAttempts(files, folder));
    saveAccount(store, id, account);
  };
  const unlock = isUnused(home, files) ? tryLock(files, `${home.folder}/set-up`) : undefined;
  try {
    if (unlock !== undefined && onDisk(() => selectAttempt(files, options)))
      new KeyStore({ folder, random }, files).changeKey(passphrase ?? null, stretched);
    await work({ store: new KeyStore(options, files), succeed });
  } catch (error) {
    const isRefused =
      error instanceof ProtocolError &&
      error.code === "NotAdmitted" &&
      (error.reason === "Declined" || error.reason === "NameTaken");
    if (!isRefused || !onDisk(() => hasUnreadableAttempt(files, options))) throw error;
    const { reason, what, todo } = error;
    throw new ProtocolError({
      code: "NotAdmitted",
      reason,
      what,
      todo: `${todo}. If the account has admitted an earlier attempt in this folder, join with that attempt's name and passphrase`,
      cause: error,
    });
  } finally {
    unlock?.();
  }
}

/**
 * Takes the lock that keeps one attempt from replacing the keys of another that is still running.
 * Without the lock, an attempt can only use the keys that it finds.
 */
function tryLock(files: Files, folder: string): (() => void) | undefined {
  try {
    files.makeFolder(folder);
    return files.lock(folder);
  } catch {
    return undefined;
  }
}
