/**
 * Runs distributed key generation (`genesisProtocol`) for `makeKey` and `replaceKey`. A call first
 * drafts a *plan*, a description of the change to which the other devices must consent. `execute`
 * then generates the key, and has the account vote it into the *constitution*, its list of members
 * and keys. A *keyset* is a key's name. The plan also names the *guardians* that are to get shares
 * afterwards, with which they can recover the account.
 */
import { ProtocolError } from "../../../../dsl/index.ts";
import { quotedInput } from "../../../../dsl/errors/quoted-input.ts";
import { KEY_NAME } from "../../../../dsl/model/keys.ts";
import { present } from "../../../../dsl/support/defined-fields.ts";
import { genesisProtocol } from "../../../../protocols/index.ts";
import { groupKeyOf } from "../../../../protocols/shared-key.ts";
import { packageHash } from "../../../../runtime/crypto/key-package.ts";
import type { GenesisDevice, PublicPackage } from "../../../../protocols/index.ts";
import type { PlannedKey } from "../../../../protocols/key-change/context.ts";
import { abortedStep, completedStep, openedStep } from "../../../../runtime/event/record.ts";
import { show } from "../../../../runtime/event/show.ts";
import type { SignedEvent } from "../../../../runtime/index.ts";
import { isOutdated } from "../../../../protocols/key-change/checks.ts";
import { askWhileWanted } from "../asking.ts";
import { respondTo } from "../context.ts";
import type { Consent } from "../key-change/consent.ts";
import type { Execution } from "../key-change/plan-steps.ts";
import type { Draft } from "../key-change/planning.ts";
import type { KeyContext } from "../key-change/context.ts";
import { keysToReshareWithout, nextSharing, plannedKey } from "../key-change/drafts.ts";
import { holdersOf } from "../key-change/targets.ts";
import type { Locks } from "../locks/locks.ts";
import type { NewKey, NewSharing, Sharing } from "../options.ts";
import { abortedBy } from "../session-log.ts";
import { idsOf, isReachable, isSameSharing, sharingOf, withoutFormer } from "../sharing.ts";
import { recentSessions } from "../../../../runtime/ledger/live.ts";
import { requireRemovable } from "../removable.ts";
import { postponedGuardians } from "../key-change/postponed.ts";
import { chosenGuardians } from "../secrets/escrow-sharing.ts";

const MAX_KEYS = 16;

export class KeyGeneration {
  readonly #context: KeyContext;
  readonly #locks: Locks;

  constructor(context: KeyContext, locks: Locks) {
    this.#context = context;
    this.#locks = locks;
  }

  /**
   * Takes part in each key generation that this device has proposed or consents to. If it has
   * already written the protocol's first step (`Commit`) before a restart, it does not ask again.
   */
  respond(consent: Consent): void {
    const context = this.#context;
    const { agent, ledger, signal, device } = context;
    respondTo(context, genesisProtocol, async (invitation) => {
      const { from: proposer, session } = invitation;

      const request = { ...session.params, members: session.participants.member, proposer };
      const isLate = (): boolean => abortedBy(ledger, session, "member").includes(proposer);
      const isApproved =
        proposer === device.id ||
        ledger.events({ session: session.id, step: "Commit", authors: [device.id] }).length > 0 ||
        (
          await askWhileWanted({ ledger, signal, isLate }, (asking) =>
            consent.toGenerate(request, asking),
          )
        )?.accepted;
      if (signal.aborted) return;
      if (isApproved === true) agent.join(invitation, { inputs: keygenInputs(context) });
      else agent.decline(invitation, "this device does not approve of the key");
    });
  }

