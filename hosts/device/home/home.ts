/**
 * `Home`, the main class for applications: one device of an account, with its storage folder and
 * its connections. An account's members are *devices*, which vote on changes, and *guardians*,
 * which only hold key shares for a recovery. A *roster* is the account's id with the membership
 * configuration that a member trusts.
 */
import type { Complete, Generated, RequiredIn } from "../../../dsl/application/arguments-type.ts";
import type { HistoryIn } from "../../../dsl/application/history.ts";
import type { PromptsIn, ValuesIn } from "../../../dsl/application/prompt.ts";
import type { GivenParams, Protocol } from "../../../dsl/application/protocol.ts";
import type { Participants } from "../../../dsl/model/role.ts";
import type { CountedValues, DerivedKey, DkdRequest, Link } from "../../../protocols/index.ts";
import type {
  AccountRoster,
  Constitution,
  Member,
  PresenceTicket,
  Receipt,
  Starting,
} from "../../../runtime/index.ts";
import type { PromptingRun } from "../../../runtime/session/host/run.ts";
import { detached } from "../../../runtime/event/detached.ts";
import { makeReceipt } from "../../../runtime/receipt/make.ts";
import type { ApprovalOptions, CallOptions } from "../account/calls.ts";
import type { Account } from "../account/account.ts";
import { AccountDevice } from "./account-device.ts";
import type { CountOptions } from "../account/operations/count.ts";
import type { DeriveOptions } from "../account/operations/derive.ts";
import type { EncryptionOptions } from "../account/operations/encrypt.ts";
import type { LinkOfferOptions, LinkOffers, OfferedLink } from "../account/operations/link.ts";
import type { SignOptions } from "../account/operations/sign.ts";
import type { TicketOptions } from "../account/operations/tickets.ts";
import type {
  KeyChangeOptions,
  NewKey,
  NewStatement,
  OwnLock,
  OwnLockOptions,
  RemovalOptions,
  Sharing,
  SignedBytes,
  SignedStatement,
  SlowSharing,
} from "../account/options.ts";
import type { DeviceInvitation } from "../network/invitation.ts";
import type { DeviceNetwork } from "../network/network.ts";
import { whenWritten } from "../../../runtime/platform/files.ts";
import { requireAdoptable } from "../members/forks.ts";
import type { HandleOptions } from "../sessions/audience.ts";
import type { Handler } from "../sessions/handlers.ts";
import type { DeviceRecovery, InviteOptions } from "../members/invitations.ts";
import { OPEN_DEVICE } from "./open-device.ts";
import type { OpenDevice } from "./open-device.ts";
import { openDevice } from "./opening.ts";
import type { LostOptions } from "../members/lost.ts";
import { moveRelay } from "../relays/move-relay.ts";
import type { OpenHomeOptions } from "../folder/options.ts";
import type { SecretStore } from "./secrets.ts";
import type { HomeChange, HomeStatus } from "./status.ts";
import { hasContacts } from "../contacts/opening.ts";
import { beforeAdopting } from "../account/recovery-set/lost-history.ts";
import type { PublicPackage } from "../../../dsl/index.ts";
import { awaitPackage } from "../account/key-holder.ts";
import type { CheckKitOptions } from "../kits/calls/check.ts";
import type { KitOptions, RecoveryKit } from "../kits/calls/make.ts";
import type { RevokeKitOptions } from "../kits/calls/revoke.ts";
import {
  mayComplete,
  ready,
  readyAfterReading,
  readyToRead,
  requireWritable,
} from "../context/waits.ts";

/**
 * One device of an account, with its storage and connections. Keep it open for as long as the application runs, since
 * the other devices may need its help at any time.
 * @tier everyday
 * @example
 * ```ts
 * import { Home, createAccount, hasAccount } from "aura-choreography";
 *
 * const folder = "data/laptop";
 * if (!(await hasAccount({ folder }))) await createAccount({ folder }, "laptop", "wss://relay.example.org");
 * const home = await Home.open({ folder, policy: {}, onError: console.error });
 * console.log(await home.status());
 * await home.close();
 * ```
 */
