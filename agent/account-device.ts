/**
 * A device that takes part in its account: it votes on who belongs to it, holds shares of the keys that its devices
 * share, and helps the others with what its holder's policy allows.
 */
import { accepted } from "../dsl/index.ts";
import {
  Deriver,
  KeptShares,
  NonceVault,
  aboutKey,
  attemptsOf,
  countersigning,
  genesisProtocol,
  groupKeyOf,
  planRecovery,
  protectedResharingProtocol,
  recoveryProtocol,
  resharingProtocol,
  signByOne,
  signingPackage,
  signingProtocol,
  statementBytes,
  takeLockProtocol,
} from "../protocols/index.ts";
import { MOST_LEASE } from "../protocols/locking/context.ts";
import type { DerivedKey, DkdRequest, KeyShare, PublicPackage } from "../protocols/index.ts";
import { AccountKeeper, DeviceAgent } from "../runtime/index.ts";
import type { Constitution, ConstitutionChange, Proposal } from "../runtime/index.ts";
import { oneByOne } from "../runtime/event/one-by-one.ts";
import { AbandonedLocks } from "./abandoned-locks.ts";
import { AccountKeys } from "./account-keys.ts";
import { AccountRoles } from "./account-roles.ts";
import { askWhileWanted } from "./asking.ts";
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
import { Recoveries } from "./recoveries.ts";

/** One for a device, for as long as the process lives: others may need its help at any time. */
export class AccountDevice {
  /** Starts and joins your protocols. */
  readonly agent: DeviceAgent;
  /** Votes for the device: locks and counters ask for it. */
  readonly keeper: AccountKeeper;
  /** What it has of the keys. */
  readonly shares: KeptShares;
  readonly #keys: AccountKeys;
  readonly #roles: AccountRoles;
  readonly #recoveries: Recoveries;
  readonly #deriver: Deriver;
  readonly #options: AccountDeviceOptions;
  readonly #closing = new AbortController();
  /** Its keys change one at a time: else two changes would be in each other's way. */
  readonly #inTurn = oneByOne();

  constructor(options: AccountDeviceOptions) {
    this.#options = options;
    const { device, ledger, time, policy, onError } = options;
    this.shares = new KeptShares(device.erasable);
    const nonces = new NonceVault({ marks: options.marks, random: device.random });
    const { signal } = this.#closing;
    this.#keys = new AccountKeys({ device: device.id, ledger, time, shares: this.shares, signal });
    const key = () => this.key("sig");
    this.agent = new DeviceAgent({
      ...options,
      off: signal,
      group: countersigning({ key, nonces, onError, signal }),
    });
    const approve = (proposal: Proposal) => this.#approve(proposal);
    this.keeper = new AccountKeeper({ device, ledger, time, approve, onError });
    const { agent, keeper, shares } = this;
    this.#recoveries = new Recoveries({ ...options, agent, shares, keys: this.#keys, signal });
    const parts = { agent, keeper, shares, keys: this.#keys, nonces, recoveries: this.#recoveries };
    this.#roles = new AccountRoles({ ...options, ...parts, signal });
    this.#roles.answer();
    if (ledger.state.member(device.id) !== undefined) this.agent.offerSealingKey().catch(onError);
    this.#keys.forgetPast(onError);
    new AbandonedLocks(keeper, device.id).watch(signal, onError);
    signal.addEventListener("abort", () => this.keeper.close());
    this.#deriver = new Deriver({
      signal,
      agent: this.agent,
      turns: time,
      approve: policy.derive,
      key: (about) => (about === undefined ? this.key("dkd") : this.#keys.shareOf(about)),
    });
  }

  get constitution(): Constitution {
    return this.#options.ledger.state.constitution;
  }

  /** This device's share of a key that the account has. */
  key(keyset: string): Promise<KeyShare | undefined> {
    return this.#keys.present(keyset);
  }

