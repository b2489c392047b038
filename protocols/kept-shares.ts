/**
 * Stores a device's shares of its account's threshold keys. A key's name is its `keyset`. Each
 * resharing makes a new *package* (the public description of one sharing), and the account's
 * constitution (membership configuration) names the package in use. A new share is stored beside
 * the old one until the constitution names its package. The old share is then erased, so that old
 * shares on discarded devices cannot add up to a threshold.
 */
import { equalBytes, toHex } from "../runtime/crypto/hash.ts";
import { ProtocolError } from "../dsl/index.ts";
import { isBytes } from "../dsl/support/built-ins.ts";
import type { Constitution, GroupKey } from "../runtime/account/constitution.ts";
import { encode } from "../runtime/value/cbor.ts";
import { MAX_KEPT_BYTES, loadValues, readValues, unguarded } from "../runtime/event/erasable.ts";
import type { ErasableSecrets } from "../runtime/event/erasable.ts";
import { oneByOne } from "../runtime/event/one-by-one.ts";
import { list } from "../runtime/schema.ts";
import { keyShare, packageHash } from "./shared-key.ts";
import type { KeyShare } from "./shared-key.ts";

const file = "key-shares";
const keyShares = list(keyShare);
const damaged = {
  what: "this device's shares of the account's keys are damaged",
  todo: "Move key-shares.sealed out of the keys folder, then call reshare on another device",
};

type WithKeys = Pick<Constitution, "keys" | "previous">;

/** The account's current and past constitutions, which list its keys. Pass `ledger.state`. */
export interface KeyHistory {
  readonly constitution: WithKeys;
  past(hash: string): WithKeys | undefined;
}

/** The store of a device's key shares. Create one instance per device and process. @tier advanced */
export class KeptShares {
  readonly #secrets: ErasableSecrets;
  /** Serialises writes, so that concurrent sessions do not overwrite each other's shares. */
  readonly #serially = oneByOne();
  /**
   * The account's constitutions as last passed to `erasePast`, by which `save` recognizes a share
   * from a superseded sharing.
   */
  #account: KeyHistory | undefined;

  /**
   * @param secrets the device's store for secrets that it must be able to erase, `device.erasable`
   */
  constructor(secrets: ErasableSecrets) {
    this.#secrets = unguarded(secrets);
  }

