/** Key generation, resharing and removal of members. */
import { accepted, rejected } from "../../../dsl/index.ts";
import type { Verdict } from "../../../dsl/index.ts";
import type { Awaitable } from "../../../dsl/action.ts";
import { present } from "../../../dsl/present.ts";
import {
  aboutKey,
  genesisProtocol,
  groupKeyOf,
  protectedResharingProtocol,
  resharingProtocol,
} from "../../../protocols/index.ts";
import type {
  AboutKey,
  Asking,
  KeyShare,
  PublicPackage,
  Resharing,
} from "../../../protocols/index.ts";
import { MOST_LEASE } from "../../../protocols/locking/context.ts";
import type { GroupKey, Proposal } from "../../../runtime/index.ts";
import { oneByOne } from "../../../runtime/event/one-by-one.ts";
import { abortedStep } from "../../../runtime/event/record.ts";
import { show } from "../../../runtime/event/show.ts";
import { askWhileWanted } from "../asking.ts";
import { declineIfImpersonated, respondTo } from "../context.ts";
import type { AccountContext } from "../context.ts";
import type { KeySharing, NewSharing, Sharing, SlowSharing } from "../options.ts";
import type { Locks } from "./lock.ts";

export class KeyChanges {
  readonly #context: AccountContext;
  readonly #locks: Locks;
  readonly #inTurn = oneByOne();

  constructor(context: AccountContext, locks: Locks) {
    this.#context = context;
    this.#locks = locks;
  }

