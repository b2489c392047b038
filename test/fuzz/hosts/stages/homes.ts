/** Stories on whole `Home`s: the devices of one account, or contacts with an account each. */
import { contact } from "../../../../hosts/device/index.ts";
import { World } from "../../../hosts/device/world/world.ts";
import { edited } from "../../../runtime/scripts.ts";
import { Process } from "../application.ts";
import type { Application, Run } from "../application.ts";
import type { Deal } from "../compile.ts";
import { DEVICES, devicesOf, participantsOf, rolesOf } from "../story.ts";
import type { Defect } from "../story.ts";
import { CONFIRM_WITHIN } from "./stage.ts";
import type { Host, Stage } from "./stage.ts";

interface Accounts {
  readonly world: World;
  /** How the others name a device. */
  readonly names: ReadonlyMap<string, string>;
  /** Stops all devices, and takes disks and relay back to before the first story. */
  readonly reset: () => void;
}

export function homes(name: "account" | "contacts"): Host {
  let accounts: Promise<Accounts> | undefined;
  const start: Host["start"] = async (protocol, app) => {
    accounts ??= createAccounts(name === "contacts");
    return new HomeStage(await accounts, protocol, app).start();
  };
  return { name, rule: "peers", start };
}

async function createAccounts(areContacts: boolean): Promise<Accounts> {
  const world = new World();
  const names = new Map<string, string>();
  if (areContacts)
    for (const device of DEVICES) {
      const home = await world.account([device]);
      names.set(device, contact(await world.run(home.card())));
    }
  else await world.account(DEVICES);
  await world.settle();
  await world.close(...DEVICES);
  const disks = new Map(DEVICES.map((device) => [device, world.backup(device)]));
  const restoreRelay = world.relay.backup();
  const reset = (): void => {
    for (const [device, disk] of disks) world.restore(device, disk, { isImage: true });
    restoreRelay();
  };
  return { world, names, reset };
}

class HomeStage implements Stage {
  readonly #accounts: Accounts;
  readonly #world: World;
  readonly #protocol: Deal;
  readonly #app: Application;
  readonly #processes = new Map<string, Process>();
  readonly #runs = new Map<string, Run>();
  #start = 0;

  constructor(accounts: Accounts, protocol: Deal, app: Application) {
    this.#accounts = accounts;
    this.#world = accounts.world;
    this.#protocol = protocol;
    this.#app = app;
  }

  async start(): Promise<this> {
    const { story } = this.#app;
    const [starter = "", ...others] = devicesOf(story);
    for (const device of others) await this.#open(device);
    const { onRun, ...options } = await this.#open(starter);
    const participants = participantsOf(story, (device) =>
      device === starter ? device : (this.#accounts.names.get(device) ?? device),
    );
    this.#start = this.#world.clock.now;
    onRun(this.#world.home(starter).start(this.#protocol, { ...options, participants }));
    return this;
  }

  now(): number {
    return this.#world.clock.now - this.#start;
  }

  pass(seconds: number, until: () => boolean): Promise<unknown> {
    return this.#world.within(until, seconds);
  }

  canStop(device: string): boolean {
    return this.#processes.has(device);
  }

  async stop(device: string): Promise<void> {
    this.#processes.get(device)?.kill();
    this.#world.crash(device);
  }

  async resume(device: string): Promise<void> {
    await this.#open(device);
  }

  async misdeploy(device: string, defect: Defect): Promise<void> {
    await this.#open(device, defect);
  }

  cancel(device: string): void {
    this.#runs.get(device)?.cancel();
  }

  async close(): Promise<void> {
    for (const process of this.#processes.values()) process.kill();
    this.#accounts.reset();
  }

  async #open(device: string, defect?: Defect) {
    const app = this.#app;
    const process = new Process(app, device);
    const { save, onOrphan, onError } = process;
    this.#processes.set(device, process);
    const onRun = (run: Run): void => {
      this.#runs.set(device, run);
      void process.follow(run);
    };
    const options = {
      actions: app.actions(rolesOf(app.story, device), () => process),
      save,
      confirmWithin: CONFIRM_WITHIN,
      onRun,
    } as const;
    const home = await this.#world.open(device, { onOrphan, onError });
    home.handle(
      defect === "lacks the version" ? edited(this.#protocol) : this.#protocol,
      () => ({
        ...options,
        actions: process.actions(rolesOf(app.story, device), defect),
      }),
      { with: ["contact"] },
    );
    return options;
  }
}
