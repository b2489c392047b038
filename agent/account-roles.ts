/** The roles that a device plays in its account's protocols: what it brings to them, and what it answers the others. */
import type { Awaitable } from "../dsl/action.ts";
import { rejected } from "../dsl/index.ts";
import type { Verdict } from "../dsl/index.ts";
import { present } from "../dsl/present.ts";
import type { Protocol } from "../dsl/protocol.ts";
import type { Participants } from "../dsl/role.ts";
import {
  genesisProtocol,
  protectedResharingProtocol,
  recoveryProtocol,
  resharingProtocol,
  signingProtocol,
  takeLockProtocol,
} from "../protocols/index.ts";
import type {
  AboutKey,
  Asking,
  KeptShares,
  KeyShare,
  NonceVault,
  Resharing,
  SigningDevice,
  StatementAsked,
} from "../protocols/index.ts";
import type {
  AccountKeeper,
  DeviceAgent,
  GroupKey,
  Invitation,
  SessionRun,
} from "../runtime/index.ts";
import { abortedStep } from "../runtime/event/record.ts";
import { show } from "../runtime/event/show.ts";
import type { AccountKeys } from "./account-keys.ts";
import { askWhileWanted } from "./asking.ts";
import type { AccountDeviceOptions, KeySharing } from "./options.ts";
import type { Recoveries } from "./recoveries.ts";

interface AccountRolesOptions extends Pick<AccountDeviceOptions, "policy" | "onError"> {
  readonly agent: DeviceAgent;
  readonly keeper: AccountKeeper;
  readonly keys: AccountKeys;
  readonly shares: KeptShares;
  readonly nonces: NonceVault;
  readonly recoveries: Recoveries;
  /** The device was closed. */
  readonly signal: AbortSignal;
}

export class AccountRoles {
  readonly #options: AccountRolesOptions;

  constructor(options: AccountRolesOptions) {
    this.#options = options;
  }

  get genesis() {
    const { agent, shares } = this.#options;
    const save = (share: KeyShare): Promise<void> => shares.save(share);
    return { inputs: { account: agent.ledger.account, save } };
  }

