/**
 * Opens a device's key store and ledger, with the other state that it keeps in its folder.
 *
 * A device changes relays in two ways. In a *move* (`Home.moveRelay`), the documents are copied and
 * the account is told. In a *switch*, the device is just opened with another `relay` URL.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { StretchedKey } from "../../../runtime/crypto/vault.ts";
import type { Device, MemoryLedger } from "../../../runtime/index.ts";
import type { Disk, DiskAccess, Files } from "../../../runtime/platform/files.ts";
import { openFolder } from "../../../runtime/ledger/store/open.ts";
import { checkPolicy } from "../account/policy.ts";
import { idsOf } from "../account/sharing.ts";
import { BurnFolder } from "../disk/burn-folder.ts";
import { reportDamage, reportMissingKeys, reportMissingLedger } from "../disk/damage.ts";
import { FormerRelayList } from "../disk/former-relays.ts";
import { keptDevice } from "../disk/kept-device.ts";
import { requireNewPassphrase } from "../disk/key-store.ts";
import type { KeyStore } from "../disk/key-store.ts";
import { LastRestore } from "../disk/last-restore.ts";
import { LedgerFirstDisk } from "../disk/ledger-first-disk.ts";
import { refusingOwnNames } from "../disk/own-names.ts";
import { SecretFiles } from "../disk/secret-files.ts";
import { mayHaveStarted } from "../disk/storage.ts";
import { SALT_BYTES } from "../disk/vault-key.ts";
import { wrappingSecrets } from "../disk/wrapping-secrets.ts";
import { cannotListen } from "../network/listen.ts";
import { readAddress } from "../transport/pasted.ts";
import { CHANNEL_KEY_BYTES } from "../transport/place.ts";
import { isUnused } from "../folder/set-up.ts";
import { downloadRelayClient } from "../folder/downloads.ts";
import { throwIfCancelled } from "../folder/folder-mutex.ts";
import {
  readAccount,
  saveAccount,
  openKeyStore,
  stretchForAccount,
  upgradeAccount,
} from "../folder/folder.ts";
import type { AccountRecord } from "../folder/folder.ts";
import type { HomeOptions } from "../folder/options.ts";
import { closeTimeoutMs } from "../folder/options.ts";
import { stretch } from "../folder/passphrase.ts";
import { isBrowser, platformOf } from "../folder/platform.ts";
import {
  enableLedgerEncryption,
  encryptsLedger,
  ledgerKeys,
  retireLedgerKeys,
} from "../disk/ledger-keys.ts";
import { keptByDevice } from "../account/history/keep.ts";
import { retentionOf } from "../account/history/retention.ts";
import { SECRETS_SESSION } from "../account/secret-records.ts";
import { moveNotes } from "../account/recovery-set/recovery-set.ts";
import { switchNotes, switchesOf } from "../account/recovery-set/relay-switches.ts";
import { closeAll } from "./closers.ts";
import type { Closers } from "./closers.ts";
import { RestoredRoles } from "./restored-roles.ts";

/** The open key store and ledger of a device, with the other state that it keeps in its folder. */
export interface Storage {
  readonly disk: Disk;
  readonly store: KeyStore;
  readonly device: Device;
  readonly ledger: MemoryLedger;
  /**
   * False if the ledger had lost events, or was newly created, when the device was opened. The
   * saved read positions of the relay's recovery sets are then ignored, so that they are read in
   * full.
   */
  readonly isWhole: boolean;
  /** The record of used signing nonces, which must never be used again. */
  readonly marks: BurnFolder;
  readonly secrets: SecretFiles;
  readonly roles: RestoredRoles;
  readonly lastRestore: LastRestore;
  /** The relays that the device has left, kept until it has read their documents. */
  readonly formerRelays: FormerRelayList;
  /**
   * The relays that this device has left by a switch. Each is kept until the members there have
   * been told the new URL.
   */
  readonly switches: FormerRelayList;
  /**
   * Encrypts the key store and ledger under a new passphrase, or removes the passphrase for `null`.
   * Changes take effect in the order of the calls, and closing waits for them.
   */
  readonly setPassphrase: (passphrase: string | null) => Promise<void>;
  /**
   * Returns the stored account record: the device's id, its roster, and its `place` (relay URL and
   * channel key).
   */
  readonly saved: () => AccountRecord;
  /**
   * Updates the account record. If the relay URL changes, the old relay is added to `formerRelays`,
   * except on a guardian.
   * @param isCopied false if its documents were not copied to the new relay
   */
  readonly save: (change: Partial<AccountRecord>, isCopied?: boolean) => void;
}

