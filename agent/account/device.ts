/** A device of an account. It assembles the operations in `operations/` and delegates to them. */
import { KeptShares, NonceVault, countersigning } from "../../protocols/index.ts";
import type { DerivedKey, DkdRequest, KeyShare } from "../../protocols/index.ts";
import { AccountKeeper, DeviceAgent } from "../../runtime/index.ts";
import type { Constitution, ConstitutionChange, Proposal } from "../../runtime/index.ts";
import type { AccountContext } from "./context.ts";
import { AccountKeys } from "./keys.ts";
import { Derivations } from "./operations/derive.ts";
import { KeyChanges } from "./operations/key-changes.ts";
import { Locks } from "./operations/lock.ts";
import { Recoveries } from "./operations/recover.ts";
import { Signing } from "./operations/sign.ts";
import type {
  AccountDeviceOptions,
  OwnLockOptions,
  NewRecovery,
  NewSharing,
  SlowSharing,
  NewStatement,
  OwnLock,
  Sharing,
  SignedStatement,
} from "./options.ts";
import { Reconciler } from "./reconcile.ts";

/** One for a device, for as long as the process lives: others may need its help at any time. */
export class AccountDevice {
  /** Starts and joins your protocols. */
  readonly agent: DeviceAgent;
  /** Votes for the device: locks and counters ask for it. */
  readonly keeper: AccountKeeper;
  /** What it has of the keys. */
  readonly shares: KeptShares;
  readonly #context: AccountContext;
  readonly #keyChanges: KeyChanges;
  readonly #recoveries: Recoveries;
  readonly #closing = new AbortController();
  readonly #locks: Locks;
  readonly #signing: Signing;
  readonly #derivations: Derivations;

  constructor(options: AccountDeviceOptions) {
    const { device, ledger, time, onError } = options;
    const { signal } = this.#closing;
    const shares = new KeptShares(device.erasable);
    const nonces = new NonceVault({ marks: options.marks, random: device.random });
    const keys = new AccountKeys({ device: device.id, ledger, time, shares, signal });
    const group = countersigning({ key: () => keys.present("sig"), nonces, onError, signal });
    const agent = new DeviceAgent({ ...options, off: signal, group });
    const approve = (proposal: Proposal): Promise<boolean> => this.#keyChanges.approve(proposal);
    const keeper = new AccountKeeper({ device, ledger, time, approve, onError });
    signal.addEventListener("abort", () => keeper.close());
    const reconciler = new Reconciler({ ledger, time, signal, onError });
    const context = { ...options, agent, keeper, shares, keys, reconciler, signal };
    this.agent = agent;
    this.keeper = keeper;
    this.shares = shares;
    this.#context = context;

    this.#locks = new Locks(context);
    this.#locks.respond();
    this.#signing = new Signing(context, nonces);
    this.#signing.respond();
    this.#derivations = new Derivations(context);

    if (ledger.state.member(device.id) !== undefined) agent.offerSealingKey().catch(onError);
    keys.forgetPast(onError);

    this.#keyChanges = new KeyChanges(context, this.#locks);
    this.#keyChanges.respond();
    this.#recoveries = new Recoveries(context);
    this.#recoveries.respond();
  }

  /** Retries pending follow-up work now. Call it when `connected` changes; `Home` does. */
  reconcile(): void {
    this.#context.reconciler.retry();
  }

  get constitution(): Constitution {
    return this.#context.ledger.state.constitution;
  }

  /** This device's share of a key that the account has. */
  key(keyset: string): Promise<KeyShare | undefined> {
    return this.#context.keys.present(keyset);
  }

  /**
   * Makes a key that any `threshold` of these devices use together, and nobody has. All of them are needed once.
   *
   * @param keyset its name: from `dkd`, `derive` makes keys; with `sig`, the devices sign together
   */
  makeKey(keyset: string, sharing: Sharing): Promise<void> {
    return this.#keyChanges.makeKey(keyset, sharing);
  }

  /**
   * Makes another key in the place of one that the account has, as after a theft: nobody helps with the old one any more.
   * What was derived from it cannot be derived again. So derive first what opens your data, and encrypt that anew after.
   *
   * @param sharing who has the new key: all of them are needed once
   * @param present ids of the devices that are on; all that stay, where absent
   * @throws ProtocolError `InvalidState` where the account has no such key, or another device has replaced it meanwhile
   */
  replaceKey(keyset: string, sharing: NewSharing, present?: readonly string[]): Promise<void> {
    return this.#keyChanges.replaceKey(keyset, sharing, present);
  }

  /**
   * Shares a key anew, and has the account go by that.
   *
   * @param present ids of the devices that are on; all that stay, where absent
   */
  reshare(keyset: string, sharing: SlowSharing, present?: readonly string[]): Promise<void> {
    return this.#keyChanges.reshare(keyset, sharing, present);
  }

  /** As `AccountKeeper.change`. */
  change(change: ConstitutionChange): Promise<Constitution> {
    return this.keeper.change(change);
  }

  /**
   * Has a device leave the account, and shares each key anew that it has a share of: what it has is worth nothing then.
   *
   * @param present ids of the devices that are on; where absent, all that stay, and the one that leaves if they are no quorum
   */
  removeDevice(id: string, present?: readonly string[]): Promise<void> {
    return this.#keyChanges.removeDevice(id, present);
  }

  /**
   * Gives guardians shares of a key, beside those that the devices have: as many as their threshold can have new devices
   * take the place of lost ones.
   *
   * @param present ids of the devices that are on; all, where absent
   */
  entrust(keyset: string, guardians: Sharing, present?: readonly string[]): Promise<void> {
    return this.#keyChanges.entrust(keyset, guardians, present);
  }

  /**
   * Waits until this device alone may do something. Of several that ask at once, one gets it; the devices vote by themselves.
   *
   * @param operation what it is to do: a name of your own
   * @throws ProtocolError `Aborted` where another device has it, or comes first, or too few answer
   */
  lock(operation: string, options: OwnLockOptions = {}): Promise<OwnLock> {
    return this.#locks.lock(operation, options);
  }

  /**
   * Has the devices sign a statement with the account's `sig` key: each asks its `policy.sign`. Anybody can check it, with
   * `verifyStatement`.
   *
   * @param present ids of the devices that are on; all, where absent
   * @throws ProtocolError `Aborted` where fewer approve than it takes; somebody may have seen enough shares all the same,
   *   until the statement is no longer good
   */
  sign(statement: NewStatement, present?: readonly string[]): Promise<SignedStatement> {
    return this.#signing.sign(statement, present);
  }

  /**
   * As a guardian, asks the others to give new devices the account, whose own are lost. It takes as long as the cooldown.
   * All who take part hear in `onRoster` what the account is then.
   *
   * @throws ProtocolError `Aborted` where too few guardians approve, or a device of the account objects
   */
  recover(recovery: NewRecovery): Promise<void> {
    return this.#recoveries.recover(recovery);
  }

  /** @throws ProtocolError `InvalidState` where this device has no share by which it could recover the account */
  async requireRecovering(): Promise<void> {
    await this.#context.keys.need("dkd");
  }

  /** As `Deriver.derive`: the key for a request, which these devices have then. */
  derive(request: DkdRequest, devices: readonly string[]): Promise<DerivedKey> {
    return this.#derivations.derive(request, devices);
  }

  /** Takes no more part: what it was at goes on when the device is on again. */
  close(): void {
    this.#closing.abort("the device was closed");
  }
}
