/** One account in a simulated world: its machines, and which of them are in use. */
import assert from "node:assert/strict";
import { Home } from "../../../../hosts/device/index.ts";
import type { HomeStatus, OpenHomeOptions } from "../../../../hosts/device/index.ts";
import { present } from "../../../../dsl/support/defined-fields.ts";
import { isRecoveryKit } from "../../../../runtime/index.ts";
import type { Constitution } from "../../../../runtime/index.ts";
import { Chance } from "../../../../runtime/simulator/world/chance.ts";
import type { Backup } from "../world/disk.ts";
import { DAY, HOUR, World } from "../world/world.ts";
import { App } from "./documents/app.ts";
import { Model } from "./model.ts";
import { handleOrders } from "./observer/marks.ts";
import { Observer } from "./observer/observer.ts";

/** What the open members' `status()` said just before an operation. */
export interface View {
  /** Of a device that is up to date. */
  readonly status: HomeStatus;
  readonly all: ReadonlyMap<string, HomeStatus>;
}

export type Plan = (life: Life, view: View) => (() => Promise<unknown>) | undefined;

export interface Operation {
  readonly weight: number;
  /** Chooses the arguments. Returns nothing if the account's state does not allow the operation. */
  readonly plan: Plan;
  /** The operation brings its own faults, so only closings are drawn for it. */
  readonly isUndisturbed?: true;
  /** The operation decides when the member that it is about closes, so it chooses one without a drawn closing. */
  readonly closesOwnSubject?: true;
}

export type FaultKind =
  | "refuses"
  | "answers late"
  | "is offline"
  | "is off"
  | "crashes"
  | "closes"
  | "cancels";

export interface Fault {
  readonly id: string;
  readonly kind: FaultKind;
  readonly ended: Promise<unknown>;
  isOver: boolean;
}

/** What a folder's user has to know about it. A backup keeps its own. */
interface Folder {
  passphrase?: string | undefined;
  /** The number of manual overrides that it has adopted. */
  overrides: number;
}

export interface Machine extends Folder {
  /** The latest one, which may be closed. */
  home?: Home;
  /** Whether it has been restored since it last had the latest constitution. */
  wasRestored?: boolean;
  /** Whether the relay has lost its database while this member lacked the latest constitution. */
  hasLostProof?: boolean;
  /** While it is closed: the epoch after which its user opens it again unasked. */
  awayUntil?: number | undefined;
  backup?: Folder & {
    readonly disk: Backup;
    readonly epoch: number;
    readonly secrets: readonly object[];
  };
}

export class Life {
  readonly world: World;
  readonly chance: Chance;
  readonly model = new Model();
  readonly observer: Observer;
  readonly log: string[] = [];
  /** The machines that the owner and the guardians still have. */
  readonly machines = new Map<string, Machine>();
  /** The latest application on each device, also on a lost one. Empty in a life without documents. */
  readonly apps = new Map<string, App>();
  readonly hasDocuments: boolean;
  /** If false, and otherwise sometimes, an application gets its `Repo` only when its user turns to the documents. */
  startsRepo = true;
  /** Called when the status of a device's documents has changed. */
  onDocuments = (_id: string): void => undefined;
  /** Called when the application has opened its `Home`. */
  onOpen = (_home: Home, _machine: Machine): void => undefined;
  /** The faults that have not ended, or whose end the members may not have noticed yet. */
  readonly faults = new Set<Fault>();
  /** Passed to the current call. */
  cancel = new AbortController();
  relayHost = "relay.invalid";
  /** The targets of all moves, since a cancelled one may take effect too. */
  readonly movedTo: string[] = [];
  /** The application's setting, which each device gets at its next start. */
  retention: number | undefined;
  readonly #lost = new Map<string, Machine>();
  readonly #isScripted: boolean;
  readonly #start: number;
  #constitution: Constitution | undefined;
  #names = 0;

