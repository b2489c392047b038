/**
 * How a device takes part in the recovery of its account: as a guardian, as a new device, or as one that can object. Its
 * holder is asked once.
 */
import type { Protocol } from "../../../dsl/protocol.ts";
import { accepted } from "../../../dsl/index.ts";
import {
  isRecovering,
  planRecovery,
  recoveredRoster,
  recoveringRoster,
  recoveryProtocol,
  recoveryRequest,
} from "../../../protocols/index.ts";
import type { AccountRecovery, KeyShare, RecoveryDevice } from "../../../protocols/index.ts";
import { recoveryParams } from "../../../protocols/recovery/context.ts";
import type { SessionState } from "../../../runtime/account/sessions.ts";
import {
  abortedStep,
  completedStep,
  openedStep,
  readRecord,
} from "../../../runtime/event/record.ts";
import { rolesPlayedBy } from "../../../runtime/event/session.ts";
import { changedBack, votingKeyMade } from "../../../runtime/index.ts";
import type { Invitation, SessionRun } from "../../../runtime/index.ts";
import { fits } from "../../../runtime/schema.ts";
import { respondTo } from "../context.ts";
import type { AccountContext } from "../context.ts";
import { askWhileWanted } from "../asking.ts";
import type { NewRecovery } from "../options.ts";

type RecoveryInvitation =
  typeof recoveryProtocol extends Protocol<infer Params, infer Who, infer Brought, infer Result>
    ? Invitation<Params, Who, Brought, Result>
    : never;

/**
 * What a guardian's device keeps of a session: that its holder has compared the code, and that it has admitted the new
 * devices for the session's sake.
 */
type Mark = "compared" | "admitted";

function nameOf(mark: Mark, session: string): string {
  return `${mark}-${session}`;
}

export class Recoveries {
  readonly #context: AccountContext;

  constructor(context: AccountContext) {
    this.#context = context;
  }

