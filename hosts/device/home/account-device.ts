/** `AccountDevice`, the public face of an account's operations: alone, or as `home.account`. */
import type {
  KeptShares,
  CountedValues,
  DerivedKey,
  DkdRequest,
  KeyShare,
  Link,
} from "../../../protocols/index.ts";
import type {
  AccountKeeper,
  DeviceAgent,
  Constitution,
  ConstitutionChange,
  PresenceTicket,
} from "../../../runtime/index.ts";

import type { ApprovalOptions, CallOptions } from "../account/calls.ts";
import { assembleAccount } from "../account/account.ts";
import type { Account } from "../account/account.ts";
import { onClose } from "../account/context.ts";
import type { HomeServices } from "../account/context.ts";
import type { CountOptions } from "../account/operations/count.ts";
import type { DeriveOptions } from "../account/operations/derive.ts";
import type { EncryptionOptions } from "../account/operations/encrypt.ts";
import type { LinkOfferOptions, LinkOffers, OfferedLink } from "../account/operations/link.ts";
import type { SignOptions } from "../account/operations/sign.ts";
import type { TicketOptions } from "../account/operations/tickets.ts";
import type {
  AccountDeviceOptions,
  OwnLockOptions,
  NewRecovery,
  KeyChangeOptions,
  NewKey,
  RemovalOptions,
  SlowSharing,
  NewStatement,
  OwnLock,
  Sharing,
  SignedBytes,
  SignedStatement,
} from "../account/options.ts";
import { checkPolicy } from "../account/policy.ts";
import { requireVotes } from "../account/outdated.ts";
import { Reconciler } from "../account/reconcile.ts";
import type { DeviceStanding } from "../account/standing.ts";
import type { AccountStatus } from "../account/status.ts";
import { retentionOf } from "../account/history/retention.ts";
import { kitServices } from "../kits/member/services.ts";

/**
 * The account operations of one device, without storage or networking; most applications use `Home`. Create one per
 * device and keep it open, since the other devices may need its help at any time.
 * @tier advanced
 */
export class AccountDevice {
  readonly #current: () => Account;

  constructor(options: AccountDeviceOptions);
  /** The face of a `Home`'s account, which a restore replaces. @internal */
  constructor(current: () => Account);
  constructor(source: AccountDeviceOptions | (() => Account)) {
    this.#current = typeof source === "function" ? source : withoutHome(source);
  }

  /** Starts and joins your protocols. */
  get agent(): DeviceAgent {
    return this.#current().agent;
  }

  /** Casts this device's votes. Pass it as the `keeper` input of protocols that use locks or counters. */
  get keeper(): AccountKeeper {
    return this.#current().keeper;
  }

  /** This device's stored key shares. */
  get shares(): KeptShares {
    return this.#current().shares;
  }

  /**
   * Returns each key's holders, threshold and guardians, whether the account is recoverable, and
   * the pending work.
   */
  status(): Promise<AccountStatus> {
    return this.#current().status();
  }

  /** Waits until the keys that a former member held have been reshared. */
  async reshared({ signal }: Pick<KeyChangeOptions, "signal"> = {}): Promise<void> {
    return this.#current().keyChanges.reshared(signal);
  }

  /**
   * After this device has adopted a recovery, waits until the devices again hold every key that the
   * guardians kept, and the lost devices' tickets (from `issueTicket`) are refused.
   */
  recovered({ signal }: Pick<KeyChangeOptions, "signal"> = {}): Promise<void> {
    return this.#current().recovering.completion.completed(signal);
  }

  /** Retries pending follow-up work now. Call it when `connected` changes; `Home` does. */
  reconcile(): void {
    this.#current().reconciler.retry();
  }

  /** The current membership configuration: members, quorum and group keys. */
  get constitution(): Constitution {
    return this.#current().ledger.state.constitution;
  }

  /** Returns this device's share of the account's current key with this name, if it has a share. */
  key(keyset: string): Promise<KeyShare | undefined> {
    return this.#current().keys.currentShare(keyset);
  }

  /**
   * Runs distributed key generation. Any `threshold` of the members can then use the key together, and no device ever
   * holds all of it unless the threshold is 1. All members must take part in generating it.
   *
   * @param keyset the key's name: `derive` uses `dkd`, and `sign` uses `sig`
   */
  async makeKey(keyset: string, sharing: NewKey): Promise<void> {
    return this.#current().keyChanges.makeKey(keyset, sharing);
  }

