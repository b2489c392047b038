/** Devices of one simulated account that want the same thing at once, each in a session of its own. */
import { countScripts } from "../../protocols/counters/index.ts";
import { giveLockProtocol, takeLockScripts } from "../../protocols/locking/index.ts";
import type { CountParams, CountedValues, HeldLock, LockParams } from "../../protocols/index.ts";
import { quorumOf } from "../../runtime/account/constitution.ts";
import type { AccountView, ScriptsByRole } from "../../runtime/index.ts";
import { Simulation, trialOf } from "../../runtime/simulator/index.ts";
import type { SimulationOptions, Trial } from "../../runtime/simulator/index.ts";
import { deviceNames } from "../../runtime/simulator/world/device.ts";
import type { SimulatedRole } from "../../runtime/simulator/world/role.ts";

type Roles = readonly SimulatedRole[];

export const operation = "resharing";
export const relationship = "ab";

export class RivalDevices {
  readonly world: Simulation;
  readonly devices: readonly string[];

  constructor(seed: number, size: number, options: SimulationOptions = {}) {
    this.world = new Simulation(seed, options);
    this.devices = deviceNames(size);
    this.world.addAccountWithDevices(this.devices);
  }

  /** The account, as a device knows it. */
  state(device = "alice"): AccountView {
    return this.world.device(device).ledger.state;
  }

  /** Begins a session in which `holder` wants the lock. */
  take(
    holder: string,
    changes: Partial<LockParams> = {},
    scripts: ScriptsByRole = takeLockScripts,
  ) {
    const params = { operation, lease: 20, quorum: this.#quorum, tries: 8, ...changes };
    return this.#start({ scripts, begin: () => ({ ...this.#as("holder", holder), params }) });
  }

  give(holder: string, token: number): Promise<Roles> {
    const params = { operation, token };
    const begin = () => ({ ...this.#as("holder", holder), params });
    return this.#start({ scripts: giveLockProtocol.scripts, begin });
  }

  /** Begins a session in which a device counts on. */
  count(
    counter: string,
    changes: Partial<CountParams> = {},
    scripts: ScriptsByRole = countScripts,
  ): Promise<Roles> {
    const params = { relationship, quorum: this.#quorum, tries: 8, ...changes };
    const begin = () => ({ ...this.#as("counter", counter), params });
    return this.#start({ scripts, begin });
  }

  get #quorum(): number {
    return quorumOf(this.devices.length);
  }

  #as(role: string, device: string) {
    const participants = { [role]: device, voter: this.devices };
    const inputs: NonNullable<Awaited<ReturnType<NonNullable<Trial["begin"]>>>["inputs"]> = (
      _device,
      _time,
      keeper,
    ) => ({ keeper });
    return { participants, inputs };
  }

  #start(trial: Trial): Promise<Roles> {
    return this.world.start(trialOf(trial));
  }
}

/** How the one who wanted something ended. */
export function endOf(roles: Roles) {
  return roles.find(({ place }) => place.role !== "voter")?.end;
}

export function lockOf(roles: Roles): HeldLock | undefined {
  return endOf(roles)?.result as HeldLock | undefined;
}

export function valuesOf(roles: Roles): CountedValues | undefined {
  return endOf(roles)?.result as CountedValues | undefined;
}
