/**
 * Implements `makeKey`, `replaceKey`, `reshare`, `removeDevice` and `entrust`. Each drafts a
 * *plan*, a description of the change, which `Proposer` publishes for the other devices' consent
 * and then executes.
 */
import { ProtocolError } from "../../../../dsl/index.ts";
import { quotedInput } from "../../../../dsl/errors/quoted-input.ts";
import { amendConstitution } from "../../../../runtime/account/amendment.ts";
import { devicesIn, isDeviceList } from "../calls.ts";
import { generatesKey } from "../key-change/context.ts";
import {
  keysToReshareWithout,
  nextSharing,
  plannedKey,
  recordOwnPackages,
} from "../key-change/drafts.ts";
import type { Locks } from "../locks/locks.ts";
import { recordChosenThreshold, recordForcedThreshold } from "../lowered-threshold.ts";
import type {
  KeyChangeOptions,
  NewKey,
  NewSharing,
  RemovalOptions,
  Sharing,
  SlowSharing,
} from "../options.ts";
import { requireStanding, whileMember } from "../refusal.ts";
import { requireRemovable } from "../removable.ts";
import { idsOf, requireMembers, requireNames } from "../sharing.ts";
import { DeviceDealing, sourceShare } from "./device-dealing.ts";
import { Entrusting } from "./entrust.ts";
import { GuardianDealing } from "./guardian-dealing.ts";
import { Removals } from "./remove.ts";
import { Resharings } from "./reshare.ts";
import type { Rewrap } from "./rewrap.ts";
import { Consent } from "../key-change/consent.ts";
import type { KeyContext } from "../key-change/context.ts";
import type { Execution } from "../key-change/plan-steps.ts";
import type { Draft } from "../key-change/planning.ts";
import { Proposer } from "../key-change/proposer.ts";
import { KeyGeneration } from "./keygen.ts";
import { nameGuardians } from "./name-guardians.ts";

export class KeyChanges {
  readonly consent: Consent;
  readonly resharings: Resharings;
  readonly removals: Removals;
  readonly entrusting: Entrusting;
  readonly #context: KeyContext;
  readonly #rewrap: Rewrap;
  readonly #generation: KeyGeneration;
  readonly #guardianDealing: GuardianDealing;
  readonly #deviceDealing: DeviceDealing;
  readonly #proposer: Proposer;