  constructor(seed: number, { isScripted = false, hasDocuments = false }) {
    [this.#isScripted, this.hasDocuments] = [isScripted, hasDocuments];
    this.chance = new Chance(seed, "life");
    this.world = new World(seed, { cooldown: (this.varies(0.5) ? this.pick([1, 3, 7]) : 2) * DAY });
    this.observer = new Observer(this.world);
    this.#start = this.world.clock.now;
  }

  /** The latest constitution that any device has adopted. */
  get constitution(): Constitution {
    const adopted = this.open
      .map((id) => this.home(id))
      // A member that knows of its removal has seen the votes, perhaps before any voter that is still open.
      .filter(({ id, constitution: { voters, former } }) =>
        [...voters, ...former].some((one) => one.id === id),
      )
      .map(({ constitution }) => constitution);
    const [latest] = [...adopted, this.#constitution ?? []]
      .flat()
      .toSorted((a, b) => b.height - a.height);
    return latest ?? assert.fail("no device has a vote");
  }

  /** Keeps the latest constitution for when its devices are closed or lost. */
  remember(constitution = this.constitution): void {
    this.#constitution = constitution;
  }

  get devices(): readonly string[] {
    return this.constitution.voters.map(({ id }) => id);
  }

  get guardians(): readonly string[] {
    return this.constitution.members
      .filter((member) => member.kind === "guardian" && !isRecoveryKit(member))
      .map(({ id }) => id);
  }

  get kits(): readonly string[] {
    return this.constitution.members.filter(isRecoveryKit).map(({ id }) => id);
  }

  get members(): readonly string[] {
    return [...this.devices, ...this.guardians];
  }

  /** The machines that run the application. */
  get open(): readonly string[] {
    return [...this.machines.keys()].filter((id) => this.world.device(id).home !== undefined);
  }

  get lostMachines(): readonly Machine[] {
    return [...this.#lost.values()];
  }

  get away(): readonly string[] {
    return [...this.machines].flatMap(([id, { awayUntil }]) => (awayUntil === undefined ? [] : id));
  }

  /** The open members without a fault. */
  get healthy(): readonly string[] {
    const { members } = this;
    return this.open.filter((id) => members.includes(id) && !this.hasFault(id));
  }

  /** The devices on which the owner can make a call: open, and up to date. */
  get callers(): readonly string[] {
    return this.devices.filter((id) => this.open.includes(id) && this.isCurrent(id));
  }

  /** The lost devices, and any whose vote has passed after a fault had ended its join. Nobody has those either. */
  withUnjoined(gone: readonly string[]): readonly string[] {
    return [...new Set([...gone, ...this.devices.filter((id) => !this.machines.has(id))])];
  }

  hasFault(id: string): boolean {
    return [...this.faults].some((fault) => fault.id === id && fault.kind !== "cancels");
  }

  /** Whether the member, open or not, has the latest constitution. */
  isCurrent(id: string): boolean {
    return this.machines.get(id)?.home?.constitution.hash === this.constitution.hash;
  }

  /** Whether a drawn fault keeps the member from verifying a change. A restored one lacks the channel keys of the proofs. */
  lacksProof(id: string): boolean {
    const { overrides, wasRestored, hasLostProof } = this.machine(id);
    return overrides < this.model.overrides || wasRestored === true || hasLostProof === true;
  }

  machine(id: string): Machine {
    return this.machines.get(id) ?? assert.fail(`${id} is a member, but nobody has that device`);
  }

  home(id: string): Home {
    return this.machine(id).home ?? assert.fail(`${id} has never been open`);
  }

  hasRepo(id: string): boolean {
    return this.apps.get(id)?.isRunning === true;
  }

  app(id: string): App {
    const device = this.world.device(id);
    if (device.home !== undefined && !this.hasRepo(id)) {
      const app = new App(device.home, device);
      this.apps.set(id, app);
      app.network.subscribe(() => this.onDocuments(id));
    }
    return this.apps.get(id) ?? assert.fail(`${id} has never had documents`);
  }

  pick<Item>(items: readonly Item[]): Item {
    return items[this.chance.below(items.length)] ?? assert.fail("nothing to choose from");
  }

  /** Whether to depart from an operation's usual course. A scripted life never does. */
  varies(probability: number): boolean {
    return !this.#isScripted && this.chance.happens(probability);
  }

  shuffled<Item>(items: readonly Item[]): readonly Item[] {
    return items
      .map((item) => ({ item, rank: this.chance.draw() }))
      .toSorted((a, b) => a.rank - b.rank)
      .map(({ item }) => item);
  }

  /** A random first letter varies which device leads the follow-up work. */
  newName(kind: string): string {
    return `${this.pick(["a", "m", "z"])}-${kind}${(this.#names += 1)}`;
  }

  /** Names a machine and sets its clock. Guardians vote on no lease, so their clocks may differ more. */
  newMachine(kind: string): string {
    const id = this.newName(kind);
    if (!this.varies(0.5)) return id;
    const epochs = this.pick([-1, 1]) * this.pick([2, 30, kind === "guardian" ? HOUR : 40]);
    this.note(`${id}: clock ${epochs} epochs ahead`);
    this.world.skew(id, epochs);
    return id;
  }

  note(text: string): void {
    const epochs = this.world.clock.now - this.#start;
    this.log.push(`[${Math.floor(epochs / 86_400)}d ${epochs % 86_400}s] ${text}`);
  }

  /** Starts the application, which registers its handlers once. Pass the result to `world.run`. */
  async start(
    id: string,
    options: Pick<OpenHomeOptions, "restored" | "relay"> = {},
  ): Promise<void> {
    const machine = this.machines.get(id) ?? { overrides: this.model.overrides };
    const home = await this.#launch(id, machine, options);
    this.machines.set(id, Object.assign(machine, { home, awayUntil: undefined }));
  }

  /**
   * The application is closed or killed between two steps: after a drawn number of ledger events, or after so many epochs
   * at the latest. It does not drive the world.
   */
  async closeSoon(id: string, epochs: number): Promise<void> {
    const [device, home] = [this.world.device(id), this.home(id)];
    let left = this.chance.below(this.pick([4, 10, 25, 80]));
    await new Promise<void>((resolve) => {
      home.account.agent.ledger.subscribe(() => left-- === 0 && resolve());
      void this.world.sleep(epochs).then(resolve);
    });
    if (device.home !== home) return;
    const isKilled = epochs > 0 && this.varies(0.25);
    this.note(`  ${id} ${isKilled ? "is killed" : "closes"}`);
    this.remember();
    if (isKilled) return this.world.crash(id);
    device.home = undefined;
    await home.close();
    const { height, voters } = home.constitution;
    if (height > this.constitution.height && voters.some((voter) => voter.id === id))
      this.remember(home.constitution);
  }

  /** Sometimes the application is closed between two of its next steps, and started again. It does not drive the world. */
  async interrupt(id: string): Promise<void> {
    if (!this.varies(0.3)) return;
    await this.closeSoon(id, this.pick([1, 3, 10]));
    await this.start(id);
  }

  /** Starts the application on a lost machine, which stays lost to the owner. */
  async startLost(id: string): Promise<void> {
    await this.#launch(id, this.#lost.get(id) ?? assert.fail(`${id} was never lost`), {});
  }

  async #launch(id: string, machine: Machine, options: Partial<OpenHomeOptions>): Promise<Home> {
    const device = this.world.device(id);
    const { passphrase } = machine;
    const retention =
      this.retention === undefined ? undefined : (`${BigInt(this.retention)}s` as const);
    const given = { ...device.options(), ...present({ passphrase, retention }), ...options };
    const home = await Home.open(given);
    handleOrders(home);
    device.home = home;
    this.observer.watch(home);
    this.onOpen(home, machine);
    const isGuardian = home.account.agent.ledger.state.member(id)?.kind === "guardian";
    if (!this.hasDocuments || isGuardian) return home;
    if (this.startsRepo && !this.varies(0.3)) this.app(id);
    else this.note(`  ${id} has no Repo`);
    return home;
  }

  /** The machine is gone for good. */
  lose(id: string): void {
    const machine = this.machines.get(id);
    if (machine !== undefined) this.#lost.set(id, machine);
    this.machines.delete(id);
    this.world.crash(id);
    this.model.lockClaims.delete(id);
    if (this.model.lock?.holder === id) this.model.lock = undefined;
    for (const { readers } of this.model.secrets) readers.delete(id);
    for (const fault of this.faults)
      if (fault.id === id && fault.kind !== "cancels") this.faults.delete(fault);
  }
}