  respond(): void {
    const { agent, keys, shares } = this.#context;
    respondTo(this.#context, genesisProtocol, async (invitation) => {
      const { from: proposer, session } = invitation;
      const { member: members } = session.participants;
      const replaces = keys.named(session.params.keyset) !== undefined;
      const verdict = await this.#approveKey(session.id, {
        ...session.params,
        members,
        proposer,
        replaces,
      });
      if (this.#context.signal.aborted) return;
      if (verdict?.accepted === true) agent.join(invitation, this.genesis);
      else agent.decline(invitation, "this device does not approve of the key");
    });
    respondTo(this.#context, protectedResharingProtocol, async (invitation) => {
      if (
        declineIfImpersonated(this.#context, invitation, invitation.session.participants.proposer)
      )
        return;
      const joining = await this.resharing(invitation.session.params.key);
      agent.join(invitation, joining);
    });
    respondTo(this.#context, resharingProtocol, async (invitation) => {
      if (
        declineIfImpersonated(this.#context, invitation, invitation.session.participants.proposer)
      )
        return;
      const joining = await this.resharing(invitation.session.params);
      const made = await agent.join(invitation, joining).result.catch(() => undefined);
      if (made !== undefined && this.#guardians.has(agent.device.id)) {
        await shares.eraseBefore(made.packageHash);
      }
    });
  }

  makeKey(keyset: string, sharing: Sharing): Promise<void> {
    return this.#inTurn(async () => {
      if (this.#context.keys.named(keyset) !== undefined) {
        const todo =
          "Use that one, share it anew with reshare, or have another take its place with replaceKey";
        throw this.#context.keys.refused(`the account has a ${keyset} key already`, todo);
      }
      const made = await this.#generate(keyset, sharing);
      await this.#context.keeper.change({ keys: [groupKeyOf(made, 0)] });
    });
  }

  replaceKey(keyset: string, sharing: NewSharing, present?: readonly string[]): Promise<void> {
    return this.#inTurn(async () => {
      const before = this.#context.keys.require(keyset);
      const { remove, ...next } = await this.#context.keys.shared(keyset, sharing);
      const { token, release } = await this.#locks.acquire(
        "resharing",
        this.#locks.votersOn(remove, present),
      );
      try {
        this.#context.keys.requireSame(before);
        const made = await this.#generate(keyset, next);
        // Where the lock has ended meanwhile, the account refuses its token.
        await this.#context.keeper.change({ keys: [groupKeyOf(made, token)], remove });
      } finally {
        release();
      }
    });
  }

  reshare(keyset: string, sharing: SlowSharing, present?: readonly string[]): Promise<void> {
    const { pace = 1 } = sharing;
    return this.#inTurn(async () => {
      const { publicPackage } = await this.#context.keys.need(keyset);
      const { members, threshold, remove } = await this.#context.keys.shared(keyset, sharing);
      const key = aboutKey(publicPackage);
      const voter = this.#locks.votersOn(remove, present);
      const isOn = (id: string): boolean => present?.includes(id) ?? !remove.includes(id);
      const run = this.#context.agent.start(protectedResharingProtocol, {
        participants: {
          proposer: this.#context.agent.device.id,
          member: members,
          dealer: publicPackage.members.filter(isOn),
          voter,
        },
        params: {
          key: { ...key, nextThreshold: threshold },
          lock: this.#locks.terms(Math.min(600 * pace, MOST_LEASE)),
        },
        pace,
        ...(await this.resharing(key, remove)),
      });
      await run.result;
    });
  }

  async removeDevice(id: string, present?: readonly string[]): Promise<void> {
    const { devices, voters, quorum } = this.#context.ledger.state.constitution;
    const isNeeded = voters.filter((one) => one.id !== id).length < quorum;
    const on = present ?? devices.map((one) => one.id).filter((one) => isNeeded || one !== id);
    const [first, ...others] = await this.#context.keys.sharedWith(id);
    // It belongs to the account until no other key is left: whoever is interrupted does it again.
    for (const { keyset, members, threshold } of others) {
      const rest = members.filter((one) => one !== id);
      await this.reshare(
        keyset,
        { members: rest, threshold: Math.min(threshold, rest.length) },
        on,
      );
    }
    if (first === undefined) await this.#context.keeper.change({ remove: [id] });
    else await this.reshare(first.keyset, { remove: [id] }, on);
  }

  entrust(keyset: string, guardians: Sharing, present?: readonly string[]): Promise<void> {
    return this.#inTurn(async () => {
      const { publicPackage } = await this.#context.keys.need(keyset);
      const dealer = publicPackage.members.filter((id) => present?.includes(id) ?? true);
      const key = aboutKey(publicPackage);
      await this.#context.agent.start(resharingProtocol, {
        participants: {
          proposer: this.#context.agent.device.id,
          dealer,
          member: guardians.members,
        },
        params: { ...key, nextThreshold: guardians.threshold },
        ...(await this.resharing(key)),
      }).result;
    });
  }

  async #generate(keyset: string, { members, threshold }: Sharing): Promise<PublicPackage> {
    const [confirmed] = await this.#context.agent.start(genesisProtocol, {
      params: { keyset, threshold },
      participants: { member: members },
      ...this.genesis,
    }).result;
    const made = confirmed && (await this.#context.shares.of(confirmed.payload.packageHash));
    if (made !== undefined) return made.publicPackage;
    throw this.#context.keys.outdone(keyset);
  }

  async approve(proposal: Proposal): Promise<boolean> {
    const { from, added, removed, keys } = proposal;
    const expected = await Promise.all(keys.map((key) => this.#context.keys.isExpected(key, from)));
    if (added.length + removed.length === 0 && expected.every(Boolean)) return true;
    const { ledger, policy } = this.#context;
    const isLate = (): boolean =>
      this.#context.ledger.state.constitution.height >= proposal.next.height;
    const wanted = { ledger, signal: this.#context.signal, isLate };
    return (await askWhileWanted(wanted, (asking) => policy.change(proposal, asking))) ?? false;
  }

  get genesis() {
    const { agent, shares } = this.#context;
    const save = (share: KeyShare): Promise<void> => shares.save(share);
    return { inputs: { account: agent.ledger.account, save } };
  }

  async resharing(about: Pick<AboutKey, "packageHash">, remove?: readonly string[]) {
    const { agent, keeper, keys, shares } = this.#context;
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

  get #guardians(): ReadonlySet<string> {
    const { members } = this.#context.agent.ledger.state.constitution;
    return new Set(members.filter(({ kind }) => kind === "guardian").map(({ id }) => id));
  }

  #approveKey(session: string, asked: KeySharing): Promise<Verdict | undefined> {
    const { agent, policy, signal } = this.#context;
    const { ledger } = agent;
    const givenUp = { session, step: abortedStep("member"), authors: [asked.proposer] };
    const isLate = (): boolean => ledger.events(givenUp).length > 0;
    return askWhileWanted({ ledger, signal, isLate }, (asking) => policy.reshare(asked, asking));
  }

  #approveResharing(asked: Resharing, asking: Asking): Awaitable<Verdict> {
    const guardians = this.#guardians;
    const isGuardian = guardians.has(this.#context.agent.device.id);
    return isGuardian && !asked.members.every((id) => guardians.has(id))
      ? rejected("NoRecovery", "guardians help new devices in a recovery alone")
      : this.#context.policy.reshare({ ...asked, replaces: false }, asking);
  }
}