  constructor(context: KeyContext, rewrap: Rewrap, locks: Locks) {
    this.#context = context;
    this.#rewrap = rewrap;
    this.consent = new Consent(context);
    this.resharings = new Resharings(context, this.consent);
    this.#guardianDealing = new GuardianDealing(context, this.resharings);
    this.#deviceDealing = new DeviceDealing(context, this.resharings);
    this.#generation = new KeyGeneration(context, locks);
    this.#generation.respond(this.consent);
    this.#proposer = new Proposer(context, (execution) => this.#execute(execution));
    this.#proposer.start();
    this.removals = new Removals(context, this.#proposer, this.#deviceDealing);
    this.entrusting = new Entrusting(context, this.#proposer);
  }

  /** Waits until the keys that a former member held have been reshared, and the data key has followed. */
  async reshared(signal: AbortSignal | undefined): Promise<void> {
    await whileMember(this.#context, "resharing", signal, (stop) => this.removals.reshared(stop));
    await this.#rewrap.settle();
  }

  async makeKey(keyset: string, key: NewKey): Promise<void> {
    requireMembers(key);
    return this.#propose(async () => this.#generation.draftNew(keyset, key), key);
  }

  replaceKey(keyset: string, sharing: SlowSharing, devices?: readonly string[]): Promise<void> {
    const draft = (): Promise<Draft> => this.#generation.draftReplacement(keyset, sharing);
    return this.#propose(draft, sharing, thresholdChosenTest(keyset, sharing), devices);
  }

  reshare(keyset: string, sharing: SlowSharing, devices?: readonly string[]): Promise<void> {
    const draft = (): Promise<Draft> => this.#draftResharing(keyset, sharing);
    return this.#propose(draft, sharing, thresholdChosenTest(keyset, sharing), devices);
  }

  async removeDevice(id: string, given: readonly string[] | RemovalOptions = {}): Promise<void> {
    const { former } = this.#context.ledger.state.constitution;
    // A repeated call succeeds even on the device that it has removed.
    if (idsOf(former).includes(id) && this.#context.standing().membership !== "voter") return;
    const options: RemovalOptions = isDeviceList(given) ? { devices: given } : given;
    if (!Number.isInteger(options.threshold ?? 1))
      throw new ProtocolError({
        code: "InvalidInput",
        what: `threshold cannot be ${quotedInput(options.threshold)}`,
        todo: "Pass the lowest threshold that you accept, as a whole number",
      });
    const isThresholdChosen = (): boolean => options.threshold !== undefined;
    const draft = (): Promise<Draft | undefined> => {
      requireRemovable(this.#context, [id]);
      return this.#draftRemoval(id, options.threshold);
    };
    return this.#propose(draft, options, isThresholdChosen);
  }

  /** @param check runs once this device's earlier changes have ended, since one may remove another kit */
  removeKit(id: string, check: () => void, options: KeyChangeOptions): Promise<void> {
    return this.#propose(() => {
      check();
      return this.#draftRemoval(id);
    }, options);
  }

  async entrust(
    keysets: string | readonly string[],
    guardians: Sharing & KeyChangeOptions,
    devices?: readonly string[],
  ): Promise<void> {
    requireMembers(guardians);
    if (Array.isArray(keysets)) requireNames("keysets", keysets);
    if (Array.isArray(keysets) && keysets.length === 0) return this.#entrustData(guardians);
    const draft = async (): Promise<Draft> => {
      const drafted = await this.entrusting.draft([keysets].flat(), guardians);
      // Fewer guardians must not keep the account's authority. This comes first, since a dealing outlives its call.
      const named = this.#context.ledger.state.constitution.guardians;
      if (guardians.threshold > (named?.threshold ?? Infinity))
        await nameGuardians(this.#context, guardians);
      return drafted;
    };
    await this.#propose(draft, guardians, undefined, devices);
  }

  async #entrustData(guardians: Sharing & KeyChangeOptions): Promise<void> {
    const context = this.#context;
    requireStanding(context, "a change of keys or members");
    await this.#proposer.enqueue(() => nameGuardians(context, guardians), guardians.signal);
    await this.#rewrap.settle();
  }

  /**
   * Drafts and runs a key change, then waits briefly for the follow-up on guardians' shares and
   * data keys. If the change lowers a threshold that the caller did not set, the old one is
   * recorded, for `status()` to report as `loweredFrom`.
   * @param isThresholdChosen returns true if the caller has set this key's threshold
   * @param listed the `devices` option as a positional argument, which takes precedence
   */
  async #propose(
    draft: () => Promise<Draft | undefined>,
    given: KeyChangeOptions,
    isThresholdChosen: (keyset: string) => boolean = () => false,
    listed?: readonly string[],
  ): Promise<void> {
    const { signal, pace = 1 } = given;
    const options = { signal, pace, devices: listed ?? devicesIn(given) };
    const { ledger, device } = this.#context;
    let changedKeys: Draft["keys"] = [];
    const requireVoter = (): void => requireStanding(this.#context, "a change of keys or members");
    requireVoter();
    await this.#proposer.propose(async () => {
      // The call may have waited in the queue.
      requireVoter();
      await recordOwnPackages(this.#context);
      let drafted = await draft();
      // A device that removes itself first runs its hook. The account can change meanwhile, so the
      // plan is drafted again.
      if (drafted?.remove.includes(device.id) === true) {
        await this.#context.home.beforeLeaving({ isOwnCall: true, signal });
        drafted = await draft();
      }
      if (drafted === undefined) return undefined;
      // Called only for validation: it throws for a removal that the account could not adopt.
      amendConstitution(ledger.state.constitution, { remove: drafted.remove }, () => []);
      changedKeys = ["make", "entrust"].includes(drafted.operation) ? [] : drafted.keys;
      for (const { keyset, threshold } of changedKeys)
        if (!isThresholdChosen(keyset)) recordForcedThreshold(this.#context, keyset, threshold);
      return {
        ...drafted,
        remove: drafted.remove.filter((id) => ledger.state.member(id) !== undefined),
      };
    }, options);
    if (this.#context.standing().membership === "removed") return;
    for (const { keyset } of changedKeys)
      if (isThresholdChosen(keyset)) recordChosenThreshold(this.#context, keyset);
    await this.entrusting.settle();
    await this.#rewrap.settle();
  }

  /** Executes a plan that has enough consent, with the class for its operation. */
  #execute(execution: Execution): Promise<void> {
    const { params } = execution.plan;
    if (generatesKey(params)) return this.#generation.execute(execution);
    return (
      params.operation === "entrust" ? this.#guardianDealing : this.#deviceDealing
    ).executePlan(execution);
  }

  async #draftResharing(keyset: string, wanted: NewSharing): Promise<Draft> {
    const { remove = [], threshold: lowestThreshold } = wanted;
    requireNames("remove", remove);
    requireRemovable(this.#context, remove);
    await sourceShare(this.#context, keyset);
    const key = plannedKey(this.#context, keyset, nextSharing(this.#context, keyset, wanted));
    const others = await keysToReshareWithout(this.#context, remove, {
      except: keyset,
      lowest: lowestThreshold,
    });
    return { operation: "reshare", keys: [...others, key], remove };
  }

  /**
   * Drafts the removal of a member, with the resharing of the keys that it holds. Returns
   * `undefined` if it is already removed.
   * @param lowestThreshold the lowest threshold that the caller accepts
   */
  async #draftRemoval(id: string, lowestThreshold?: number): Promise<Draft | undefined> {
    const { former, voters } = this.#context.ledger.state.constitution;
    if (idsOf(former).includes(id)) return undefined;
    if (voters.every((voter) => voter.id === id))
      throw new ProtocolError({
        code: "InvalidInput",
        what: `${id} is the account's only device`,
        todo: "Add another device first",
      });
    return {
      operation: "remove",
      keys: await keysToReshareWithout(this.#context, [id], { lowest: lowestThreshold }),
      remove: [id],
    };
  }
}

/**
 * Returns a test for whether the caller has set a key's threshold. Only the threshold of `keyset`
 * can have been set.
 */
function thresholdChosenTest(
  keyset: string,
  { threshold }: SlowSharing,
): (other: string) => boolean {
  return (other) => other === keyset && threshold !== undefined;
}