  respond(): void {
    this.resume().catch(this.#context.onError);
    respondTo(this.#context, recoveryProtocol, (invitation) => this.answer(invitation));
  }

  async recover(recovery: NewRecovery): Promise<void> {
    const { ledger } = this.#context;
    const guardians = (await this.#context.keys.need("dkd")).publicPackage;
    const joining = await this.joining();
    const { cooldown } = joining.inputs;
    const { id } = this.#context.agent.device;
    const plan = planRecovery(id, { ...recovery, ledger, shared: guardians, cooldown });
    await this.follow(this.#context.agent.start(recoveryProtocol, { ...plan, ...joining }));
  }

  /** What the device brings: to a session, by its id, or to one that it is about to open. */
  async joining(session?: string) {
    const { agent, shares, keys, policy } = this.#context;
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
    const { agent, onRoster, signal } = this.#context;
    if (session.participants["sponsor"] === agent.device.id)
      await this.#mark("admitted", session.id);
    const recovery = await result.catch(async (error: unknown) => {
      // A device that is switched off in the midst of it goes on later.
      if (!signal.aborted) await this.#goBack(session.id);
      throw error;
    });
    onRoster?.(recoveredRoster(agent.ledger, recovery));
  }

  /** When the device starts: does what `follow` would have, where the power went right after a recovery's end. */
  async resume(): Promise<void> {
    const { agent, onRoster, signal } = this.#context;
    const { ledger, device } = agent;
    for (const state of ledger.state.sessions()) {
      if (state.protocol !== recoveryProtocol.name) continue;
      const recovery = this.#pending(state.id);
      const ending = this.#endingOf(state);
      if (ending === undefined) continue;
      await device.erasable.erase(nameOf("compared", state.id));
      if (signal.aborted) return;
      if (recovery === undefined) await device.erasable.erase(nameOf("admitted", state.id));
      else if (ending === "completed") return onRoster?.(recoveredRoster(ledger, recovery));
      else await this.#goBack(state.id);
    }
  }

  /** What a session is to make of the account, as long as its new devices are in it without a vote. */
  #pending(session: string): AccountRecovery | undefined {
    const { ledger } = this.#context.agent;
    const [opened] = ledger.events({ session, step: openedStep }).map(readRecord);
    const params = opened?.kind === "opened" ? opened.session.params : undefined;
    if (!fits(recoveryParams, params) || !isRecovering(ledger, params)) return undefined;
    const voters = new Set(ledger.state.constitution.voters.map(({ id }) => id));
    return params.add.some(({ device }) => !voters.has(device)) ? params : undefined;
  }

  /** How it ended for a guardian or a new device. That it is completed, a device believes nobody but itself. */
  #endingOf({ id: session, status, participants }: SessionState) {
    const { ledger, device } = this.#context.agent;
    const roles = rolesPlayedBy(participants, device.id);
    if (roles.length === 0 || roles.includes("owner")) return undefined;
    const hasSaid = (step: string): boolean =>
      ledger.events({ session, step, authors: [device.id] }).length > 0;
    if (roles.map(completedStep).every(hasSaid)) return "completed";
    return status === "Aborted" || roles.map(abortedStep).some(hasSaid) ? "failed" : undefined;
  }

  /** Any member can open a session that fails: that takes back nothing that was done for another. */
  async #goBack(session: string): Promise<void> {
    const { agent, onRoster, signal } = this.#context;
    if (!(await this.#has("admitted", session)) || signal.aborted) return;
    const before = changedBack(agent.ledger.state.roster);
    const [admitted] = this.#pending(session)?.add ?? [];
    if (before === undefined || admitted === undefined) return;
    // Only the last change can be taken back.
    if (before.constitution.members.every(({ id }) => id !== admitted.device)) onRoster?.(before);
  }

  async answer(invitation: RecoveryInvitation): Promise<void> {
    const { agent, onError } = this.#context;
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
    const { state } = this.#context.agent.ledger;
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
    const { ledger, device } = this.#context.agent;
    return ledger.events({ session, step: openedStep, authors: [device.id] }).length > 0;
  }

  async #has(mark: Mark, session: string): Promise<boolean> {
    return (await this.#context.agent.device.erasable.load(nameOf(mark, session))) !== undefined;
  }

  async #mark(mark: Mark, session: string): Promise<void> {
    await this.#context.agent.device.erasable.save(nameOf(mark, session), Uint8Array.of(1));
  }

  /** Has the guardian's device take the new ones in, once its holder has compared the code. Then it is invited again. */
  async #begin(invitation: RecoveryInvitation): Promise<void> {
    const { agent, onRoster, signal } = this.#context;
    const { id: session, params } = invitation.session;
    const request = recoveryRequest(invitation.session, agent.ledger);
    const { ledger } = agent;
    const isLate = (): boolean => ledger.state.session(session)?.status === "Aborted";
    const isWanted = await askWhileWanted({ ledger, signal, isLate }, (asking) =>
      this.#confirm(session, request, asking),
    );
    if (signal.aborted) return;
    if (isWanted !== true) return agent.decline(invitation, "this guardian does not approve of it");
    await this.#mark("admitted", session);
    const cards = params.add.map(({ device: id, signingKey }) => ({ id, signingKey }));
    onRoster?.(recoveringRoster(agent.ledger, cards));
  }

  /** Asks whoever has the device, who can end the recovery until the cooldown is over. */
  async #ask(
    run: SessionRun<AccountRecovery>,
    { session, roles }: RecoveryInvitation,
  ): Promise<void> {
    const { agent, policy } = this.#context;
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
    const { policy } = this.#context;
    if (session !== undefined && (await this.#has("compared", session))) return true;
    const isWanted = (await policy.recovery?.isWanted(...asked)) ?? false;
    if (isWanted && session !== undefined) await this.#mark("compared", session);
    return isWanted;
  }
}
