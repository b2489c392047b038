/** The calls that change keys. Each drafts a plan for the proposer. */
import { amended } from "../../../../runtime/account/amendment.ts";
import { devicesIn, isDeviceList } from "../calls.ts";
import { KeyGeneration } from "./keygen.ts";
import type { Rewrap } from "./rewrap.ts";
import type { KeyChangeOptions, NewKey, RemovalOptions, Sharing, SlowSharing } from "../options.ts";
import { requireMembers } from "../key-change/valid-sharing.ts";
import { generatesKey } from "../key-change/context.ts";
import { standBy } from "../key-change/stand-by.ts";
import type { KeyContext } from "../key-change/context.ts";
import { recordOwnPackages } from "../key-change/drafts.ts";
import { afterChoosing, beforeForcing } from "../key-change/intended-threshold.ts";
import type { PlanQueue } from "../key-change/plan-queue.ts";
import type { Draft, Execution } from "../key-change/proposer.ts";
import { ProtocolError } from "../../../../dsl/index.ts";
import { keysWithout } from "../key-change/drafts.ts";
import { idsOf } from "../sharing.ts";
import { nextSharing, plannedKey } from "../key-change/drafts.ts";
import type { NewSharing } from "../options.ts";
import { onlineMembers } from "../context.ts";
import { dueSharing } from "../key-change/targets.ts";
import { DeviceDealing, sourceShare } from "./device-dealing.ts";
import { GuardianPlans } from "./guardian-plans.ts";
import { GuardianDealing } from "./guardian-dealing.ts";
import type { KeyChanges } from "./key-changes.ts";

export class KeyRequests {
  readonly guardianPlans: GuardianPlans;
  readonly #context: KeyContext;
  readonly #queue: PlanQueue;
  readonly #rewrap: Rewrap;
  readonly #generation: KeyGeneration;
  readonly #guardianDealing: GuardianDealing;
  readonly #deviceDealing: DeviceDealing;

  constructor(context: KeyContext, changes: KeyChanges, queue: PlanQueue, rewrap: Rewrap) {
    this.#context = context;
    this.#queue = queue;
    this.#rewrap = rewrap;
    this.#generation = new KeyGeneration(context);
    this.#guardianDealing = new GuardianDealing(context, changes.resharings);
    this.#deviceDealing = new DeviceDealing(context, changes.resharings);
    this.guardianPlans = new GuardianPlans(context, changes.entrusting, queue);
  }

  async makeKey(keyset: string, key: NewKey): Promise<void> {
    requireMembers(key);
    return this.#propose(async () => this.#generation.draftNew(keyset, key), key);
  }

  replaceKey(keyset: string, sharing: SlowSharing, devices?: readonly string[]): Promise<void> {
    const draft = (): Promise<Draft> => this.#generation.draftReplacement(keyset, sharing);
    return this.#propose(draft, sharing, chosenIn(keyset, sharing), devices);
  }

  reshare(keyset: string, sharing: SlowSharing, devices?: readonly string[]): Promise<void> {
    const draft = (): Promise<Draft> => this.#draftResharing(keyset, sharing);
    return this.#propose(draft, sharing, chosenIn(keyset, sharing), devices);
  }

  removeDevice(id: string, given: readonly string[] | RemovalOptions = {}): Promise<void> {
    const options: RemovalOptions = isDeviceList(given) ? { devices: given } : given;
    const isChosen = (): boolean => options.threshold !== undefined;
    return this.#propose(() => this.#draftRemoval(id, options.threshold), options, isChosen);
  }

  async entrust(
    keysets: string | readonly string[],
    guardians: Sharing & KeyChangeOptions,
    devices?: readonly string[],
  ): Promise<void> {
    requireMembers(guardians);
    return this.#propose(
      () => this.guardianPlans.draft([keysets].flat(), guardians),
      guardians,
      undefined,
      devices,
    );
  }

  /** Reshares a key that a removal or a recovery has left behind, unless an earlier leader does. */
  async reshareDue(keyset: string, leaders: readonly string[]): Promise<void> {
    await standBy(this.#context, leaders, () => dueSharing(this.#context, keyset) === undefined);
    return this.#queue.inTurn(async () => {
      const [target, online] = [dueSharing(this.#context, keyset), onlineMembers(this.#context)];
      if (target === undefined) return;
      beforeForcing(this.#context, keyset, target.threshold);
      await this.#deviceDealing.run(keyset, target, { isReady: (id) => online.includes(id) });
    });
  }

  /**
   * @param isChosen whether the caller has set the key's threshold, so that a lower one is not a forced drop
   * @param listed the `devices` option as a positional argument, which takes precedence
   */
  async #propose(
    draft: () => Promise<Draft | undefined>,
    given: KeyChangeOptions,
    isChosen: (keyset: string) => boolean = () => false,
    listed?: readonly string[],
  ): Promise<void> {
    const { signal, pace = 1 } = given;
    const options = { signal, pace, devices: listed ?? devicesIn(given) };
    const { ledger, device } = this.#context;
    let changed: Draft["keys"] = [];
    await this.#queue.propose(async () => {
      await recordOwnPackages(this.#context);
      const drafted = await draft();
      if (drafted === undefined) return undefined;
      // Throws for a removal that the account could not adopt.
      amended(ledger.state.constitution, { remove: drafted.remove }, () => []);
      changed = ["make", "entrust"].includes(drafted.operation) ? [] : drafted.keys;
      for (const { keyset, threshold } of changed)
        if (!isChosen(keyset)) beforeForcing(this.#context, keyset, threshold);
      return {
        ...drafted,
        remove: drafted.remove.filter((id) => ledger.state.member(id) !== undefined),
      };
    }, options);
    if (ledger.state.member(device.id) === undefined) return;
    for (const { keyset } of changed) if (isChosen(keyset)) afterChoosing(this.#context, keyset);
    await this.guardianPlans.settle();
    await this.#rewrap.settle();
  }

  /** Carries a plan out, once the proposer has consent. */
  execute(execution: Execution): Promise<void> {
    const { params } = execution.plan;
    if (generatesKey(params)) return this.#generation.execute(execution);
    return (params.operation === "entrust" ? this.#guardianDealing : this.#deviceDealing).execute(
      execution,
    );
  }

  async #draftResharing(keyset: string, wanted: NewSharing): Promise<Draft> {
    const { remove = [], threshold: lowest } = wanted;
    await sourceShare(this.#context, keyset);
    const key = plannedKey(this.#context, keyset, nextSharing(this.#context, keyset, wanted));
    const others = await keysWithout(this.#context, remove, { except: keyset, lowest });
    return { operation: "reshare", keys: [...others, key], remove };
  }

  /** @param lowest the lowest threshold that the caller accepts */
  async #draftRemoval(id: string, lowest?: number): Promise<Draft | undefined> {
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
      keys: await keysWithout(this.#context, [id], { lowest }),
      remove: [id],
    };
  }
}

function chosenIn(keyset: string, { threshold }: SlowSharing): (other: string) => boolean {
  return (other) => other === keyset && threshold !== undefined;
}
