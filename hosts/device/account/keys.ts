/**
 * Looks up the account's threshold keys in the constitution (its current list of members and keys),
 * and this device's shares of them. A *keyset* is a key's name, and `groupKey` its public key. A
 * key's *package* is the public side of one sharing of it: the holders and their commitments.
 * Resharing keeps the key and makes a new package, which the constitution then lists by its hash.
 */
import { ProtocolError } from "../../../dsl/index.ts";
import { quotedInput } from "../../../dsl/errors/quoted-input.ts";
import { groupKeyOf } from "../../../protocols/shared-key.ts";
import { packageHash } from "../../../runtime/crypto/key-package.ts";
import type { AboutKey, KeptShares, KeyShare, PublicPackage } from "../../../protocols/index.ts";
import { earlierKeys } from "../../../protocols/kept-shares.ts";
import { equalBytes } from "../../../runtime/crypto/hash.ts";
import { show } from "../../../runtime/event/show.ts";
import { accountSays } from "../../../runtime/membership/account-says.ts";
import type { GroupKey, TimeSource } from "../../../runtime/index.ts";
import { anySignal } from "../../../runtime/time/signals.ts";
import { kitWithKeysOr } from "./advice.ts";
import type { Advised } from "./advice.ts";

/** Epochs to wait for a constitution that other devices may already have adopted. */
const ADOPTION_WAIT = 10;

interface AccountKeysOptions extends Advised {
  /** This device's id. */
  readonly device: string;
  readonly time: TimeSource;
  readonly shares: KeptShares;
  /** Fires when the device closes, which ends all waits. */
  readonly signal: AbortSignal;
}

export class AccountKeys {
  readonly #options: AccountKeysOptions;
  /** The hash of the last constitution for which superseded shares were erased. */
  #erasedFor = "";

  constructor(options: AccountKeysOptions) {
    this.#options = options;
  }

