/**
 * Reads and writes the account record in a device's folder: the device's id, the roster and the
 * relay.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { present } from "../../../dsl/support/defined-fields.ts";
import type { StretchedKey } from "../../../runtime/crypto/vault.ts";
import { encodeRoster, readRoster } from "../../../runtime/index.ts";
import type { AccountRoster } from "../../../runtime/index.ts";
import type { Files } from "../../../runtime/platform/files.ts";
import { bytes, fits, integer, optional, record, text } from "../../../runtime/schema.ts";
import { refuseMissingRecords } from "../disk/damage.ts";
import { KeyStore } from "../disk/key-store.ts";
import type { KeyStoreOptions } from "../disk/key-store.ts";
import { withStorageErrors } from "../disk/storage.ts";
import { passphraseSalt } from "../disk/vault-key.ts";
import { encodedSecretFields, fromEncoded, toEncoded } from "../transport/place.ts";
import type { AccountPlace, Encoded } from "../transport/place.ts";
import { stretch } from "./passphrase.ts";
import type { StretchOptions } from "./passphrase.ts";
import { platformOf } from "./platform.ts";
import type { PlatformOptions } from "./platform.ts";
import { FORMAT, refuseNewer, versionOf } from "../../../runtime/format.ts";

/** Where a device is stored. @tier everyday */
export interface HomeFolder extends PlatformOptions {
  /**
   * The folder of this device; each device needs its own. In a browser it names a database, and the page must be served
   * over https or from localhost.
   */
  readonly folder: string;
  /**
   * Encrypts the device's keys, shares and ledger. Once set, every `Home.open` needs it. `Home.setPassphrase` changes
   * it.
   */
  readonly passphrase?: string;
}

/** A device's account: its roster, and how to reach the other members. */
export interface AccountRecord {
  readonly roster: AccountRoster;
  /** The relay's URL and the channel's secret. Absent if the account has no relay. */
  readonly place?: AccountPlace | undefined;
}

interface StoredAccount {
  /**
   * The record's format. Absent in format 1.
   */
  readonly version?: number | undefined;
  readonly id: string;
  readonly roster: Uint8Array;
  readonly place?: Encoded<AccountPlace> | undefined;
}

const stored = record<StoredAccount>({
  version: optional(integer()),
  id: text(),
  roster: bytes(),
  place: optional(record<Encoded<AccountPlace>>({ url: text(), ...encodedSecretFields })),
});
const NAME = "account";
/** The record in which a new device keeps what its recovery needs. Another admission erases it. */
export const RECOVERY_RECORD = "kit-seed";

/**
 * Stores the account record.
 * @param id this device's id
 */
export function saveAccount(store: KeyStore, id: string, { roster, place }: AccountRecord): void {
  const account = { version: FORMAT, id, roster: encodeRoster(roster) };
  store.save(
    NAME,
    place === undefined ? account : { ...account, place: present(toEncoded(place)) },
  );
}

export function readAccount(
  store: KeyStore,
  folder: string,
): AccountRecord & { readonly id: string } {
  refuseMissingRecords(store, folder);
  if (!hasAccountRecord(store)) {
    throw new ProtocolError({
      code: "Storage",
      what: `${folder} holds no account`,
      todo: "Check the folder, or call createAccount, joinAccount or recoverAccount first (aura device create, join or recover)",
    });
  }
  const kept = store.load(NAME);
  refuseNewer(`the account in ${folder}`, kept);
  if (fits(stored, kept)) {
    const { id, roster, place } = kept;
    return { id, roster: readRoster(roster), place: place && fromEncoded(place) };
  }
  throw new ProtocolError({
    code: "Storage",
    what: `the account record in ${folder} is invalid`,
    todo: "Restore the folder from a backup",
  });
}

/**
 * Rewrites the account record in the current format, so that a release of an earlier format refuses
 * the folder.
 * Call it before the device advertises its format.
 */
export function upgradeAccount(store: KeyStore, folder: string): void {
  if (versionOf(store.load(NAME)) === FORMAT) return;
  const account = readAccount(store, folder);
  saveAccount(store, account.id, account);
}

/** Returns the options of the folder's key store. Without `stretched`, a passphrase blocks its first use. */
export function keyStoreOptions(home: HomeFolder, stretched?: StretchedKey): KeyStoreOptions {
  const { folder, passphrase } = home;
  const protection = passphrase === undefined ? {} : { passphrase, stretched };
  return { folder: `${folder}/keys`, random: platformOf(home).random, ...protection };
}

export function openKeyStore(home: HomeFolder, files: Files, stretched?: StretchedKey): KeyStore {
  return new KeyStore(keyStoreOptions(home, stretched), files);
}

/**
 * Derives the key for the folder's account from `home.passphrase`, which the key store then checks.
 * Returns `undefined` if there is no account, or if it or the caller has no passphrase.
 */
export async function stretchForAccount(
  home: HomeFolder,
  files: Files,
  options: StretchOptions,
): Promise<StretchedKey | undefined> {
  const { folder, passphrase } = home;
  if (passphrase === undefined || !hasAccountRecord(openKeyStore(home, files))) return undefined;
  const salt = withStorageErrors(`${folder} cannot be read`, () =>
    passphraseSalt(files, `${folder}/keys`),
  );
  return salt && stretch(home, passphrase, salt, options);
}

export function hasAccountRecord(store: KeyStore): boolean {
  return store.has(NAME);
}

export function requireEmpty(store: KeyStore, { folder }: HomeFolder): void {
  if (!hasAccountRecord(store)) return;
  throw new ProtocolError({
    code: "InvalidState",
    what: `${folder} already holds an account`,
    todo: "Open it with Home.open, or use another folder",
  });
}