export class Home {
  readonly #open: OpenDevice;
  readonly #account: AccountDevice;

  private constructor(open: OpenDevice) {
    this.#open = open;
    this.#account = new AccountDevice(() => open.account);
  }

  /**
   * Opens a folder that `createAccount`, `joinAccount` or `recoverAccount` has set up, and connects to the other devices. A restored
   * backup first catches up; if it cannot, it opens read-only and tells `onError` what it needs.
   *
   * @throws ProtocolError `InvalidInput` for an invalid option; `Storage` if the folder has no device, is damaged, or
   *   is open in another tab or process; `Aborted` if `signal` ends the wait, or another tab takes the device over first;
   *   `InvalidState` if a download fails
   */
  static async open(options: OpenHomeOptions): Promise<Home> {
    return new Home(await openDevice(options));
  }

  /** A method, since a logger may follow a getter to the keys. @internal */
  [OPEN_DEVICE](): OpenDevice | undefined {
    return #open in this ? this.#open : undefined;
  }

  /** This device's name in the account. */
  get id(): string {
    return this.#open.device.id;
  }

  /** The lower-level API. Its `agent` and `keeper` are replaced after a restored device has caught up, so do not keep them. */
  get account(): AccountDevice {
    return this.#account;
  }

  /** The connections to the other devices. `network.connect(id)` carries your own messages. */
  get network(): DeviceNetwork {
    return this.#open.network;
  }

  /** The current membership configuration: members, quorum and group keys. */
  get constitution(): Constitution {
    return this.#open.ledger.state.constitution;
  }

  /**
   * Returns this device's standing, the members, keys with their thresholds, recoverability and
   * pending work, as far as this device knows. It returns the same promise until `snapshot` changes, so React can read
   * `use(useSyncExternalStore(home.subscribe, home.status))`.
   */
  status = (): Promise<HomeStatus> => this.#open.status.promise();

  /**
   * The latest status, for `useSyncExternalStore(home.subscribe, home.snapshot)`. It is the same object until the status
   * changes, and stays readable after `close`. It is kept current while a listener is subscribed; otherwise await `status`.
   */
  snapshot = (): HomeStatus => this.#open.status.snapshot();

  /**
   * Calls the listener after each change of members, keys, connections, losses, forks or restore
   * state. Returns a function that unsubscribes.
   *
   * Changes of the kind `status` are sent only after `snapshot` has been called. For a listener
   * that declares no parameter, as React's, a call of `status` is enough.
   */
  subscribe = (listener: (change: HomeChange) => void): (() => void) =>
    this.#open.status.subscribe(listener);

  /**
   * Returns this device's card, a signed string with which other accounts invite it: see `contact`.
   * It grants no access to the account.
   * @throws ProtocolError `InvalidState` if the account has no relay
   */
  async card(): Promise<string> {
    return this.#open.contacts.card();
  }