  get #currentKeys(): readonly GroupKey[] {
    return this.#options.ledger.state.constitution.keys;
  }

  /** Returns the constitution's entry for the key with this name. */
  entryOf(keyset: string): GroupKey | undefined {
    return this.#currentKeys.find((key) => key.keyset === keyset);
  }

  /** Returns this device's share of the key's current package, if it has one. */
  currentShare(keyset: string): Promise<KeyShare | undefined> {
    return this.#options.shares.present(keyset, this.#options.ledger.state);
  }

  /**
   * Returns this device's share of a key package, if it has one. First waits until the constitution
   * lists that package.
   */
  async shareOf({
    packageHash: hash,
  }: Pick<AboutKey, "packageHash">): Promise<KeyShare | undefined> {
    const share = await this.#options.shares.of(hash);
    if (share !== undefined) await this.#awaitAdopted(hash, this.#options.signal);
    return share;
  }

  /**
   * Returns true if the share belongs to one of the account's current keys, in any of that key's
   * packages.
   */
  isOwn({ publicPackage: { keyset, groupKey } }: KeyShare): boolean {
    const own = this.entryOf(keyset)?.groupKey;
    return own !== undefined && equalBytes(own, groupKey);
  }

  /**
   * Returns 0 for a current key, a larger number the longer ago a key was replaced, and -1 for a
   * key that the account never had.
   */
  ageOf({ groupKey }: Pick<GroupKey, "groupKey">): number {
    const isSame = (key: GroupKey): boolean => equalBytes(key.groupKey, groupKey);
    if (this.#currentKeys.some(isSame)) return 0;
    return [...this.#currentKeys, ...earlierKeys(this.#options.ledger.state)].findIndex(isSame);
  }

  /** Returns true if the account has had the package with this hash, and has another now. */
  isSuperseded(hash: Uint8Array): boolean {
    const isEntry = (key: GroupKey): boolean => equalBytes(key.packageHash, hash);
    return (
      !this.#currentKeys.some(isEntry) && earlierKeys(this.#options.ledger.state).some(isEntry)
    );
  }

  /** Returns true if `replaceKey` has retired the key, which means that a thief may have it. */
  isReplaced(key: Pick<GroupKey, "groupKey">): boolean {
    return this.ageOf(key) > 0;
  }

  /**
   * Stores a share from a resharing. It refuses a share of a foreign key, since the dealer may know
   * that whole key.
   * @throws ProtocolError `InvalidInput` if the share is not of one of the account's keys
   */
  async saveReshared(share: KeyShare): Promise<void> {
    if (this.isOwn(share)) return this.#options.shares.save(share);
    throw new ProtocolError({
      code: "InvalidInput",
      what: "the reshared key does not belong to this account",
      todo: "Reshare a key that status().keys lists",
      where: { device: this.#options.device },
    });
  }

  /**
   * Returns true if the entry `next`, proposed by the device `from`, only adopts a resharing that
   * gave this device a share: the key is the same, the threshold is no lower, and the proposer
   * holds the `resharing` lock. Voting for it needs no further consent.
   */
  async isExpected(next: GroupKey, from: string): Promise<boolean> {
    const { ledger, shares } = this.#options;
    const before = this.entryOf(next.keyset);
    const share = await shares.of(next.packageHash);
    const lock = ledger.state.lock("resharing");
    return (
      before !== undefined &&
      equalBytes(next.groupKey, before.groupKey) &&
      next.threshold >= before.threshold &&
      // The proposer could misdescribe the package, so compare the proposal with this device's own
      // copy.
      share !== undefined &&
      show(next) === show(groupKeyOf(share.publicPackage, next.token)) &&
      lock?.holder === from &&
      lock.token === next.token
    );
  }

  /**
   * Returns the membership configuration's entry for the named threshold key.
   * @throws ProtocolError `InvalidState` if the account has no key with this name
   */
  require(keyset: string): GroupKey {
    const key = this.entryOf(keyset);
    if (key !== undefined) return key;
    const names = this.#currentKeys.map((one) => one.keyset).join(", ");
    const has = names === "" ? "no keys yet" : `these keys: ${names}`;
    const todo = "Generate it with makeKey, or wait for this device to sync";
    throw this.stateError(
      `the account has no ${quotedInput(keyset, { mark: "" })} key; it has ${has}`,
      todo,
    );
  }

  /**
   * Returns this device's share of a key, to deal from in a resharing.
   * @throws ProtocolError `InvalidState` if the account has no such key, or this device has no
   * share of it
   */
  async requireShare(keyset: string): Promise<KeyShare> {
    this.require(keyset);
    const share = await this.usable(keyset);
    if (share !== undefined) return share;
    const otherwise =
      "have a guardian call recover, or call replaceKey if the guardians have no shares of it either";
    const todo = `Call reshare on a device that has a share, and list this one in members. If none has, ${kitWithKeysOr(this.#options, [keyset], otherwise)}`;
    throw this.stateError(`this device has no share of the account's ${keyset} key`, todo);
  }

  /**
   * Returns this device's share of the package that the constitution lists, or else its latest
   * share of the same key. A new device needs the fallback after a recovery, when the constitution
   * still lists the lost devices' package.
   */
  async usable(keyset: string): Promise<KeyShare | undefined> {
    const share = (await this.currentShare(keyset)) ?? (await this.#options.shares.latest(keyset));
    return share !== undefined && this.isOwn(share) ? share : undefined;
  }

  /**
   * Checks that the key exists and, if this device has a share, that `devices` includes this device
   * and a threshold of holders.
   * @throws ProtocolError `InvalidState` otherwise
   */
  async requireFor(keyset: string, devices: readonly string[]): Promise<void> {
    await this.awaitLatestAdopted(keyset);
    this.require(keyset);
    const shared = (await this.currentShare(keyset))?.publicPackage;
    if (shared !== undefined) this.#requireShares(shared, devices);
  }

  /**
   * Erases superseded shares, now and after each change of the constitution. They are useful only
   * to an attacker.
   */
  eraseSupersededShares(onError: (error: unknown) => void): void {
    const { ledger, shares, signal } = this.#options;
    const forget = (): void => {
      const { hash } = ledger.state.constitution;
      if (hash === this.#erasedFor) return;
      this.#erasedFor = hash;
      shares.erasePast(ledger.state).catch(onError);
    };
    signal.addEventListener("abort", ledger.subscribe(forget, { session: ledger.account }), {
      once: true,
    });
    forget();
  }

  /** Builds an `InvalidState` error for this device. */
  stateError(what: string, todo: string): ProtocolError {
    const where = { device: this.#options.device };
    return new ProtocolError({ code: "InvalidState", what, todo, where });
  }

  /** Builds the error for a key generation that another device completed first. */
  concurrentKeygenError(keyset: string): ProtocolError {
    const todo = "Use that key, or call replaceKey if it was stolen too";
    return this.stateError(`another device has made a new ${keyset} key meanwhile`, todo);
  }

  /**
   * If this device's latest share of the key is not in the constitution yet, waits briefly for the
   * constitution that adopts it.
   */
  async awaitLatestAdopted(keyset: string): Promise<void> {
    const { time, shares, signal } = this.#options;
    const made = await shares.latest(keyset);
    if (made === undefined || (await this.currentShare(keyset)) !== undefined) return;
    const timeout = new AbortController();
    const cancel = time.at(time.epoch() + ADOPTION_WAIT, () => timeout.abort());
    const either = anySignal([timeout.signal, signal]);
    await this.#awaitAdopted(packageHash(made.publicPackage), either).finally(cancel);
  }

  /** Waits until the constitution lists the key package with this hash. */
  #awaitAdopted(hash: Uint8Array, signal: AbortSignal): Promise<void> {
    const isNamed = (): boolean =>
      this.#currentKeys.some((key) => equalBytes(key.packageHash, hash));
    return accountSays(this.#options.ledger, isNamed, signal);
  }

  /** Throws unless `devices` includes this device and at least a threshold of the key's holders. */
  #requireShares({ members, threshold }: PublicPackage, devices: readonly string[]): void {
    const { device } = this.#options;
    const able = members.filter((id) => devices.includes(id));
    if (able.length >= threshold && able.includes(device)) return;
    const has = `${members.join(", ")} have shares, and ${threshold} are needed`;
    const todo = "List that many, including this device, or give others a share with reshare";
    throw this.stateError(`${devices.join(", ")} cannot use the key: ${has}`, todo);
  }
}
