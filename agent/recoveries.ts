/**
 * How a device takes part in the recovery of its account: as a guardian, as a new device, or as one that can object. Its
 * holder is asked once.
 */
import type { Protocol } from "../dsl/protocol.ts";
import { accepted } from "../dsl/index.ts";
import {
  isRecovering,
  recoveredRoster,
  recoveringRoster,
  recoveryRequest,
} from "../protocols/index.ts";
import type {
  AccountRecovery,
  KeptShares,
  KeyShare,
  RecoveryDevice,
  recoveryProtocol,
} from "../protocols/index.ts";
import { openedStep } from "../runtime/event/record.ts";
import { changedBack, votingKeyMade } from "../runtime/index.ts";
import type { DeviceAgent, Invitation, SessionRun } from "../runtime/index.ts";
import type { AccountKeys } from "./account-keys.ts";
import type { AccountDeviceOptions } from "./options.ts";

interface RecoveriesOptions extends Pick<AccountDeviceOptions, "policy" | "onError" | "onRoster"> {
  readonly agent: DeviceAgent;
  readonly shares: KeptShares;
  readonly keys: AccountKeys;
  readonly signal: AbortSignal;
}

type RecoveryInvitation =
  typeof recoveryProtocol extends Protocol<infer Params, infer Who, infer Brought, infer Result>
    ? Invitation<Params, Who, Brought, Result>
    : never;

/** Under this name a guardian's device keeps that its holder has compared the code of a session. */
function comparedIn(session: string): string {
  return `recovery-${session}`;
}

export class Recoveries {
  readonly #options: RecoveriesOptions;

  constructor(options: RecoveriesOptions) {
    this.#options = options;
  }

  /** What the device brings: to a session, by its id, or to one that it is about to open. */
  async joining(session?: string) {
    const { agent, shares, keys, policy } = this.#options;
    const { device, ledger } = agent;
    const key = await shares.latest("dkd");
    const publicVotingKey = await votingKeyMade(device);
    const inputs: RecoveryDevice = {
      account: ledger.account,
      ledger,
      cooldown: policy.recovery?.cooldown ?? 1,
      confirm: (...asked) => this.#confirm(session, ...asked),
      // The holder has confirmed the recovery that it belongs to.
      approve: () => accepted,
      save: (share: KeyShare) => keys.saveReshared(share),
      ...(key === undefined ? {} : { key }),
      ...(publicVotingKey === undefined ? {} : { publicVotingKey }),
    };
    return { inputs };
  }

  /** Goes on with the account that comes of it, or goes back to the one before. */
  async follow({ session, result }: SessionRun<AccountRecovery>): Promise<void> {
    const { agent, onRoster, signal } = this.#options;
    const { ledger, device } = agent;
    const recovery = await result.catch(async (error: unknown) => {
      // A device that is switched off in the midst of it goes on later.
      if (signal.aborted) throw error;
      // Any member can open a session that fails: that takes back nothing that was done for another.
      if (!this.#hasOpened(session.id) && !(await this.#hasCompared(session.id))) throw error;
      await device.erasable.erase(comparedIn(session.id));
      const before = changedBack(ledger.state.roster);
      const wasIn = before?.constitution.members.some(({ id }) => id === device.id);
      if (before !== undefined && wasIn === true) onRoster?.(before);
      throw error;
    });
    await device.erasable.erase(comparedIn(session.id));
    onRoster?.(recoveredRoster(ledger, recovery));
  }

  async answer(invitation: RecoveryInvitation): Promise<void> {
    const { agent, onError } = this.#options;
    const { session, roles } = invitation;
    const fault = this.#faultOf(invitation);
    if (fault !== undefined) return agent.decline(invitation, fault);
    if (roles.includes("guardian") && !isRecovering(agent.ledger, session.params))
      return this.#begin(invitation);
    const run = agent.join(invitation, await this.joining(session.id));
    if (roles.includes("owner")) return this.#ask(run, invitation);
    // Whoever asked for it hears why it came to nothing.
    const reason = run.result.then(
      () => undefined,
      (error: unknown) => error,
    );
    this.follow(run).catch(async (error: unknown) => {
      if (error !== (await reason)) onError(error);
    });
    if (roles.includes("seeker")) await this.#ask(run, invitation);
  }

  /** Why the session is no recovery. Whoever opened it has chosen the roles, and its result changes the account without a vote. */
  #faultOf({ session: { id, params, participants }, roles }: RecoveryInvitation) {
    const { state } = this.#options.agent.ledger;
    const { sponsor, guardian, seeker } = participants;
    const isGuardian = (one: string): boolean => state.member(one)?.kind === "guardian";
    const isOld = (one: string): boolean =>
      isGuardian(one) || state.constitution.voters.some((voter) => voter.id === one);
    if (![sponsor, ...guardian].every(isGuardian)) return "it names a guardian who is none";
    if ([...seeker, ...params.add.map(({ device }) => device)].some(isOld))
      return "it names a new device that is not new";
    const isForeign = roles.includes("sponsor") && !this.#hasOpened(id);
    return isForeign ? "this guardian has not asked for it" : undefined;
  }

  #hasOpened(session: string): boolean {
    const { ledger, device } = this.#options.agent;
    return ledger.events({ session, step: openedStep, authors: [device.id] }).length > 0;
  }

  async #hasCompared(session: string): Promise<boolean> {
    return (await this.#options.agent.device.erasable.load(comparedIn(session))) !== undefined;
  }

  /** Has the guardian's device take the new ones in, once its holder has compared the code. Then it is invited again. */
  async #begin(invitation: RecoveryInvitation): Promise<void> {
    const { agent, onRoster, signal } = this.#options;
    const { id: session, params } = invitation.session;
    const request = recoveryRequest(invitation.session, agent.ledger);
    if (!(await this.#confirm(session, request, { signal })))
      return agent.decline(invitation, "this guardian does not approve of it");
    const cards = params.add.map(({ device: id, signingKey }) => ({ id, signingKey }));
    onRoster?.(recoveringRoster(agent.ledger, cards));
  }

  /** Asks whoever has the device, who can end the recovery until the cooldown is over. */
  async #ask(
    run: SessionRun<AccountRecovery>,
    { session, roles }: RecoveryInvitation,
  ): Promise<void> {
    const { agent, policy } = this.#options;
    const over = new AbortController();
    const end = (): void => over.abort();
    run.result.then(end, end);
    const request = recoveryRequest(session, roles.includes("seeker") ? agent.ledger : undefined);
    if ((await policy.recovery?.isWanted(request, over)) === true) return;
    run.cancel(`whoever has ${agent.device.id} does not want it`);
  }

  /** Asks a guardian's holder, once in a session. */
  async #confirm(
    session: string | undefined,
    ...asked: Parameters<RecoveryDevice["confirm"]>
  ): Promise<boolean> {
    const { agent, policy } = this.#options;
    if (session !== undefined && (await this.#hasCompared(session))) return true;
    const isWanted = (await policy.recovery?.isWanted(...asked)) ?? false;
    if (isWanted && session !== undefined)
      await agent.device.erasable.save(comparedIn(session), Uint8Array.of(1));
    return isWanted;
  }
}
