/** One account in a simulated world, as its owner handles it. */
import assert from "node:assert/strict";
import { Home } from "../../../agent/index.ts";
import type { HomeStatus } from "../../../agent/index.ts";
import { ProtocolError } from "../../../dsl/index.ts";
import { pingPong } from "../../../examples/01-ping-pong/generated/ping-pong.protocol.ts";
import { Chance } from "../../../runtime/simulator/world/chance.ts";
import type { Backup } from "../world/disk.ts";
import { DAY, World } from "../world/world.ts";
import { Model } from "./model.ts";

export interface Operation {
  readonly weight: number;
  /** The operation loses devices or data, so it starts from a checked account and is followed by a check. */
  readonly isDisaster?: true;
  /** Chooses the arguments. Returns nothing if the account's state does not allow the operation. */
  readonly plan: (life: Life, status: HomeStatus) => (() => Promise<unknown>) | undefined;
}

export class Life {
  readonly world: World;
  readonly chance: Chance;
  readonly model = new Model();
  readonly log: string[] = [];
  /** The machines that the owner and the guardians still have, each with its latest `Home`. */
  readonly homes = new Map<string, Home>();
  readonly backups = new Map<string, Backup>();
  /** Ends each fault that was injected since the last check. While there is none, every call must succeed. */
  readonly repairs: (() => unknown)[] = [];
  /** Passed to the current call. */
  cancel = new AbortController();
  #names = 0;

  constructor(seed: number) {
    this.world = new World(seed);
    this.chance = new Chance(seed, "life");
  }

  /** The device that knows the most. */
  get reference(): Home {
    const [first] = [...this.homes.values()]
      .filter(({ id, constitution }) => constitution.voters.some((voter) => voter.id === id))
      .toSorted((a, b) => b.constitution.height - a.constitution.height);
    return first ?? assert.fail("no device has a vote");
  }

  get devices(): readonly string[] {
    return this.reference.constitution.voters.map(({ id }) => id);
  }

  get guardians(): readonly string[] {
    return this.reference.constitution.members
      .filter(({ kind }) => kind === "guardian")
      .map(({ id }) => id);
  }

  home(id: string): Home {
    return this.homes.get(id) ?? assert.fail(`${id} is a member, but nobody has that device`);
  }

  pick<Item>(items: readonly Item[]): Item {
    return items[this.chance.below(items.length)] ?? assert.fail("nothing to choose from");
  }

  /** A random first letter varies which device leads the follow-up work. */
  newName(kind: string): string {
    return `${this.pick(["a", "m", "z"])}-${kind}${(this.#names += 1)}`;
  }

  /** Starts the application, which registers its handler once. */
  async open(id: string, options: { readonly retention?: number } = {}): Promise<void> {
    const device = this.world.device(id);
    device.home = await Home.open({ ...device.options(), ...options });
    device.home.handle(pingPong, () => ({ onRun: () => undefined }));
    this.homes.set(id, device.home);
  }

  lose(id: string): void {
    this.homes.delete(id);
    this.world.crash(id);
    if (this.model.lock?.holder === id) this.model.lock = undefined;
  }

  /** Runs a call to its end. It may fail only under a fault, and never with blame or an untyped error. */
  async call<Result>(
    id: string,
    what: string,
    call: (home: Home, options: { signal: AbortSignal }) => Promise<Result>,
  ): Promise<{ readonly value: Result } | undefined> {
    const home = this.home(id);
    this.log.push(`${id}: ${what}`);
    const [outcome] = await this.world.run(
      Promise.allSettled([call(home, { signal: this.cancel.signal })]),
      60 * DAY,
    );
    if (outcome.status === "fulfilled") return outcome;
    const error: unknown = outcome.reason;
    this.log.push(`  rejected: ${String(error)}`);
    // A crashed process reports nothing to anyone.
    if (this.world.device(id).home !== home) return undefined;
    if (this.repairs.length === 0 || !(error instanceof ProtocolError) || error.blamed.length > 0)
      throw error;
    return undefined;
  }

  /** Ends all faults. */
  async repair(): Promise<void> {
    this.cancel = new AbortController();
    for (const repair of this.repairs.splice(0)) await this.world.run(Promise.resolve(repair()));
    await this.world.settle();
  }
}