/**
 * Callbacks through which an open device learns that another tab wants its storage, or has deleted
 * it.
 */
export type DiskListener = Pick<DiskAccess, "onAsked" | "onLoss" | "isClosing">;

/**
 * Validates the options, and opens the key store and ledger in the device's folder. If the `relay`
 * option differs from the stored URL, it stores the new URL and records the switch.
 * @throws ProtocolError `Storage` if the folder has no device, is damaged, or is open in another process
 */
export async function openStorage(
  options: HomeOptions,
  closers: Closers,
  listener: DiskListener,
): Promise<Storage> {
  const { folder, onError, ifOpen } = options;
  const signal = ifOpen === undefined ? undefined : options.signal;
  checkPolicy(options);
  // These three calls only validate their options, before any file is touched.
  retentionOf(options);
  closeTimeoutMs(options);
  options.time.epoch();
  const url = options.relay === undefined ? undefined : readAddress(options.relay, options);
  if (options.listen && isBrowser()) throw cannotListen();
  let earlier = ifOpen === "take-over" && isBrowser() ? await rehearse(options) : undefined;
  throwIfCancelled(signal);
  const checkPassphrase = async (files: Files): Promise<void> => {
    earlier = await stretchForAccount(options, files, { earlier, signal });
    readAccount(openKeyStore(options, files, earlier), folder);
  };
  const precheck = { folder: `${folder}/keys`, run: checkPassphrase };
  const access = { ifOpen, signal, precheck, ...listener };
  const disk = await platformOf(options).openDisk(folder, onError, access);
  closers.unshift(disk.close);
  const stretched = await stretchForAccount(options, disk.files, { earlier, signal });
  return loadStorage(options, { disk, stretched, url }, closers);
}

/**
 * Opens a copy of the device in memory, so that an opening that would fail does so before another
 * tab is asked to close. Returns the passphrase's key, which then need not be derived again.
 */
async function rehearse(options: HomeOptions): Promise<StretchedKey | undefined> {
  const { folder, signal } = options;
  const onError = (): void => undefined;
  const disk = await platformOf(options).openDisk(folder, onError, { isReadOnly: true });
  const closers: Closers = [disk.close];
  try {
    // No tab has such a folder open, but one may be joining, and the opening then waits for that.
    if (isUnused(options, disk.files)) return undefined;
    const stretched = await stretchForAccount(options, disk.files, { signal });
    const { saved } = loadStorage({ ...options, onError }, { disk, stretched }, closers);
    if ((options.relay ?? saved().place) !== undefined) await downloadRelayClient(options, signal);
    return stretched;
  } finally {
    await closeAll(closers);
  }
}

/** An open disk, with the key of its passphrase and the validated `relay` option. */
interface Opening {
  readonly disk: Disk;
  readonly stretched: StretchedKey | undefined;
  readonly url?: string | undefined;
}

function loadStorage(
  options: HomeOptions,
  { stretched, url, ...opening }: Opening,
  closers: Closers,
): Storage {
  const { folder, onError } = options;
  const { random, clock } = platformOf(options);
  const disk = new LedgerFirstDisk(opening.disk, clock, onError);
  closers.unshift(() => disk.stopRetrying());
  const { files } = disk;
  const store = openKeyStore(options, files, stretched);
  let account = readAccount(store, folder);
  const { id, roster } = account;
  const erasable = refusingOwnNames(store.erasable, files, `${folder}/keys`);
  const device = Object.freeze({ ...keptDevice(store, id, random), erasable });
  const marks = new BurnFolder(`${folder}/burnt`, files);
  const { ledger, report, close, rekey } = openFolder(
    opening.disk.files,
    `${folder}/ledger`,
    { roster, device: id },
    {
      keys: () =>
        ledgerKeys(store, random, options.passphrase !== undefined && encryptsLedger(store)),
      wrappingSecrets: () => wrappingSecrets(store),
      beforeWriting: () => upgradeAccount(store, folder),
      policy: (replica) =>
        keptByDevice(replica, options.time.epoch(), id, (name) => store.has(name)),
      onError,
      // A browser's writes are batched already, and its `sync` does nothing.
      defersSync: files.written === undefined,
    },
  );
  disk.ledger = ledger;
  // Reserve the key store, since the ledger's lock keeps other processes out of the whole folder.
  closers.unshift(store.reserve(), close);
  reportDamage(`${folder}/ledger`, report, onError);
  reportMissingLedger(files, folder, report, onError);
  reportMissingKeys(store, folder, expectedKeyFiles(ledger, id), onError);
  const formerRelays = new FormerRelayList(store, onError);
  const save = (change: Partial<AccountRecord>, isCopied: boolean = true): void => {
    const from = account.place?.url;
    const to = change.place?.url ?? from;
    const removed = idsOf(ledger.state.constitution.former);
    if (from !== undefined && to !== from && ledger.state.member(id)?.kind !== "guardian")
      formerRelays.add({ url: from, leftAt: options.time.epoch(), removed, isCopied });
    saveAccount(store, id, { ...account, ...change });
    account = { ...account, ...change };
  };
  const switches = new FormerRelayList(store, onError, "relay-switches");
  let lastChange: Promise<unknown> = Promise.resolve();
  const setPassphrase = (passphrase: string | null): Promise<void> => {
    const change = lastChange.then(() => changePassphrase(options, store, rekey, passphrase));
    lastChange = change.catch(() => undefined);
    return change;
  };
  closers.unshift(() => lastChange);
  // `incarnation` counts the openings of this ledger, so 1 means that it was just created.
  const isWhole = report.lost === 0 && report.incarnation > 1;
  const saved = (): AccountRecord => account;
  const secrets = new SecretFiles(store, marks, device);
  const roles = new RestoredRoles(store, ledger, id);
  const lastRestore = new LastRestore({ store, secrets, roles, random, onError });
  const parts = { disk, store, device, ledger, marks, formerRelays, switches };
  if (url !== undefined) switchRelay(options, { ...parts, saved, save }, url);
  return { ...parts, secrets, roles, lastRestore, setPassphrase, isWhole, saved, save };
}