  get locking() {
    return { inputs: { keeper: this.#options.keeper } };
  }

  /**
   * @param key the device's share of the key that signs
   * @param approve asks the device's holder where not given
   */
  signing(
    key: KeyShare,
    approve: SigningDevice["approve"] = (...asked) => this.#approveOf(...asked),
  ) {
    return { inputs: { key, nonces: this.#options.nonces, approve } };
  }

  /** @param remove who leaves the account with that: of who proposes it, when it begins */
  async resharing(about: Pick<AboutKey, "packageHash">, remove?: readonly string[]) {
    const { agent, keeper, keys, shares } = this.#options;
    const key = await shares.of(about.packageHash);
    const save = (share: KeyShare): Promise<void> => keys.saveReshared(share);
    const approve = (asked: Resharing, asking: Asking) => this.#approveResharing(asked, asking);
    // Needed where this device goes on with what it had proposed, too.
    const adopt = async (next: GroupKey, leaving: readonly string[]): Promise<void> => {
      const isDone = show(keys.named(next.keyset)) === show(next);
      if (!isDone) await keeper.change({ keys: [next], remove: leaving });
    };
    const { account } = agent.ledger;
    return { inputs: { account, save, approve, adopt, keeper, ...present({ key, remove }) } };
  }

  /** Whatever came of the session, nothing is signed with them any more. */
  forgetNonces({ session, result }: SessionRun<unknown>): void {
    const forget = (): void => this.#options.nonces.forget(session.id);
    result.then(forget, forget);
  }

  /** From now on, the device takes part in what the others start. */
  answer(): void {
    const { agent, keys, recoveries, shares } = this.#options;
    this.#answer(genesisProtocol, async (invitation) => {
      const { from: proposer, session } = invitation;
      const { member: members } = session.participants;
      const replaces = keys.named(session.params.keyset) !== undefined;
      const verdict = await this.#approveKey(session.id, {
        ...session.params,
        members,
        proposer,
        replaces,
      });
      if (this.#options.signal.aborted) return;
      if (verdict?.accepted === true) agent.join(invitation, this.genesis);
      else agent.decline(invitation, "this device does not approve of the key");
    });
    this.#answer(takeLockProtocol, async (invitation) => {
      const isOwn = invitation.session.participants.holder === agent.device.id;
      if (isOwn) agent.decline(invitation, "this device does not go on with that");
      else agent.join(invitation, this.locking);
    });
    this.#answer(signingProtocol, async (invitation) => {
      if (this.#isForeign(invitation, invitation.session.participants.coordinator)) return;
      const key = await keys.shareOf(invitation.session.params);
      if (key === undefined) agent.decline(invitation, "this device has no share of the key");
      else this.forgetNonces(agent.join(invitation, this.signing(key)));
    });
    recoveries.resume().catch(this.#options.onError);
    this.#answer(recoveryProtocol, (invitation) => recoveries.answer(invitation));
    this.#answer(protectedResharingProtocol, async (invitation) => {
      if (this.#isForeign(invitation, invitation.session.participants.proposer)) return;
      const joining = await this.resharing(invitation.session.params.key);
      agent.join(invitation, joining);
    });
    this.#answer(resharingProtocol, async (invitation) => {
      if (this.#isForeign(invitation, invitation.session.participants.proposer)) return;
      const joining = await this.resharing(invitation.session.params);
      const made = await agent.join(invitation, joining).result.catch(() => undefined);
      if (made !== undefined && this.#guardians.has(agent.device.id)) {
        await shares.eraseBefore(made.packageHash);
      }
    });
  }

  /**
   * Whether another device has made this one propose something: a policy may trust what its own device proposes.
   *
   * @param proposer as the session says
   */
  #isForeign<Params, Who extends Participants, Brought, Result>(
    invitation: Invitation<Params, Who, Brought, Result>,
    proposer: string,
  ): boolean {
    const { agent } = this.#options;
    const { id } = agent.device;
    const isForeign = proposer === id && invitation.from !== id;
    if (isForeign) agent.decline(invitation, "this device has not proposed that");
    return isForeign;
  }

  get #guardians(): ReadonlySet<string> {
    const { members } = this.#options.agent.ledger.state.constitution;
    return new Set(members.filter(({ kind }) => kind === "guardian").map(({ id }) => id));
  }

  /** Asks before the device joins the session: there is no answer where the proposer gives up first. */
  #approveKey(session: string, asked: KeySharing): Promise<Verdict | undefined> {
    const { agent, policy, signal } = this.#options;
    const { ledger } = agent;
    const givenUp = { session, step: abortedStep("member"), authors: [asked.proposer] };
    const isLate = (): boolean => ledger.events(givenUp).length > 0;
    return askWhileWanted({ ledger, signal, isLate }, (asking) => policy.reshare(asked, asking));
  }

  /** A guardian gives devices nothing but in a recovery: there, the account's devices have time to object. */
  #approveResharing(asked: Resharing, asking: Asking): Awaitable<Verdict> {
    const guardians = this.#guardians;
    const isGuardian = guardians.has(this.#options.agent.device.id);
    return isGuardian && !asked.members.every((id) => guardians.has(id))
      ? rejected("NoRecovery", "guardians help new devices in a recovery alone")
      : this.#options.policy.reshare({ ...asked, replaces: false }, asking);
  }

  #approveOf(asked: StatementAsked, asking: Asking): Awaitable<Verdict> {
    const silent = rejected("NoStatements", "this device signs no statements for others");
    return this.#options.policy.sign?.(asked, asking) ?? silent;
  }

  /** Takes part in what the others start. */
  #answer<Params, Who extends Participants, Brought, Result>(
    protocol: Protocol<Params, Who, Brought, Result>,
    join: (invitation: Invitation<Params, Who, Brought, Result>) => Promise<void>,
  ): void {
    const { agent, signal, onError } = this.#options;
    // One of its own: many that listen to one signal look like a leak.
    const invitations = agent.invitations(protocol).until(AbortSignal.any([signal]));
    const answer = async (): Promise<void> => {
      // One that waits for the account keeps no other waiting.
      for await (const invitation of invitations) join(invitation).catch(onError);
    };
    answer().catch(onError);
  }
}
