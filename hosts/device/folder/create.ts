/** Sets up a device's folder, by creating an account or joining one. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { quotedInput } from "../../../dsl/errors/quoted-input.ts";
import { DEVICE_ID } from "../../../runtime/event/envelope.ts";
import { accountRoster, keyFingerprint, makeMember, publicSide } from "../../../runtime/index.ts";
import type { AccountRoster, Device, TimeSource } from "../../../runtime/index.ts";
import type { Disk, DiskAccess, Files } from "../../../runtime/platform/files.ts";
import { saveJoinTime } from "../account/recovery/cooldown.ts";
import { saveHandover } from "../account/secrets/data-keys.ts";
import { refuseMissingRecords } from "../disk/damage.ts";
import { keptDevice, renameDevice } from "../disk/kept-device.ts";
import type { KeyStore } from "../disk/key-store.ts";
import { enableLedgerEncryption } from "../disk/ledger-keys.ts";
import { withStorageErrors } from "../disk/storage.ts";
import { isPassphraseProtected } from "../disk/vault-key.ts";
import { readInvitationCode } from "../network/invitation-code.ts";
import { join } from "../network/invitation.ts";
import { readAddress } from "../transport/pasted.ts";
import { CHANNEL_KEY_BYTES } from "../transport/place.ts";
import { isUnused, withAttempt } from "./set-up.ts";
import type { SetUpAttempt } from "./set-up.ts";
import { downloadEncryption, downloadRelayClient } from "./downloads.ts";
import {
  RECOVERY_RECORD,
  hasAccountRecord,
  openKeyStore,
  readAccount,
  requireEmpty,
  stretchForAccount,
} from "./folder.ts";
import type { AccountRecord, HomeFolder } from "./folder.ts";
import { defaultTime } from "./options.ts";
import { isBrowser, platformOf, relayAccess } from "./platform.ts";
import { stampFolder } from "./stamp.ts";
import { acquireFolderMutex } from "./folder-mutex.ts";
import type { MutexWaitOptions } from "./folder-mutex.ts";

/**
 * Creates an account with this device as its only member.
 *
 * @param relay URL of the relay through which other devices join; without one, the account stays on this device
 * @throws ProtocolError `InvalidState` if the folder has an account, `InvalidInput` for an invalid name or URL
 * @tier everyday
 */
export async function createAccount(home: HomeFolder, id: string, relay?: string): Promise<void> {
  const url = relay === undefined ? undefined : readAddress(relay, home);
  requireName(id);
  const run = (files: Files): void => requireEmpty(openKeyStore(home, files), home);
  const precheck = { folder: `${home.folder}/keys`, run };
  await withFolderLock(home, {}, () =>
    withDisk(
      home,
      async (disk, store) => {
        requireEmpty(store, home);
        refuseMissingRecords(store, home.folder);
        await withAttempt(home, disk.files, async (attempt) => {
          // Another process may have set the folder up while the key was being derived.
          requireEmpty(store, home);
          const device = await newDevice(home, id, disk, attempt.store);
          const roster = accountRoster([await makeMember(device, 0)]);
          const place =
            url === undefined
              ? undefined
              : { url, channelKey: device.random(CHANNEL_KEY_BYTES), left: 0 };
          attempt.succeed(id, { roster, place });
          stampFolder(home, disk.files);
        });
      },
      { precheck },
    ),
  );
}

/** The folder and options of `joinAccount`. @tier everyday */
export interface JoiningFolder extends HomeFolder {
  /** Receives this device's `keyFingerprint`, which the user compares on the inviting device. */
  readonly onFingerprint?: (digits: string) => void;
  /** Cancels the join. */
  readonly signal?: AbortSignal;
}

/**
 * Joins an account with a code from `Home.invite` or `Home.recover`. After a failed join or recovery, the same folder
 * can try again. After a failed join, it may use another passphrase, or none.
 *
 * @throws ProtocolError `InvalidInput` for an invalid name or code; `NotAdmitted` if the account refuses the device, or
 *   the code is used, withdrawn or expired; `Timeout` if the inviting device is offline; `InvalidState` if the folder
 *   has an account, or a download fails
 * @tier everyday
 */
export async function joinAccount(
  home: JoiningFolder,
  id: string,
  code: string,
  time: TimeSource = defaultTime(),
): Promise<void> {
  requireName(id);
  readInvitationCode(code);
  return joinWith(home, id, async ({ device, disk }) => {
    home.onFingerprint?.(keyFingerprint(publicSide(device)));
    const { dataKeys, ...joined } = await join(
      code,
      device,
      time,
      relayAccess(home, disk),
      home.signal,
    );
    const finish = async (): Promise<void> => {
      if (dataKeys !== undefined) await saveHandover(device, dataKeys);
      if (!isFullMember(joined.roster, id)) await saveJoinTime(device, time);
    };
    return { ...joined, finish };
  });
}

/** The account that has admitted a device. `finish` stores what else the device has got. */
export interface Admission extends AccountRecord {
  readonly finish: (store: KeyStore) => Promise<void>;
}

type Admit = (joiner: {
  readonly device: Device;
  readonly disk: Disk;
  /** The folder's record from a recovery that has not given this device a vote. */
  readonly unfinished: AccountRecord | undefined;
}) => Promise<Admission>;

/** Makes the folder's device, has `admit` get it into an account, and stores that account. */
export async function joinWith(home: JoiningFolder, id: string, admit: Admit): Promise<void> {
  requireName(id);
  const work = (): Promise<void> => joinInFolder(home, id, admit);
  // Only a browser holds the folder's lock for the whole join. Elsewhere, another process may use
  // the folder during a join, which can take minutes.
  return isBrowser() ? withFolderLock(home, { signal: home.signal }, work) : work();
}

