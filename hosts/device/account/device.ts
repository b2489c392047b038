/**
 * `AccountDevice`, the facade of an account's operations on one device. It constructs the classes
 * in `operations/` and delegates to them.
 */
import type { Verdict } from "../../../dsl/model/action.ts";
import type { ProtocolError } from "../../../dsl/errors/errors.ts";
import { KeptShares, NonceVault } from "../../../protocols/index.ts";
import { countersigning } from "../../../protocols/signing/countersign.ts";
import type {
  Asking,
  CountedValues,
  DerivedKey,
  DkdRequest,
  KeyShare,
  Link,
} from "../../../protocols/index.ts";
import { AccountKeeper, DeviceAgent } from "../../../runtime/index.ts";
import type {
  AccountRoster,
  Constitution,
  ConstitutionChange,
  PresenceTicket,
  Proposal,
} from "../../../runtime/index.ts";
import { flushMicrotasks } from "../../../runtime/task.ts";

import { keyHolderOf } from "./key-holder.ts";
import { AccountKeys } from "./keys.ts";
import { leaveAbandonedCalls } from "./abandoned-calls.ts";
import type { ApprovalOptions, CallOptions } from "./calls.ts";
import type { AccountContext } from "./context.ts";
import { Counters } from "./operations/count.ts";
import type { CountOptions } from "./operations/count.ts";
import { Derivations } from "./operations/derive.ts";
import type { DeriveOptions } from "./operations/derive.ts";
import { Encryption } from "./operations/encrypt.ts";
import type { EncryptionDomain, EncryptionOptions } from "./operations/encrypt.ts";
import { Links } from "./operations/link.ts";
import type { LinkOfferOptions, LinkOffers, OfferedLink } from "./operations/link.ts";
import { keyContext } from "./key-change/context.ts";
import type { KeyContext } from "./key-change/context.ts";
import { KeyChanges } from "./operations/key-changes.ts";
import { Locks } from "./locks/locks.ts";
import { Recoveries } from "./operations/recover.ts";
import { rivalRecovery } from "./recovery/rival.ts";
import { Sponsor } from "./operations/sponsor.ts";
import { Rewrap } from "./operations/rewrap.ts";
import { Signing } from "./operations/sign.ts";
import type { SignOptions } from "./operations/sign.ts";
import { BytesSigning } from "./operations/sign-bytes.ts";
import { Tickets } from "./operations/tickets.ts";
import type { TicketOptions } from "./operations/tickets.ts";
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
} from "./options.ts";
import { checkPolicy } from "./policy.ts";
import { reportOutdatedMembers, requireVotes } from "./outdated.ts";
import { Reconciler } from "./reconcile.ts";
import { requireStanding, whileMember } from "./refusal.ts";
import { membershipOf } from "./standing.ts";
import type { Membership, OwnRecords, Standing } from "./standing.ts";
import type { DataKeys } from "./secrets/data-keys.ts";
import { statusOf } from "./status.ts";
import type { AccountStatus } from "./status.ts";
import { retentionOf, startRetention } from "./history/retention.ts";
import { dueShareReports } from "./key-change/missing-shares.ts";
import { startHighMarks } from "./recovery-set/lost-history.ts";
import { KitCooldowns } from "./recovery/kit-cooldown.ts";
import { KitSealing } from "./kits/sealing.ts";

/**
 * The internals of `AccountDevice` that `Home` needs: the context that the account's operations
 * share, and further components.
 */
type Parts = KeyContext & {
  /** Adopts the new membership after a recovery. */
  readonly outcomes: Recoveries["outcomes"];
  /** Cancels a sponsor's run as soon as it cannot succeed. */
  readonly supervise: Recoveries["supervise"];
  readonly requireCurrentRecoverers: Sponsor["requireCurrent"];
  /** The symmetric keys that encrypt the account's data. */
  readonly dataKeys: DataKeys;
  /** Encrypts the data keys to each device, and rotates them. */
  readonly rewrap: Rewrap;
};

/** A guardian that is left behind may still recover, since thieves may have made the change. */
const GUARDIAN: readonly Standing[] = ["guardian", "left-behind"];

const internalsByDevice = new WeakMap<AccountDevice, Parts>();

/**
 * Gives `Home` access to an account device's internals. The package does not export this function.
 */
export function partsOf(account: AccountDevice): Parts {
  const context = internalsByDevice.get(account);
  if (context === undefined) throw new TypeError("the account device is not constructed yet");
  return context;
}

/**
 * The account operations of one device, without storage or networking; most applications use `Home`. Create one per
 * device and keep it open, since the other devices may need its help at any time.
 * @tier advanced
 */