  /**
   * Replaces a key with a new one, as after a theft. Devices stop helping with the old key, so keys derived from it
   * cannot be derived again. Derive the keys that protect your data first, and re-encrypt the data afterwards.
   *
   * @param sharing the holders of the new key, who must all take part
   * @param devices overrides `sharing.devices`
   * @throws ProtocolError `InvalidState` if the account has no such key, or another device has replaced it meanwhile
   */
  async replaceKey(
    keyset: string,
    sharing: SlowSharing,
    devices?: readonly string[],
  ): Promise<void> {
    return this.#current().keyChanges.replaceKey(keyset, sharing, devices);
  }

  /**
   * Issues new shares of a key, optionally for other members or another threshold, and records them in the
   * constitution.
   *
   * @param devices overrides `sharing.devices`
   */
  async reshare(keyset: string, sharing: SlowSharing, devices?: readonly string[]): Promise<void> {
    return this.#current().keyChanges.reshare(keyset, sharing, devices);
  }

  /** Proposes a change of members or keys, and resolves with the new constitution once a quorum has voted for it. */
  async change(change: ConstitutionChange): Promise<Constitution> {
    await requireVotes(this.#current(), "the change", undefined);
    return this.keeper.change(change);
  }

  /**
   * Removes a device or a guardian, and reshares every key that it holds. A threshold drops only if too few devices remain.
   *
   * @param options a list is short for `{ devices }`
   * @throws ProtocolError `InvalidInput` if a threshold would have to drop below `options.threshold`
   */
  async removeDevice(id: string, options?: readonly string[] | RemovalOptions): Promise<void> {
    return this.#current().keyChanges.removeDevice(id, options);
  }

  /**
   * Lets a threshold of these guardians recover the account, its data and the named keys, of which they get shares.
   * If there are keys, it waits up to two weeks for guardians that are offline.
   *
   * @param devices overrides `guardians.devices`
   * @throws ProtocolError `InvalidInput` for a member that is not a guardian
   */
  async entrust(
    keyset: string | readonly string[],
    guardians: Sharing & KeyChangeOptions,
    devices?: readonly string[],
  ): Promise<void> {
    return this.#current().keyChanges.entrust(keyset, guardians, devices);
  }

  /**
   * Takes a named lock that one device holds at a time. Of concurrent requests, one is granted. The devices vote
   * without asking their users.
   *
   * @param operation the lock's name
   * @throws ProtocolError `Aborted` if another device holds the lock or wins it, or too few devices answer
   */
  async lock(operation: string, options: OwnLockOptions = {}): Promise<OwnLock> {
    return this.#current().locks.lock(operation, options);
  }

  /**
   * Signs a statement with the account's threshold key `sig`. Each other signer asks its `policy.sign`. Anyone can
   * check the result with `verifyStatement`.
   *
   * @param options a list is short for `{ devices }`
   * @throws ProtocolError `Aborted` if too few devices approve. A device may still have seen enough signature shares to
   *   complete the signature, which is valid until the statement expires
   */
  sign(
    statement: NewStatement,
    options?: readonly string[] | SignOptions,
  ): Promise<SignedStatement> {
    return this.#current().signing.sign(statement, options);
  }

  /**
   * Makes a plain Ed25519 signature of the bytes with a threshold key other than `sig`, `dkd` and `link`. Each other
   * signer asks its `policy.signBytes`.
   */
  signBytes(keyset: string, bytes: Uint8Array, options?: SignOptions): Promise<SignedBytes> {
    return this.#current().bytesSigning.sign(keyset, bytes, options);
  }

  /** Returns the Ed25519 public key that verifies the signatures of `signBytes` with this key. */
  verifyingKey(keyset: string): Promise<Uint8Array> {
    return this.#current().bytesSigning.verifyingKey(keyset);
  }

  /**
   * On a guardian: asks the other guardians to hand the account to new devices. This takes at least
   * the cooldown, during which the owner's devices can veto. It resolves once the recovery is
   * committed; `recovered()` waits for the follow-up work.
   *
   * Each participant receives the new roster through `onRoster`, and must reopen its ledger with
   * it. Without `Home`, first open the ledgers of this guardian and the new device with
   * `recoveringRoster`, and get the device's voting key from `makeVotingKey`.
   * @throws ProtocolError `Aborted` if too few guardians approve, or one of the owner's devices vetoes
   */
  async recover(recovery: NewRecovery): Promise<void> {
    return this.#current().sponsor.recover(recovery);
  }

  /**
   * As a guardian, withdraws from any recovery that is not committed yet. If this guardian started
   * the recovery, that ends it for all.
   */
  async cancelRecovery(): Promise<void> {
    return this.#current().sponsor.cancel();
  }

  /**
   * Checks that this guardian could start a recovery now.
   *
   * @throws ProtocolError `InvalidState` if it has no usable share, or the other guardians support another recovery
   */
  async requireRecovering(): Promise<void> {
    return this.#current().sponsor.requireSponsoring();
  }

  /**
   * Derives the key for a request from the account's `dkd` key. Every device that helps learns it.
   *
   * @param options a list is short for `{ devices }`
   */
  derive(request: DkdRequest, options?: readonly string[] | DeriveOptions): Promise<DerivedKey> {
    return this.#current().derivations.derive(request, options);
  }

  /**
   * Encrypts for all present, future and recovered devices of the account. Works offline and needs
   * no approval.
   */
  encrypt(plaintext: Uint8Array, options?: EncryptionOptions): Promise<Uint8Array> {
    return this.#current().encryption.encrypt(plaintext, options);
  }

  /**
   * Decrypts the output of `encrypt`.
   *
   * @throws ProtocolError `InvalidInput` for changed bytes or another context, `InvalidState` if this device lacks the
   *   key
   */
  decrypt(ciphertext: Uint8Array, options?: EncryptionOptions): Promise<Uint8Array> {
    return this.#current().encryption.decrypt(ciphertext, options);
  }

  /** Takes the next value of a named counter, or a range of values. A quorum of devices must be online. */
  async count(name: string, options?: CountOptions): Promise<CountedValues> {
    return this.#current().counters.count(name, options);
  }

  /** Makes a signed, single-use offer to link with another account. Needs the `link` and `sig` keys. */
  async offerLink(options?: LinkOfferOptions): Promise<OfferedLink> {
    return this.#current().links.offer(options);
  }

  /** Computes the secret shared with the other account, and stores it for all devices. Helpers ask `policy.link`. */
  async link(offers: LinkOffers, options?: ApprovalOptions): Promise<Link> {
    return this.#current().links.link(offers, options);
  }

  /** Returns the latest link with each signing key of another account, whichever device made it. */
  async links(options?: CallOptions): Promise<readonly Link[]> {
    return this.#current().links.all(options);
  }

  /** Issues a bearer token that shows this device's presence to any member. It replaces the device's previous one. */
  async issueTicket(options?: TicketOptions): Promise<Uint8Array> {
    return this.#current().tickets.issue(options);
  }

  /**
   * Verifies a ticket from `issueTicket`, and returns its device and expiry.
   *
   * @throws ProtocolError `NotAdmitted` if the ticket is unknown, expired, replaced or revoked, or its device was
   *   removed
   */
  async checkTicket(ticket: Uint8Array, options?: CallOptions): Promise<PresenceTicket> {
    return this.#current().tickets.check(ticket, options);
  }

  /**
   * Invalidates all tickets issued so far, as a recovery does, by raising the account's
   * `sessionEpoch` counter. A quorum of devices must be online.
   */
  async revokeTickets(options?: CallOptions): Promise<void> {
    return this.#current().tickets.revoke(options);
  }

  /** Stops taking part in sessions and votes. Unfinished sessions resume when the device is opened again. */
  close(): void {
    this.#current().close();
  }
}

/** The application keeps the storage and the connections, so there is no folder, relay or document to ask about. */
const NO_HOME: HomeServices = {
  records: () => ({ restoring: undefined, wasRestored: false, missedChange: undefined }),
  hasReadRelay: () => true,
  untilConnected: () => Promise.resolve(),
  isUnsent: () => false,
  unrecordedSwitch: () => undefined,
  beforeLeaving: () => Promise.resolve(),
  onDataKey: () => undefined,
};

function withoutHome(options: AccountDeviceOptions): () => Account {
  const { ledger, time, onError } = options;
  checkPolicy(options);
  // Called only to validate the option.
  retentionOf(options);
  const closed = new AbortController();
  const standing = (): DeviceStanding => account.standing();
  const reconciler = new Reconciler({ ledger, time, signal: closed.signal, standing, onError });
  const kits = kitServices(() => account);
  const account: Account = assembleAccount(options, NO_HOME, kits, reconciler);
  onClose(account.signal, () => closed.abort());
  account.start();
  return () => account;
}