/** Whether the folder has a device to open. It also answers while the device is open. @tier everyday */
export function hasAccount(home: HomeFolder): Promise<boolean> {
  return withReadOnlyDisk(home, async (_, store) => hasAccountRecord(store));
}

/** Whether `Home.open` needs a passphrase for this folder. A failed join sets none. @tier everyday */
export function needsPassphrase(home: HomeFolder): Promise<boolean> {
  return withReadOnlyDisk(
    home,
    async ({ files }, store) =>
      store.has("device") &&
      !isUnused(home, files) &&
      withStorageErrors(`${home.folder} cannot be read`, () =>
        isPassphraseProtected(files, `${home.folder}/keys`),
      ),
  );
}

async function joinInFolder(home: JoiningFolder, id: string, admit: Admit): Promise<void> {
  // Download the lazily loaded code first, so that a failed download neither looks like a failed
  // handshake nor uses up the invitation code.
  await downloadEncryption(home.signal);
  await downloadRelayClient(home, home.signal);
  const { signal } = home;
  const run = async (files: Files): Promise<void> => {
    const store = openKeyStore(home, files, await stretchForAccount(home, files, { signal }));
    if (unfinishedRecovery(home, id, store) === undefined) requireEmpty(store, home);
  };
  await withDisk(
    home,
    (disk) =>
      withAttempt(
        home,
        disk.files,
        (attempt) => joinOnDisk(home, id, admit, disk, attempt),
        signal,
      ),
    { precheck: { folder: `${home.folder}/keys`, run } },
  );
}

async function joinOnDisk(
  home: JoiningFolder,
  id: string,
  admit: Admit,
  disk: Disk,
  { store, succeed }: SetUpAttempt,
): Promise<void> {
  const unfinished = unfinishedRecovery(home, id, store);
  if (unfinished === undefined) requireEmpty(store, home);
  else disk.files.makeFolder(`${home.folder}/ledger`);
  const unlock = unfinished === undefined ? undefined : disk.files.lock(`${home.folder}/ledger`);
  try {
    const device = await newDevice(home, id, disk, store);
    const joined = await admit({ device, disk, unfinished });
    if (joined.roster.account !== unfinished?.roster.account) requireEmpty(store, home);
    if (unfinished !== undefined) store.erase(RECOVERY_RECORD);
    succeed(id, joined);
    await joined.finish(store);
    stampFolder(home, disk.files);
  } finally {
    unlock?.();
  }
}

/**
 * Returns the account's record if this folder holds the new device of a recovery that has not given it
 * a vote. Such a folder may join again.
 */
function unfinishedRecovery(
  home: HomeFolder,
  id: string,
  store: KeyStore,
): AccountRecord | undefined {
  if (!hasAccountRecord(store)) return undefined;
  const saved = readAccount(store, home.folder);
  return saved.id === id && !isFullMember(saved.roster, id) ? saved : undefined;
}

function isFullMember({ constitution }: AccountRoster, id: string): boolean {
  const member = constitution.members.find((one) => one.id === id);
  return member?.kind === "guardian" || member?.votingKey !== undefined;
}

function withReadOnlyDisk<T>(
  home: HomeFolder,
  use: (disk: Disk, store: KeyStore) => Promise<T>,
): Promise<T> {
  return withFolderLock(home, { grace: 0 }, () => withDisk(home, use, { isReadOnly: true }));
}

/**
 * Runs `work` under this process's mutex for the folder. That mutex does not exclude other
 * processes.
 */
async function withFolderLock<T>(
  home: HomeFolder,
  waitOptions: MutexWaitOptions,
  work: () => Promise<T>,
): Promise<T> {
  const lock = await acquireFolderMutex(home, waitOptions);
  return work().finally(lock.end);
}

/**
 * Opens the folder's storage, runs `use`, and closes the storage. Rejects at once if a browser
 * deletes the folder meanwhile.
 */
async function withDisk<T>(
  home: HomeFolder,
  use: (disk: Disk, store: KeyStore) => Promise<T>,
  access: DiskAccess = {},
): Promise<T> {
  let onLoss: (error: ProtocolError) => void = () => undefined;
  const loss = new Promise<Error>((resolve) => (onLoss = resolve));
  // The write error callback does nothing, because `settle` and `close` throw for a failed write.
  const disk = await platformOf(home).openDisk(home.folder, () => undefined, { ...access, onLoss });
  try {
    const using = use(disk, openKeyStore(home, disk.files));
    return await Promise.race([using, loss.then((error) => Promise.reject(error))]);
  } finally {
    await disk.close();
  }
}

async function newDevice(
  home: HomeFolder,
  id: string,
  disk: Disk,
  store: KeyStore,
): Promise<Device> {
  // Keep the keys of an earlier attempt, since the account may have admitted them without this
  // device knowing.
  renameDevice(store, id);
  const device = keptDevice(store, id, platformOf(home).random);
  if (home.passphrase !== undefined) enableLedgerEncryption(store);
  await disk.settle();
  return device;
}

function requireName(id: string): void {
  if (typeof id === "string" && DEVICE_ID.test(id)) return;
  throw new ProtocolError({
    code: "InvalidInput",
    what: `${quotedInput(id)} is not a valid device name`,
    todo: "Use up to 32 lower-case letters, digits and hyphens, and no hyphen first: adas-phone",
  });
}