/** Stores another relay's URL, without copying documents. An account's first relay gets a new channel key. */
function switchRelay(
  options: HomeOptions,
  storage: Pick<Storage, "switches" | "ledger" | "device" | "saved" | "save">,
  url: string,
): void {
  const { place } = storage.saved();
  if (url === place?.url) return;
  if (place !== undefined) addSwitch(storage, place.url, options.time.epoch());
  const secret = place ?? { channelKey: platformOf(options).random(CHANNEL_KEY_BYTES), left: 0 };
  storage.save({ place: { ...secret, url } }, false);
}

async function changePassphrase(
  options: HomeOptions,
  store: KeyStore,
  rekey: ReturnType<typeof openFolder>["rekey"],
  passphrase: string | null,
): Promise<void> {
  const { folder } = options;
  const { random } = platformOf(options);
  requireNewPassphrase(passphrase);
  const stretched =
    passphrase === null ? undefined : await stretch(options, passphrase, random(SALT_BYTES));
  if (passphrase !== null) enableLedgerEncryption(store);
  retireLedgerKeys(store);
  store.changeKey(passphrase, stretched);
  try {
    rekey(ledgerKeys(store, random, passphrase !== null));
  } catch (error) {
    if (!(error instanceof ProtocolError) || error.code !== "Storage") throw error;
    throw mayHaveStarted(
      error,
      `${folder} has the new passphrase, but its ledger is not rewritten`,
    );
  }
}

/**
 * Stores a switch away from the relay at `url`. Members acknowledge a switch by its epoch, so that
 * epoch is raised above those of this device's earlier switches and moves. Otherwise an old
 * acknowledgement would count for this switch too.
 */
export function addSwitch(
  { switches, ledger, device }: Pick<Storage, "switches" | "ledger" | "device">,
  url: string,
  epoch: number,
): void {
  const used = [...switchNotes.read(ledger), ...moveNotes.read(ledger)]
    .filter(({ author }) => author === device.id)
    .map(({ payload }) => payload.epoch);
  const leftAt = Math.max(epoch - 1, ...used, ...switches.all.map((one) => one.leftAt)) + 1;
  switches.add({ url, leftAt, removed: [], isCopied: false });
}

/**
 * Returns the epoch of a relay switch that has not been recorded on the ledger yet, if there is
 * one.
 */
export function unrecordedSwitch({ switches, ledger, device }: Storage): number | undefined {
  const isRecorded = (epoch: number): boolean =>
    switchesOf(ledger, device.id).some(
      ({ payload }) => payload.epoch === epoch && payload.stage === "arrived",
    );
  return switches.all.find(({ leftAt }) => !isRecorded(leftAt))?.leftAt;
}

/**
 * Returns, for each key file, whether it should exist: a voter needs its voting key, and a device
 * that has published a wrapped data key must have had data keys.
 */
function expectedKeyFiles(ledger: MemoryLedger, id: string): Readonly<Record<string, boolean>> {
  return {
    "voting-key": ledger.state.constitution.voters.some((voter) => voter.id === id),
    "data-keys":
      ledger.events({ session: SECRETS_SESSION, type: "WrappedDataKey", authors: [id] }).length > 0,
  };
}