  /**
   * Validates a `makeKey` call, and drafts the change for the other devices' consent. Unless
   * `entrust` is false, the new key also goes to the guardians of `dkd` (the key behind `derive`),
   * or else of the first other key that guardians hold, or else to those of the constitution.
   */
  draftNew(keyset: string, { entrust = true, ...sharing }: NewKey): Draft {
    const { keys, ledger } = this.#context;
    const existing = ledger.state.constitution.keys.map((key) => key.keyset);
    if (existing.includes(keyset))
      throw keys.stateError(
        `the account already has a ${keyset} key`,
        "Use that one, change its holders with reshare, or replace it with replaceKey",
      );
    if (existing.length >= MAX_KEYS)
      throw keys.stateError(
        `an account has at most ${MAX_KEYS} keys`,
        "Use derive for further keys",
      );
    if (!KEY_NAME.test(keyset)) {
      const todo = "Use up to 32 lower-case letters, digits and hyphens, starting with a letter";
      throw new ProtocolError({
        code: "InvalidInput",
        what: `${quotedInput(keyset)} is not a valid key name`,
        todo,
      });
    }
    this.#requireSelf(sharing);
    const named = ledger.state.constitution.guardians;
    const ofData = isReachable(named) ? named : undefined;
    const guardians = entrust ? (this.#guardiansOf(["dkd", ...existing]) ?? ofData) : undefined;
    return {
      operation: "make",
      keys: [{ keyset, ...sharingOf(sharing), ...present({ guardians }) }],
      remove: [],
    };
  }

  /**
   * Drafts the change for `replaceKey`. Throws if the members that it removes would leave another
   * key with too few holders.
   */
  async draftReplacement(keyset: string, wanted: NewSharing): Promise<Draft> {
    const { remove = [] } = wanted;
    requireRemovable(this.#context, remove);
    const key = plannedKey(this.#context, keyset, nextSharing(this.#context, keyset, wanted));
    this.#requireSelf(key);
    for (const other of await keysToReshareWithout(this.#context, remove, { except: keyset })) {
      const { members, threshold } = holdersOf(this.#context, other.keyset);
      if (members.filter((id) => !remove.includes(id)).length >= threshold) continue;
      throw this.#context.keys.stateError(
        `the ${other.keyset} key would be lost with ${remove.join(", ")}`,
        "Reshare or replace that key first",
      );
    }
    return {
      operation: "replace",
      keys: [{ ...key, ...present({ guardians: this.#guardiansOf([keyset]) }) }],
      remove,
    };
  }

  /**
   * Generates each planned key and has the account vote to adopt it. A replacement holds the
   * `resharing` lock meanwhile.
   */
  async execute(execution: Execution): Promise<void> {
    const { keeper, keys, ledger } = this.#context;
    const {
      plan: { params },
      isReady,
      signal,
    } = execution;
    const voters = idsOf(ledger.state.constitution.voters).filter((id) => isReady(id, "votes"));
    const lock =
      params.operation === "replace"
        ? await this.#locks.lock("resharing", { devices: voters, signal })
        : undefined;
    try {
      for (const key of params.keys) {
        if (isOutdated(params, key, keys.entryOf(key.keyset)))
          throw keys.concurrentKeygenError(key.keyset);
        const generated =
          (await this.#keyGeneratedBeforeRestart(key, execution)) ??
          (await this.#generate(key, execution));
        this.#context.packages.record(generated);
        await keeper.change(
          { keys: [groupKeyOf(generated, lock?.token ?? 0)], remove: params.remove },
          { signal, resumable: true },
        );
      }
    } finally {
      lock?.release();
    }
  }

  /**
   * Returns the key that this `makeKey` call began to generate before a restart, waiting for that
   * session to finish, or `undefined` if there is none. The session is recognised by having the
   * same expiry as the call's published plan.
   */
  async #keyGeneratedBeforeRestart(
    key: PlannedKey,
    { plan, signal }: Execution,
  ): Promise<PublicPackage | undefined> {
    const { ledger, reconciler, shares, device } = this.#context;
    if (plan.params.operation !== "make") return undefined;
    for (const { id: session, protocol, expires } of recentSessions(ledger)) {
      const ownEvent = (step: string): SignedEvent | undefined =>
        ledger.events({ session, step, authors: [device.id] })[0];
      if (
        protocol !== genesisProtocol.name ||
        expires !== plan.expires ||
        ownEvent(openedStep) === undefined
      )
        continue;
      const hasFailed = (): boolean =>
        ownEvent(abortedStep("member")) !== undefined ||
        ledger.state.session(session)?.status === "Aborted";
      const isComplete = (): boolean => ownEvent(completedStep("member")) !== undefined;
      await reconciler.until(() => hasFailed() || isComplete(), {
        deadline: plan.params.deadline,
        signal,
      });
      const generated = (await shares.latest(key.keyset))?.publicPackage;
      if (generated === undefined || !isComplete() || !isSameSharing(generated, key)) continue;
      // The stored share may be from another session, so check that this device confirmed its
      // package in this one.
      if (
        show(ownEvent("Confirm")?.payload) ===
        show({ packageHash: packageHash(generated), complaints: [] })
      )
        return generated;
    }
    return undefined;
  }

  /**
   * Runs a key generation session, and returns the new key's public package (its holders and
   * commitments).
   */
  async #generate(
    { keyset, members, threshold }: PlannedKey,
    { plan, signal }: Execution,
  ): Promise<PublicPackage> {
    const { agent, shares, keys } = this.#context;
    const [confirmed] = await agent.start(genesisProtocol, {
      params: { keyset, threshold },
      participants: { member: members },
      inputs: keygenInputs(this.#context),
      pace: plan.params.pace,
      ...present({ expires: plan.expires }),
      signal,
    }).result;
    const generated = confirmed && (await shares.of(confirmed.payload.packageHash));
    if (generated === undefined) throw keys.concurrentKeygenError(keyset);

    return generated.publicPackage;
  }

  /**
   * Returns the guardians and threshold of the first listed key that guardians hold, including the
   * guardians that are still owed a share because they were offline.
   */
  #guardiansOf(keysets: readonly string[]): Sharing | undefined {
    const { packages, ledger } = this.#context;
    const keyset = keysets.find((one) => packages.held(one) && chosenGuardians(this.#context, one));
    const chosen = keyset === undefined ? undefined : chosenGuardians(this.#context, keyset);
    if (keyset === undefined || chosen === undefined) return undefined;
    const { members, threshold } = withoutFormer(ledger, chosen);
    const postponed = postponedGuardians(this.#context, keyset);
    return { members: [...new Set([...members, ...postponed])], threshold };
  }

  #requireSelf({ members }: Sharing): void {
    const { id } = this.#context.device;
    if (members.includes(id)) return;
    throw new ProtocolError({
      code: "InvalidInput",
      what: `${id} is not among the members of the new key`,
      todo: "List it in members, or call this on one of the members",
    });
  }
}

function keygenInputs({ ledger, shares }: KeyContext): GenesisDevice {
  return { account: ledger.account, save: (share) => shares.save(share) };
}
