/**
 * A device's shares of its account's keys. A new share is kept beside the old one, until the account's constitution
 * names the package that it belongs to: then the old one is erased, and a quorum of finders of old phones has nothing.
 */
import { equalBytes, toHex } from "../runtime/crypto/hash.ts";
import { ProtocolError } from "../dsl/index.ts";
import type { Constitution, GroupKey } from "../runtime/account/constitution.ts";
import { encode } from "../runtime/value/cbor.ts";
import { MAX_KEPT_BYTES, loadValues } from "../runtime/event/erasable.ts";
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

/** Which keys the account has and had: `ledger.state`. */
export interface KeyHistory {
  readonly constitution: WithKeys;
  past(hash: string): WithKeys | undefined;
}

/** One for a device, for as long as the process lives. */
export class KeptShares {
  readonly #secrets: ErasableSecrets;
  /** Two sessions that end at once do not lose each other's shares. */
  readonly #inTurn = oneByOne();
  /** The account as last given to `erasePast`. */
  #account: KeyHistory | undefined;

  /** @param secrets the device's `erasable` */
  constructor(secrets: ErasableSecrets) {
    this.#secrets = secrets;
  }

  /**
   * Keeps a share that a session has made: pass it as the session's `save`.
   *
   * @throws ProtocolError `Storage` where there is no space for more: those that are kept stay
   */
  save(share: KeyShare): Promise<void> {
    return this.#inTurn(async () => {
      const hash = packageHash(share.publicPackage);
      const mark = this.#returnMark(share);
      if (mark !== undefined) await this.#secrets.save(mark.name, mark.token);
      const kept = await this.#load();
      if (!kept.some((one) => isOf(one, hash))) await this.#write([...kept, share]);
    });
  }

  /** This device's share of a package, whether or not the account goes by it. */
  async of(hash: Uint8Array): Promise<KeyShare | undefined> {
    return (await this.#load()).find((share) => isOf(share, hash));
  }

  /** The share that was saved last: a guardian's, or one that the account does not go by yet. */
  async latest(keyset: string): Promise<KeyShare | undefined> {
    return (await this.#load()).findLast(({ publicPackage }) => publicPackage.keyset === keyset);
  }

  /**
   * This device's share of a key that the account has now; nothing where it has none.
   *
   * @throws ProtocolError `Storage` where what is kept is damaged
   */
  async present(keyset: string, account: KeyHistory): Promise<KeyShare | undefined> {
    const named = account.constitution.keys.find((key) => key.keyset === keyset);
    return named === undefined
      ? undefined
      : (await this.erasePast(account)).find((share) => isOf(share, named.packageHash));
  }

  /**
   * Erases the shares of packages that the account has left behind, of a key that this device has no part in any more,
   * too. Call it whenever the account has changed.
   *
   * @returns those that are left
   */
  erasePast(account: KeyHistory): Promise<readonly KeyShare[]> {
    this.#account = account;
    return this.#inTurn(async () => {
      const kept = await this.#load();
      const isReturning = await Promise.all(kept.map((share) => this.#isReturning(share)));
      const present = new Set(account.constitution.keys.map(nameOf));
      const past = new Set(earlierKeys(account).map(nameOf));
      const all = kept.map((share) => {
        const { publicPackage } = share;
        const name = toHex(packageHash(publicPackage));
        return { share, name, keyset: publicPackage.keyset };
      });
      const isOver = ({ name, keyset }: (typeof all)[number], at: number): boolean =>
        past.has(name) ||
        // A session gave it up: what was made later is what the account goes by.
        all.slice(at).some((later) => later.keyset === keyset && present.has(later.name));
      const left = all.filter(
        (one, at) => present.has(one.name) || isReturning[at] === true || !isOver(one, at),
      );
      if (left.length < kept.length) await this.#write(left.map(({ share }) => share));
      return left.map(({ share }) => share);
    });
  }

  /**
   * Erases the shares of a key that were saved before one of this package: a guardian's, once all guardians have theirs.
   * No constitution names what they hold.
   */
  eraseBefore(hash: Uint8Array): Promise<void> {
    return this.#inTurn(async () => {
      const kept = await this.#load();
      const at = kept.findIndex((share) => isOf(share, hash));
      const keyset = kept[at]?.publicPackage.keyset;
      const left = kept.filter((one, age) => age >= at || one.publicPackage.keyset !== keyset);
      if (left.length < kept.length) await this.#write(left);
    });
  }

  /** Every share that this device holds, oldest first. */
  all(): Promise<readonly KeyShare[]> {
    return this.#load();
  }

  /** Erases this device's share of a package. */
  erase(hash: Uint8Array): Promise<void> {
    return this.#inTurn(async () =>
      this.#write((await this.#load()).filter((share) => !isOf(share, hash))),
    );
  }

  /**
   * A 1-of-1 package depends only on the key and its holder, so one that the account has left behind can be dealt again.
   * The mark keeps that share from being erased until the key next changes.
   */
  #returnMark(share: KeyShare): { readonly name: string; readonly token: Uint8Array } | undefined {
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

  async #isReturning(share: KeyShare): Promise<boolean> {
    const mark = this.#returnMark(share);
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

function nameOf(key: GroupKey): string {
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

function isOf({ publicPackage }: KeyShare, hash: Uint8Array): boolean {
  return equalBytes(packageHash(publicPackage), hash);
}