  /**
   * Makes a key that any `threshold` of these devices use together, and nobody has. All of them are needed once.
   *
   * @param keyset its name: from `dkd`, `derive` makes keys; with `sig`, the devices sign together
   */
  makeKey(keyset: string, sharing: Sharing): Promise<void> {
    return this.#inTurn(async () => {
      if (this.#keys.named(keyset) !== undefined) {
        const todo =
          "Use that one, share it anew with reshare, or have another take its place with replaceKey";
        throw this.#keys.refused(`the account has a ${keyset} key already`, todo);
      }
      const made = await this.#generate(keyset, sharing);
      await this.change({ keys: [groupKeyOf(made, 0)] });
    });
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
    return this.#inTurn(async () => {
      const before = this.#keys.require(keyset);
      const { remove, ...next } = await this.#keys.shared(keyset, sharing);
      const { token, release } = await this.#lock("resharing", this.#votersOn(remove, present));
      try {
        this.#keys.requireSame(before);
        const made = await this.#generate(keyset, next);
        // Where the lock has ended meanwhile, the account refuses its token.
        await this.change({ keys: [groupKeyOf(made, token)], remove });
      } finally {
        release();
      }
    });
  }

  /**
   * Shares a key anew, and has the account go by that.
   *
   * @param present ids of the devices that are on; all that stay, where absent
   */
  reshare(keyset: string, sharing: SlowSharing, present?: readonly string[]): Promise<void> {
    const { pace = 1 } = sharing;
    return this.#inTurn(async () => {
      const { publicPackage } = await this.#keys.need(keyset);
      const { members, threshold, remove } = await this.#keys.shared(keyset, sharing);
      const key = aboutKey(publicPackage);
      const voter = this.#votersOn(remove, present);
      const isOn = (id: string): boolean => present?.includes(id) ?? !remove.includes(id);
      const run = this.agent.start(protectedResharingProtocol, {
        participants: {
          proposer: this.agent.device.id,
          member: members,
          dealer: publicPackage.members.filter(isOn),
          voter,
        },
        params: {
          key: { ...key, nextThreshold: threshold },
          lock: this.#lockTerms(Math.min(600 * pace, MOST_LEASE)),
        },
        pace,
        ...(await this.#roles.resharing(key, remove)),
      });
      await run.result;
    });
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
  async removeDevice(id: string, present?: readonly string[]): Promise<void> {
    const { devices, voters, quorum } = this.constitution;
    const isNeeded = voters.filter((one) => one.id !== id).length < quorum;
    const on = present ?? devices.map((one) => one.id).filter((one) => isNeeded || one !== id);
    const [first, ...others] = await this.#keys.sharedWith(id);
    // It belongs to the account until no other key is left: whoever is interrupted does it again.
    for (const { keyset, members, threshold } of others) {
      const rest = members.filter((one) => one !== id);
      await this.reshare(
        keyset,
        { members: rest, threshold: Math.min(threshold, rest.length) },
        on,
      );
    }
    if (first === undefined) await this.change({ remove: [id] });
    else await this.reshare(first.keyset, { remove: [id] }, on);
  }

  /**
   * Gives guardians shares of a key, beside those that the devices have: as many as their threshold can have new devices
   * take the place of lost ones.
   *
   * @param present ids of the devices that are on; all, where absent
   */
  entrust(keyset: string, guardians: Sharing, present?: readonly string[]): Promise<void> {
    return this.#inTurn(async () => {
      const { publicPackage } = await this.#keys.need(keyset);
      const dealer = publicPackage.members.filter((id) => present?.includes(id) ?? true);
      const key = aboutKey(publicPackage);
      await this.agent.start(resharingProtocol, {
        participants: { proposer: this.agent.device.id, dealer, member: guardians.members },
        params: { ...key, nextThreshold: guardians.threshold },
        ...(await this.#roles.resharing(key)),
      }).result;
    });
  }

  /**
   * Waits until this device alone may do something. Of several that ask at once, one gets it; the devices vote by themselves.
   *
   * @param operation what it is to do: a name of your own
   * @throws ProtocolError `Aborted` where another device has it, or comes first, or too few answer
   */
  lock(operation: string, { lease, present }: OwnLockOptions = {}): Promise<OwnLock> {
    return this.#lock(operation, this.#votersOn([], present), lease);
  }

  /**
   * Has the devices sign a statement with the account's `sig` key: each asks its `policy.sign`. Anybody can check it, with
   * `verifyStatement`.
   *
   * @param present ids of the devices that are on; all, where absent
   * @throws ProtocolError `Aborted` where fewer approve than it takes; somebody may have seen enough shares all the same,
   *   until the statement is no longer good
   */
  async sign(statement: NewStatement, present?: readonly string[]): Promise<SignedStatement> {
    const key = await this.#keys.need("sig");
    const { publicPackage } = key;
    const { purpose, message, until } = statement;
    const asked = { account: publicPackage.account, purpose, message, until };
    const publicKey = signingPackage(publicPackage).groupKey;
    const { device } = this.agent;
    if (publicPackage.threshold === 1) {
      const signature = signByOne(statementBytes(asked), key, device.random);
      return { statement: asked, signature, publicKey };
    }
    const signer = publicPackage.members.filter((id) => present?.includes(id) ?? true);
    const attempts = attemptsOf(publicPackage, signer);
    const run = this.agent.start(signingProtocol, {
      participants: { coordinator: device.id, signer },
      params: { ...aboutKey(publicPackage), attempts, purpose, message, until },
      ...this.#roles.signing(key, () => accepted),
    });
    this.#roles.forgetNonces(run);
    const { signature } = await run.result;
    return { statement: asked, signature, publicKey };
  }

  /**
   * As a guardian, asks the others to give new devices the account, whose own are lost. It takes as long as the cooldown.
   * All who take part hear in `onRoster` what the account is then.
   *
   * @throws ProtocolError `Aborted` where too few guardians approve, or a device of the account objects
   */
  async recover(recovery: NewRecovery): Promise<void> {
    const { ledger } = this.#options;
    const guardians = (await this.#keys.need("dkd")).publicPackage;
    const joining = await this.#recoveries.joining();
    const { cooldown } = joining.inputs;
    const { id } = this.agent.device;
    const plan = planRecovery(id, { ...recovery, ledger, shared: guardians, cooldown });
    await this.#recoveries.follow(this.agent.start(recoveryProtocol, { ...plan, ...joining }));
  }

  /** @throws ProtocolError `InvalidState` where this device has no share by which it could recover the account */
  async requireRecovering(): Promise<void> {
    await this.#keys.need("dkd");
  }

  /** As `Deriver.derive`: the key for a request, which these devices have then. */
  async derive(request: DkdRequest, devices: readonly string[]): Promise<DerivedKey> {
    await this.#keys.requireFor("dkd", devices);
    return this.#deriver.derive(request, devices);
  }

  /** Takes no more part: what it was at goes on when the device is on again. */
  close(): void {
    this.#closing.abort("the device was closed");
  }

  /** Has these devices make a key, of which the account does not know yet. */
  async #generate(keyset: string, { members, threshold }: Sharing): Promise<PublicPackage> {
    const [confirmed] = await this.agent.start(genesisProtocol, {
      params: { keyset, threshold },
      participants: { member: members },
      ...this.#roles.genesis,
    }).result;
    const made = confirmed && (await this.shares.of(confirmed.payload.packageHash));
    if (made !== undefined) return made.publicPackage;
    throw this.#keys.outdone(keyset);
  }

  /** The devices with a vote that are on: enough to decide. */
  #votersOn(remove: readonly string[], present?: readonly string[]): readonly string[] {
    const { voters, quorum } = this.constitution;
    const on = voters
      .map(({ id }) => id)
      .filter((id) => present?.includes(id) ?? !remove.includes(id));
    if (on.length >= quorum) return on;
    const todo =
      "Switch more of them on, and name all that are on; what is lost for good leaves by hand";
    throw this.#keys.refused(
      `it takes ${quorum} devices with a vote, and ${on.length} are on`,
      todo,
    );
  }

  #lockTerms(lease = 600) {
    return { lease, quorum: this.constitution.quorum, tries: 3 };
  }

  async #lock(operation: string, voter: readonly string[], lease?: number): Promise<OwnLock> {
    const { token, until } = await this.agent.start(takeLockProtocol, {
      params: { operation, ...this.#lockTerms(lease) },
      participants: { holder: this.agent.device.id, voter },
      ...this.#roles.locking,
    }).result;
    const release = (): void => {
      // A device that comes back gives up the locks that it had.
      if (!this.#closing.signal.aborted) this.keeper.release(operation, token);
    };
    return { token, until, release };
  }

  async #approve(proposal: Proposal): Promise<boolean> {
    const { from, added, removed, keys } = proposal;
    const expected = await Promise.all(keys.map((key) => this.#keys.isExpected(key, from)));
    if (added.length + removed.length === 0 && expected.every(Boolean)) return true;
    const { ledger, policy } = this.#options;
    const isLate = (): boolean => this.constitution.height >= proposal.next.height;
    const wanted = { ledger, signal: this.#closing.signal, isLate };
    return (await askWhileWanted(wanted, (asking) => policy.change(proposal, asking))) ?? false;
  }
}