  /**
   * Starts a session, as `DeviceAgent.start` does. If a participant is a `contact`, the session gets a private ledger.
   * After a restart, the protocol's handler resumes it. If `result` rejects with `Storage`, nothing was done, unless the
   * reason is `MayHaveStarted`.
   */
  start<
    Params,
    Who extends Participants,
    Inputs,
    Result,
    Input = unknown,
    Actions = unknown,
    Digest = string,
    Given extends PropertyKey = string,
    Needed = RequiredIn<Starting<GivenParams<Params, Input>, Who, Inputs, Result, Actions>>,
  >(
    protocol: Generated<Protocol<Params, Who, Inputs, Result, Input, Actions>, Digest>,
    starting: Complete<Needed, Given> &
      NoInfer<Starting<GivenParams<Params, Input>, Who, Inputs, Result, Actions>>,
  ): PromptingRun<Result, PromptsIn<Actions>, ValuesIn<Actions>, HistoryIn<Actions>>;
  start<Params, Who extends Participants, Inputs, Result, Input, Actions>(
    protocol: Protocol<Params, Who, Inputs, Result, Input, Actions>,
    starting: NoInfer<Starting<GivenParams<Params, Input>, Who, Inputs, Result, Actions>>,
  ): PromptingRun<Result, PromptsIn<Actions>, ValuesIn<Actions>, HistoryIn<Actions>> {
    this.#open.requireOpen();
    requireWritable(this.#open);
    if (hasContacts(starting.participants)) return this.#open.contacts.start(protocol, starting);
    const requireStanding = (): void => this.#open.starts.requireStanding(starting.participants);
    // The agent would throw at once too, but only call this device's name unknown.
    if (this.#open.standing().removal?.by === "vote") requireStanding();
    const { agent } = this.#open.account;
    const { onOrphan = this.#open.options.onOrphan } = starting;
    const run = agent.start<Params, Who, Inputs, Result, Input, Actions>(protocol, {
      ...starting,
      onOrphan,
      beforeOpening: () => {
        requireStanding();
        this.#open.starts.requireSpace();
      },
    });
    return this.#open.starts.follow({ agent, scripts: protocol.scripts, run });
  }

  /**
   * Calls the handler for each session of the protocol that waits for this device, including those that a restart
   * interrupted. A new session with others than the account's own devices is declined, unless `with` names their kind.
   * Returns a function that removes the handler.
   *
   * @throws ProtocolError `InvalidInput` if `with` names contacts, and the params have no schema
   */
  handle<Params, Who extends Participants, Inputs, Result, Actions = unknown, Digest = string>(
    protocol: Generated<Protocol<Params, Who, Inputs, Result, unknown, Actions>, Digest>,
    handler: NoInfer<Handler<Params, Who, Inputs, Result, Actions>>,
    options?: HandleOptions,
  ): () => void;
  handle<Params, Who extends Participants, Inputs, Result, Actions>(
    protocol: Protocol<Params, Who, Inputs, Result, unknown, Actions>,
    handler: NoInfer<Handler<Params, Who, Inputs, Result, Actions>>,
    options: HandleOptions = {},
  ): () => void {
    return this.#open.handlers.add(protocol, handler, options);
  }

  /**
   * Makes a single-use code for `joinAccount`. Each device, including this one, asks its `policy.change` about the
   * joining device.
   *
   * @param kind a guardian has no vote, and no share until `entrust` gives it one
   * @throws ProtocolError `InvalidState` if the account has no relay, or this device is no voter
   */
  async invite(
    kind: Member["kind"] = "device",
    options: InviteOptions = {},
  ): Promise<DeviceInvitation> {
    return this.#open.invitations.invite(kind, options);
  }

  /**
   * Removes a member that cannot take part, and reshares its keys. In an account of three devices,
   * the other survivor must confirm the loss in `policy.change`. On a guardian, this adopts at once
   * a removal that both survivors have signed, instead of after the cooldown.
   * @throws ProtocolError `Aborted` if it is refused; `InvalidState` for one device of two, or if a key would be
   * left with too few shares: both take a recovery
   */
  async lost(id: string, options: LostOptions = {}): Promise<void> {
    return mayComplete(this.#open, this.#open.losses.remove(id, options));
  }

  /**
   * On a guardian: makes a code for the owner's new device, and recovers the account for the device that joins with it.
   *
   * @param lost defaults to all devices with a vote
   * @throws ProtocolError `InvalidState` if no `entrust` has named this guardian
   */
  async recover(lost?: readonly string[], options: InviteOptions = {}): Promise<DeviceRecovery> {
    return this.#open.invitations.recover(lost, options);
  }

  /**
   * On a guardian: withdraws from any recovery that is not committed. If this guardian started the
   * recovery, that ends it for all. On a kit's new device: ends its recovery, and erases the words.
   */
  async cancelRecovery(): Promise<void> {
    return this.#callWhenReady(
      (account) => this.#open.kits.cancelRecovery() ?? account.sponsor.cancel(),
    );
  }

  /**
   * Makes a recovery kit: 24 words with which `recoverAccount` brings the account back, also after later changes of
   * devices and keys. They are returned once, and not stored. Each other device asks `policy.change`, and then as for
   * an `entrust` of every key. `status().kits` shows when the words would recover everything.
   *
   * @throws ProtocolError `Outdated` if a member is older than version 0.5; `InvalidState` if the
   * account has no relay;
   *   `Timeout` if no quorum is online, or the relay is not; `Storage` if that is full; `Aborted` if a device refuses
   */
  async makeRecoveryKit(options: KitOptions = {}): Promise<RecoveryKit> {
    return mayComplete(this.#open, this.#open.kits.make(options));
  }

  /**
   * Whether these words would recover everything now. It opens what the relay holds for them, and posts deleted documents again.
   *
   * @throws ProtocolError `InvalidInput` for a wrong word or checksum, or the words of another account; `InvalidState`
   *   if the relay is unreachable; `Aborted` if the account keeps changing meanwhile
   */
  async checkKit(
    words: string | readonly string[],
    options: CheckKitOptions = {},
  ): Promise<boolean> {
    return this.#open.kits.check(words, options);
  }

  /**
   * Removes a recovery kit by a quorum's vote, so that its words read nothing new. If they were stolen, also call
   * `replaceKey` for each key.
   *
   * @param id from `makeRecoveryKit` or `status().kits`
   * @throws ProtocolError `Timeout` if the relay has not learned of it, so that the words still work; `InvalidState` if
   *   it is the last way to a key
   */
  async revokeKit(id: string, options: RevokeKitOptions = {}): Promise<void> {
    return mayComplete(this.#open, this.#open.kits.revoke(id, options));
  }

  /**
   * The manual override: continues from a roster made with `changedByHand`. Every remaining device and guardian must
   * adopt the same roster, after its user has compared `codeOf(roster)`.
   *
   * @throws ProtocolError `InvalidInput` for a roster of another account, without this device, or behind this device's
   */
  async adopt(roster: AccountRoster): Promise<void> {
    this.#open.requireOpen();
    requireAdoptable(this.#open, roster);
    // The roster may omit the latest counter values and fencing tokens, so keep them from being
    // issued twice. A restored device does this later, once it has caught up.
    if (this.#open.standing().restoring === undefined)
      beforeAdopting(this.#open, roster.constitution);
    await mayComplete(this.#open, this.#open.adopt(roster));
  }

  /** Generates a key that `threshold` of the members use together. `derive` uses `dkd`, and `sign` uses `sig`. */
  async makeKey(keyset: string, sharing: NewKey): Promise<void> {
    return this.#callWhenReady((account) => account.keyChanges.makeKey(keyset, sharing), sharing);
  }

  /**
   * Returns the public side of a key's current sharing, also on a device without a share. Its `groupKey` is the public
   * key, which a resharing keeps. A contact passes the package to `start` as `keys`.
   * @throws ProtocolError `InvalidState` if the account has no such key
   */
  async publicPackage(keyset: string): Promise<PublicPackage> {
    this.#open.requireOpen();
    return awaitPackage(this.#open.account, keyset);
  }

  /** Replaces a key, as after a theft. `derive` returns different keys afterwards. */
  async replaceKey(keyset: string, sharing: SlowSharing = {}): Promise<void> {
    return this.#callWhenReady(
      (account) => account.keyChanges.replaceKey(keyset, sharing),
      sharing,
    );
  }

  /** Refreshes a key's shares, and changes its members or threshold. The key stays the same. */
  async reshare(keyset: string, sharing: SlowSharing = {}): Promise<void> {
    return this.#callWhenReady((account) => account.keyChanges.reshare(keyset, sharing), sharing);
  }

  /**
   * Removes a device or a guardian by a quorum's vote, and reshares its keys. See also `lost`. A device that removes itself
   * first sends its changes to documents.
   *
   * @throws ProtocolError `Storage` if those changes exceed the quota
   */
  async removeDevice(id: string, options?: RemovalOptions): Promise<void> {
    return this.#callWhenReady((account) => account.keyChanges.removeDevice(id, options), options);
  }

  /**
   * Lets `threshold` of these guardians recover the account, its data and the named keys, of which they get shares.
   * With an empty list of keys, the guardians need not be online, and a quorum must agree. If such a call has named
   * guardians with a lower threshold, these first take their place, which stays so if the keys then fail to reach them.
   */
  async entrust(
    keysets: string | readonly string[],
    guardians: Sharing & KeyChangeOptions,
  ): Promise<void> {
    return this.#callWhenReady(
      (account) => account.keyChanges.entrust(keysets, guardians),
      guardians,
    );
  }

  /** Derives an application key from the `dkd` key. Every device that helps learns it. */
  async derive(request: DkdRequest, options?: DeriveOptions): Promise<DerivedKey> {
    const account = await readyToRead(this.#open, options?.signal);
    return mayComplete(this.#open, account.derivations.derive(request, options));
  }

  /** Signs a statement with the `sig` key. `verifyStatement` checks the result. */
  async sign(statement: NewStatement, options?: SignOptions): Promise<SignedStatement> {
    const account = await readyToRead(this.#open, options?.signal);
    return mayComplete(this.#open, account.signing.sign(statement, options));
  }

  /**
   * Makes a plain Ed25519 signature of exactly these bytes, as a JWT or SSH needs, with a key from `makeKey`. This device
   * needs a share of it. Each other signer asks its `policy.signBytes`.
   *
   * @throws ProtocolError `InvalidInput` for the keys `sig`, `dkd` and `link`, more than 60,000 bytes, or
   *   the bytes of a statement or a group-signed event; `Outdated` if it needs a device older than
   * version 0.5
   */
  async signBytes(keyset: string, bytes: Uint8Array, options?: SignOptions): Promise<SignedBytes> {
    // The caller may reuse its buffer while this call waits.
    const message = detached(bytes);
    const account = await readyToRead(this.#open, options?.signal);
    return mayComplete(this.#open, account.bytesSigning.sign(keyset, message, options));
  }

  /**
   * Returns the 32-byte Ed25519 public key for `signBytes`. It works offline and without a share. Only `replaceKey`
   * changes it.
   *
   * @throws ProtocolError `InvalidInput` for `sig`, `dkd` and `link`; `InvalidState` if this device knows no such key
   */
  async verifyingKey(keyset: string): Promise<Uint8Array> {
    this.#open.requireOpen();
    return this.#open.account.bytesSigning.verifyingKey(keyset);
  }

  /** Encrypts for all present, future and recovered devices. Works offline. */
  async encrypt(plaintext: Uint8Array, options?: EncryptionOptions): Promise<Uint8Array> {
    const account = await readyToRead(this.#open, options?.signal);
    // Wait for the disk, since the ciphertext may use a data key that was just generated.
    return whenWritten(
      this.#open.storage.disk.files,
      account.encryption.encrypt(plaintext, options),
    );
  }

  /** Decrypts the output of `encrypt`. Works offline, even before a restored device has caught up. */
  async decrypt(ciphertext: Uint8Array, options?: EncryptionOptions): Promise<Uint8Array> {
    this.#open.requireOpen();
    return this.#open.account.encryption.decrypt(ciphertext, options);
  }

  /**
   * Returns this device's store of single-use secrets with this name, such as a pool of signing nonces. They are encrypted
   * like the device's keys, never leave it, and are erased when it is restored from a backup.
   *
   * @param name any text of up to 1,024 characters
   */
  secrets(name: string): SecretStore {
    return this.#open.secrets.store(name);
  }

  /** Takes a named lock that one device holds at a time. */
  async lock(operation: string, options?: OwnLockOptions): Promise<OwnLock> {
    const account = await readyAfterReading(this.#open, options?.signal);
    return mayComplete(this.#open, account.locks.lock(operation, options ?? {}));
  }

  /** Takes the next value of a named counter, or a range of values. */
  async count(name: string, options?: CountOptions): Promise<CountedValues> {
    const account = await readyAfterReading(this.#open, options?.signal);
    return mayComplete(this.#open, account.counters.count(name, options));
  }

  /**
   * Makes a signed, single-use offer to link with another account. Needs the `link` and `sig` keys. The other signers
   * ask their `policy.sign`, with the purpose `link`.
   */
  async offerLink(options?: LinkOfferOptions): Promise<OfferedLink> {
    return this.#callWhenReady((account) => account.links.offer(options), options);
  }

  /** Computes the secret shared with another account, from both accounts' offers. */
  async link(offers: LinkOffers, options?: ApprovalOptions): Promise<Link> {
    return this.#callWhenReady((account) => account.links.link(offers, options), options);
  }

  /** Returns the latest link with each signing key of another account. */
  async links(options?: CallOptions): Promise<readonly Link[]> {
    return (await readyToRead(this.#open, options?.signal)).links.all(options);
  }

  /** Issues a bearer token that shows this device's presence to any member. */
  async issueTicket(options?: TicketOptions): Promise<Uint8Array> {
    return this.#callWhenReady((account) => account.tickets.issue(options), options);
  }

  /**
   * Verifies a ticket from `issueTicket`, and returns its device and expiry.
   *
   * @throws ProtocolError `NotAdmitted` if the ticket is unknown, expired, replaced or revoked, or its device was
   *   removed
   */
  async checkTicket(ticket: Uint8Array, options?: CallOptions): Promise<PresenceTicket> {
    return (await ready(this.#open, options?.signal)).tickets.check(ticket, options);
  }

  /** Invalidates all of the account's presence tickets, so that `checkTicket` rejects them. */
  async revokeTickets(options?: CallOptions): Promise<void> {
    return this.#callWhenReady((account) => account.tickets.revoke(options), options);
  }

  /** Returns the signed record of a session, which anyone can verify with `checkReceipt`. */
  receipt(session: string): Receipt {
    return makeReceipt(this.#open.contacts.ledgerOf(session) ?? this.#open.ledger, session);
  }

  /**
   * Sets or changes the passphrase, or removes it for `null`. After a crash, either the old one or the new one is
   * valid. Existing backups keep the one they had.
   */
  async setPassphrase(passphrase: string | null): Promise<void> {
    const { setPassphrase, disk } = this.#open.storage;
    this.#open.requireOpen();
    await setPassphrase(passphrase);
    await disk.settle();
  }

  /**
   * Moves the account and its documents to another relay, or to a new URL or token of the same one. The other devices follow when they next
   * reach the old URL, so keep it working until then. It also retires the Automerge mailbox of an older account.
   *
   * @throws ProtocolError `Outdated` if a member is older than version 0.5, `InvalidState` or
   * `Timeout` if a relay is unreachable
   */
  async moveRelay(url: string, options: { readonly signal?: AbortSignal } = {}): Promise<void> {
    return mayComplete(
      this.#open,
      moveRelay(this.#open, this.#open.documents, url, options.signal),
    );
  }

  /**
   * Gives running `once` actions `closeTimeout` to finish and starts no new one. Then it withdraws this device's
   * invitations and its waiting calls, such as `sign`, and disconnects. Its sessions and key changes resume when it is opened again.
   */
  close(): Promise<void> {
    return this.#open.close();
  }

  /** Runs an account operation once the device is ready, and waits until its writes are on disk. */
  async #callWhenReady<T>(
    call: (account: Account) => Promise<T>,
    options?: { readonly signal?: AbortSignal | undefined },
  ): Promise<T> {
    return mayComplete(this.#open, call(await ready(this.#open, options?.signal)));
  }
}