export class AccountDevice {
  /** Starts and joins your protocols. */
  readonly agent: DeviceAgent;
  /** Casts this device's votes. Pass it as the `keeper` input of protocols that use locks or counters. */
  readonly keeper: AccountKeeper;
  /** This device's stored key shares. */
  readonly shares: KeptShares;
  readonly #context: KeyContext;
  readonly #keyChanges: KeyChanges;
  readonly #recoveries: Recoveries;
  /** Starts and cancels a recovery, on a guardian. */
  readonly #sponsor: Sponsor;
  readonly #closing = new AbortController();
  readonly #endingCalls = new AbortController();
  readonly #signing: Signing;
  readonly #bytesSigning: BytesSigning;
  readonly #derivations: Derivations;
  readonly #encryption: Encryption;
  readonly #links: Links;
  readonly #rewrap: Rewrap;
  readonly #locks: Locks;
  readonly #counters: Counters;
  readonly #tickets: Tickets;
  /** The error with which writing calls reject after `suspend`. */
  #suspension: ProtocolError | undefined;

  constructor(options: AccountDeviceOptions) {
    const { device, ledger, time, onError } = options;
    checkPolicy(options);
    // Called only to validate the option.
    retentionOf(options);
    const { signal } = this.#closing;
    const shares = new KeptShares(device.erasable);
    const nonces = new NonceVault({ marks: options.marks, random: device.random });
    const hooks: AccountContext["hooks"] = {};
    const keys = new AccountKeys({ device: device.id, ledger, hooks, time, shares, signal });
    const group = countersigning({ key: () => keys.currentShare("sig"), nonces, onError, signal });
    // An orphan is a side effect that no session's result accounts for. Report only those of `once`
    // steps: built-in protocols have none, and their other orphans contain key shares.
    const onOrphan: typeof options.onOrphan =
      options.onOrphan && ((orphan) => (orphan.once ? options.onOrphan?.(orphan) : undefined));
    const keyHolder = keyHolderOf(options, () => this.#context);
    const agent = new DeviceAgent({ ...options, off: signal, group, onOrphan, keyHolder });
    const approve = (proposal: Proposal, asking: Asking): Promise<boolean | Verdict> =>
      this.#keyChanges.consent.toVote(proposal, asking);
    const own = this.#ownRecords(options, hooks);
    const rival = rivalRecovery(() => [this.#context, this.#recoveries.outcomes]);
    const keeper = new AccountKeeper({ device, ledger, time, approve, onError, rival });
    signal.addEventListener("abort", () => keeper.close(), { once: true });
    const membership = (): Membership => membershipOf(own);
    const reconciler = new Reconciler({ ...own, time, membership, onError });
    const parts = { agent, keeper, shares, keys, reconciler, hooks };
    const context = { ...own, ...options, ...parts, signal, callsEnded: this.#endingCalls.signal };
    this.#context = keyContext(context);
    this.agent = agent;
    this.keeper = keeper;
    this.shares = shares;

    this.#locks = new Locks(context);
    this.#locks.respond();
    const rewrap = new Rewrap(this.#context);
    this.#rewrap = rewrap;
    rewrap.start();
    const encryption = (domain: EncryptionDomain): Encryption =>
      new Encryption(this.#context, rewrap, domain);
    this.#encryption = encryption("application");
    this.#signing = new Signing(context, nonces, encryption("statement"));
    this.#signing.respond();
    this.#bytesSigning = new BytesSigning(context, nonces, encryption("signed-bytes"));
    this.#bytesSigning.respond();
    this.#derivations = new Derivations(context);
    this.#links = new Links(this.#context, this.#signing, encryption("link"));
    this.#links.respond();
    leaveAbandonedCalls(context);
    this.#counters = new Counters(context);
    this.#counters.respond();
    this.#tickets = new Tickets(context);
    this.#tickets.respond();

    startUpkeep(this.#context);

    this.#keyChanges = new KeyChanges(this.#context, rewrap, this.#locks);
    this.#recoveries = new Recoveries(this.#context, this.#keyChanges.resharings, rewrap);
    const { outcomes } = this.#recoveries;
    const supervise = this.#recoveries.supervise.bind(this.#recoveries);
    this.#sponsor = new Sponsor(this.#context, this.#recoveries);
    internalsByDevice.set(this, {
      ...this.#context,
      dataKeys: rewrap.keys,
      rewrap,
      outcomes,
      supervise,
      requireCurrentRecoverers: this.#sponsor.requireCurrent.bind(this.#sponsor),
    });
  }

  /** Returns the records from which this device's standing follows. */
  #ownRecords(
    { ledger, device }: AccountDeviceOptions,
    hooks: AccountContext["hooks"],
  ): OwnRecords {
    return {
      ledger,
      device,
      signal: this.#closing.signal,
      suspension: () => this.#suspension,
      replacement: () => this.#context.recoveries.removing(device.id),
      missedChange: () => hooks.missedChange?.(),
    };
  }

  /**
   * Returns each key's holders, threshold and guardians, whether the account is recoverable, and
   * the pending work.
   */
  status(): Promise<AccountStatus> {
    return statusOf(this.#context, this.#rewrap, this.#keyChanges.entrusting);
  }

  /** Waits until the keys that a former member held have been reshared. */
  async reshared({ signal }: Pick<KeyChangeOptions, "signal"> = {}): Promise<void> {
    await whileMember(this.#context, "resharing", signal, (stop) =>
      this.#keyChanges.removals.reshared(stop),
    );
    await this.#rewrap.settle();
  }

  /**
   * After this device has adopted a recovery, waits until the devices again hold every key that the
   * guardians kept, and the lost devices' tickets (from `issueTicket`) are refused.
   */
  recovered({ signal }: Pick<KeyChangeOptions, "signal"> = {}): Promise<void> {
    return whileMember(this.#context, "the recovery", signal, (stop) =>
      this.#recoveries.completion.completed(stop),
    );
  }

  /** Retries pending follow-up work now. Call it when `connected` changes; `Home` does. */
  reconcile(): void {
    this.#context.reconciler.retry();
  }

  /** The current membership configuration: members, quorum and group keys. */
  get constitution(): Constitution {
    return this.#context.ledger.state.constitution;
  }

  /** Returns this device's share of the account's current key with this name, if it has a share. */
  key(keyset: string): Promise<KeyShare | undefined> {
    return this.#context.keys.currentShare(keyset);
  }

  /**
   * Runs distributed key generation. Any `threshold` of the members can then use the key together, and no device ever
   * holds all of it unless the threshold is 1. All members must take part in generating it.
   *
   * @param keyset the key's name: `derive` uses `dkd`, and `sign` uses `sig`
   */
  async makeKey(keyset: string, sharing: NewKey): Promise<void> {
    return this.#keyChanges.makeKey(keyset, sharing);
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
    return this.#keyChanges.replaceKey(keyset, sharing, devices);
  }

  /**
   * Issues new shares of a key, optionally for other members or another threshold, and records them in the
   * constitution.
   *
   * @param devices overrides `sharing.devices`
   */
  async reshare(keyset: string, sharing: SlowSharing, devices?: readonly string[]): Promise<void> {
    return this.#keyChanges.reshare(keyset, sharing, devices);
  }

  /** Proposes a change of members or keys, and resolves with the new constitution once a quorum has voted for it. */
  async change(change: ConstitutionChange): Promise<Constitution> {
    await requireVotes(this.#context, "the change", undefined);
    return this.keeper.change(change);
  }

  /**
   * Removes a device or a guardian, and reshares every key that it holds. A threshold drops only if too few devices remain.
   *
   * @param options a list is short for `{ devices }`
   * @throws ProtocolError `InvalidInput` if a threshold would have to drop below `options.threshold`
   */
  async removeDevice(id: string, options?: readonly string[] | RemovalOptions): Promise<void> {
    return this.#keyChanges.removeDevice(id, options);
  }

  /**
   * Gives guardians shares of one or more keys, with which a threshold of them can recover the account. Waits up to
   * two weeks for guardians that are offline.
   *
   * @param devices overrides `guardians.devices`
   * @throws ProtocolError `InvalidInput` for a member that is not a guardian
   */
  async entrust(
    keyset: string | readonly string[],
    guardians: Sharing & KeyChangeOptions,
    devices?: readonly string[],
  ): Promise<void> {
    return this.#keyChanges.entrust(keyset, guardians, devices);
  }

  /**
   * Takes a named lock that one device holds at a time. Of concurrent requests, one is granted. The devices vote
   * without asking their users.
   *
   * @param operation the lock's name
   * @throws ProtocolError `Aborted` if another device holds the lock or wins it, or too few devices answer
   */
  async lock(operation: string, options: OwnLockOptions = {}): Promise<OwnLock> {
    return this.#locks.lock(operation, options);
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
    return this.#signing.sign(statement, options);
  }

  /**
   * Makes a plain Ed25519 signature of the bytes with a threshold key other than `sig`, `dkd` and `link`. Each other
   * signer asks its `policy.signBytes`.
   */
  signBytes(keyset: string, bytes: Uint8Array, options?: SignOptions): Promise<SignedBytes> {
    return this.#bytesSigning.sign(keyset, bytes, options);
  }

  /** Returns the Ed25519 public key that verifies the signatures of `signBytes` with this key. */
  verifyingKey(keyset: string): Promise<Uint8Array> {
    return this.#bytesSigning.verifyingKey(keyset);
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
    requireStanding(this.#context, "a recovery", GUARDIAN);
    return this.#sponsor.recover(recovery);
  }

  /**
   * As a guardian, withdraws from any recovery that is not committed yet. If this guardian started
   * the recovery, that ends it for all.
   */
  async cancelRecovery(): Promise<void> {
    return this.#sponsor.cancel();
  }

  /**
   * Checks that this guardian could start a recovery now.
   *
   * @throws ProtocolError `InvalidState` if it has no usable share, or the other guardians support another recovery
   */
  async requireRecovering(): Promise<void> {
    requireStanding(this.#context, "a recovery", GUARDIAN);
    await this.#sponsor.requireSponsoring();
  }

  /**
   * Records that this guardian is about to adopt the roster for `recover`, so that the adoption is
   * undone if it crashes before the recovery starts.
   * @internal
   */
  prepareRecovery(roster: AccountRoster): Promise<void> {
    return this.#recoveries.admission.begin(roster);
  }

  /**
   * Derives the key for a request from the account's `dkd` key. Every device that helps learns it.
   *
   * @param options a list is short for `{ devices }`
   */
  derive(request: DkdRequest, options?: readonly string[] | DeriveOptions): Promise<DerivedKey> {
    return this.#derivations.derive(request, options);
  }

  /**
   * Encrypts for all present, future and recovered devices of the account. Works offline and needs
   * no approval.
   */
  encrypt(plaintext: Uint8Array, options?: EncryptionOptions): Promise<Uint8Array> {
    return this.#encryption.encrypt(plaintext, options);
  }

  /**
   * Decrypts the output of `encrypt`.
   *
   * @throws ProtocolError `InvalidInput` for changed bytes or another context, `InvalidState` if this device lacks the
   *   key
   */
  decrypt(ciphertext: Uint8Array, options?: EncryptionOptions): Promise<Uint8Array> {
    return this.#encryption.decrypt(ciphertext, options);
  }

  /** Takes the next value of a named counter, or a range of values. A quorum of devices must be online. */
  async count(name: string, options?: CountOptions): Promise<CountedValues> {
    return this.#counters.count(name, options);
  }

  /** Makes a signed, single-use offer to link with another account. Needs the `link` and `sig` keys. */
  async offerLink(options?: LinkOfferOptions): Promise<OfferedLink> {
    return this.#links.offer(options);
  }

  /** Computes the secret shared with the other account, and stores it for all devices. Helpers ask `policy.link`. */
  async link(offers: LinkOffers, options?: ApprovalOptions): Promise<Link> {
    return this.#links.link(offers, options);
  }

  /** Returns the latest link with each signing key of another account, whichever device made it. */
  async links(options?: CallOptions): Promise<readonly Link[]> {
    return this.#links.all(options);
  }

  /** Issues a bearer token that shows this device's presence to any member. It replaces the device's previous one. */
  async issueTicket(options?: TicketOptions): Promise<Uint8Array> {
    return this.#tickets.issue(options);
  }

  /**
   * Verifies a ticket from `issueTicket`, and returns its device and expiry.
   *
   * @throws ProtocolError `NotAdmitted` if the ticket is unknown, expired, replaced or revoked, or its device was
   *   removed
   */
  async checkTicket(ticket: Uint8Array, options?: CallOptions): Promise<PresenceTicket> {
    return this.#tickets.check(ticket, options);
  }

  /**
   * Invalidates all tickets issued so far, as a recovery does, by raising the account's
   * `sessionEpoch` counter. A quorum of devices must be online.
   */
  async revokeTickets(options?: CallOptions): Promise<void> {
    return whileMember(this.#context, "revoking tickets", options?.signal, (signal) =>
      this.#tickets.revoke({ signal }),
    );
  }

  /**
   * Stops like `close`, for a restored device that must not write yet. Calls that would write
   * reject with the latest `reason`.
   * @internal
   */
  suspend(reason: ProtocolError): void {
    this.#suspension = reason;
    this.#closing.abort(reason);
  }

  /**
   * Fires `callsEnded`, and yields so that the calls can write their aborts before `close`.
   * @internal
   */
  async endCalls(): Promise<void> {
    this.#endingCalls.abort("the device was closed");
    await flushMicrotasks();
  }

  /** Stops taking part in sessions and votes. Unfinished sessions resume when the device is opened again. */
  close(): void {
    this.#suspension = undefined;
    this.#closing.abort("the device was closed");
  }
}

/** Starts the background work that belongs to no call. */
function startUpkeep(context: KeyContext): void {
  const { agent, keys, reconciler, signal, onError } = context;
  if (membershipOf(context) !== "removed") {
    agent.offerSealingKey().catch((error: unknown) => {
      if (!signal.aborted) onError(error);
    });
  }
  keys.eraseSupersededShares(onError);
  reportOutdatedMembers(context);
  startRetention(context);
  // Keep counter values and lock tokens from repeating after a restore or a recovery.
  startHighMarks(context);
  reconciler.add({ kind: "record", due: () => dueShareReports(context) });
  new KitSealing(context).start();
  new KitCooldowns(context).start();
}