  /**
   * Stores a share that a session has produced. Pass this method as the session's `save`.
   * @throws ProtocolError `Storage` if the store is full; the existing shares are kept
   */
  save(share: KeyShare): Promise<void> {
    return this.#serially(async () => {
      const hash = packageHash(share.publicPackage);
      const mark = this.#redealMarker(share);
      if (mark !== undefined) await this.#secrets.save(mark.name, mark.token);
      const kept = await this.#load();
      if (!kept.some((one) => isShareOf(one, hash))) await this.#write([...kept, share]);
    });
  }

  /**
   * Returns this device's share of the package with this hash, whether or not the account has
   * adopted that package.
   */
  async of(hash: Uint8Array): Promise<KeyShare | undefined> {
    return (await this.#load()).find((share) => isShareOf(share, hash));
  }

  /**
   * Returns the most recently saved share of a key. Use it for packages that the constitution does
   * not name: the guardians', or one not yet adopted.
   */
  async latest(keyset: string): Promise<KeyShare | undefined> {
    return (await this.#load()).findLast(({ publicPackage }) => publicPackage.keyset === keyset);
  }

  /**
   * Returns this device's share of the account's current package for a key, or `undefined` if it
   * has none. If the account has that key, it first erases superseded shares, like `erasePast`.
   * @throws ProtocolError `Storage` if the stored shares are damaged
   */
  async present(keyset: string, account: KeyHistory): Promise<KeyShare | undefined> {
    const named = account.constitution.keys.find((key) => key.keyset === keyset);
    return named === undefined
      ? undefined
      : (await this.erasePast(account)).find((share) => isShareOf(share, named.packageHash));
  }

  /**
   * Erases the shares of superseded packages, even if this device has no share of the new one. Call
   * it whenever the constitution changes.
   * @returns the remaining shares
   */
  erasePast(account: KeyHistory): Promise<readonly KeyShare[]> {
    this.#account = account;
    return this.#serially(async () => {
      const kept = await this.#load();
      const isRedealt = await Promise.all(kept.map((share) => this.#isRedealt(share)));
      const present = new Set(account.constitution.keys.map(packageHashHex));
      const past = new Set(earlierKeys(account).map(packageHashHex));
      const all = kept.map((share) => {
        const { publicPackage } = share;
        const name = toHex(packageHash(publicPackage));
        return { share, name, keyset: publicPackage.keyset };
      });
      const isSuperseded = ({ name, keyset }: (typeof all)[number], at: number): boolean =>
        past.has(name) ||
        // The share comes from an abandoned session: the account has adopted a package that was
        // saved after it.
        all.slice(at).some((later) => later.keyset === keyset && present.has(later.name));
      const left = all.filter(
        (one, at) => present.has(one.name) || isRedealt[at] === true || !isSuperseded(one, at),
      );
      if (left.length < kept.length) await this.#write(left.map(({ share }) => share));
      return left.map(({ share }) => share);
    });
  }

  /**
   * Erases a key's shares that were saved before the share of this package. A guardian calls it
   * once all guardians have their new shares, because no constitution names the guardians'
   * packages.
   */
  eraseBefore(hash: Uint8Array): Promise<void> {
    return this.#serially(async () => {
      const kept = await this.#load();
      const at = kept.findIndex((share) => isShareOf(share, hash));
      const keyset = kept[at]?.publicPackage.keyset;
      const left = kept.filter((one, age) => age >= at || one.publicPackage.keyset !== keyset);
      if (left.length < kept.length) await this.#write(left);
    });
  }

  /** Every share that this device holds, oldest first. */
  all(): Promise<readonly KeyShare[]> {
    return this.#load();
  }

  /**
   * Like `all`, for an action that reads its share as a field. @internal
   * @throws ProtocolError `InvalidState` if the store loads asynchronously
   */
  allNow(): readonly KeyShare[] {
    const stored = this.#secrets.load(file);
    if (stored === undefined || isBytes(stored))
      return readValues(stored, file, keyShares, damaged) ?? [];
    void Promise.resolve(stored).catch(() => undefined);
    throw new ProtocolError({
      code: "InvalidState",
      what: "a choreography with keys needs a store of secrets whose load returns at once",
      todo: "Use Home, or pass a KeyStore's erasable to deviceOf",
    });
  }

  /** Erases this device's share of a package. */
  erase(hash: Uint8Array): Promise<void> {
    return this.#serially(async () =>
      this.#write((await this.#load()).filter((share) => !isShareOf(share, hash))),
    );
  }

  /**
   * Returns a marker to store if a share belongs to a superseded package that has been dealt again,
   * and otherwise `undefined`.
   *
   * A 1-of-1 package depends only on the key and its holder. So when a key goes from one device to
   * two and back, the new package has the hash of the first, and `erasePast` would erase the new
   * share before the account adopts it. The marker prevents that. It holds the key's current
   * fencing token, and so lapses when the key next changes.
   */
  #redealMarker(
    share: KeyShare,
  ): { readonly name: string; readonly token: Uint8Array } | undefined {
    const { keyset, threshold } = share.publicPackage;
    const named = this.#account?.constitution.keys.find((key) => key.keyset === keyset);
    if (threshold > 1 || this.#account === undefined || named === undefined) return undefined;
    const hash = packageHash(share.publicPackage);
    if (
      equalBytes(hash, named.packageHash) ||
      !earlierKeys(this.#account).some((key) => equalBytes(key.packageHash, hash))
    )
      return undefined;
    return { name: `returning-${toHex(hash)}`, token: encode(named.token) };
  }

  /**
   * Whether this share was dealt again under an earlier package's hash, and a stored marker still
   * protects it from being erased as superseded.
   */
  async #isRedealt(share: KeyShare): Promise<boolean> {
    const mark = this.#redealMarker(share);
    const stored = mark && (await this.#secrets.load(mark.name));
    return mark !== undefined && stored !== undefined && equalBytes(stored, mark.token);
  }

  async #load(): Promise<readonly KeyShare[]> {
    return (await loadValues(this.#secrets, file, keyShares, damaged)) ?? [];
  }

  async #write(shares: readonly KeyShare[]): Promise<void> {
    const secret = encode(shares);
    if (secret.length <= MAX_KEPT_BYTES) return this.#secrets.save(file, secret);
    throw new ProtocolError({
      code: "Storage",
      what: "this device's key shares would exceed 1 MiB",
      todo: "Remove the device that keeps starting key changes; `aura ledger inspect` shows it",
    });
  }
}

function packageHashHex(key: GroupKey): string {
  return toHex(key.packageHash);
}

/** The keys of the constitutions before the present one, as far as this device knows them. Newest first. */
export function earlierKeys(account: KeyHistory): readonly GroupKey[] {
  const keys: GroupKey[] = [];
  for (let hash = account.constitution.previous; hash !== undefined;) {
    const earlier = account.past(hash);
    keys.push(...(earlier?.keys ?? []));
    hash = earlier?.previous;
  }
  return keys;
}

function isShareOf({ publicPackage }: KeyShare, hash: Uint8Array): boolean {
  return equalBytes(packageHash(publicPackage), hash);
}
