/**
 * Fault injection: builds the simulation of a scenario, and schedules the start and end of each
 * fault. A fault begins at an epoch or, if it is aimed, at a protocol step. An aimed fault can be
 * held: kept active until a number of deadlines have passed. Healing ends the faulty phase of a
 * run, after which the healthy devices must finish.
 */
import type { Script } from "../../../dsl/projection/script.ts";
import type { Notice } from "../../session/observe/notices.ts";
import { CheaterRun, cheaterText } from "../cheaters.ts";
import type { Cheater } from "../cheaters.ts";
import { ignoringFailures, mapPayloads } from "../edit.ts";
import { forgeriesOf } from "../lies.ts";
import { Chance } from "../world/chance.ts";
import { Hold, isAimedAt, isTriggered } from "./aims.ts";
import type { DeviceFault, FaultKind, Scenario } from "./scenario.ts";
import { Segments } from "./segments.ts";
import { Simulation } from "../world/simulation.ts";
import type { SimulationOptions } from "../world/simulation.ts";

/** Receives a description of a fault's start or end on a device, such as "loses power". */
export type FaultListener = (device: string, what: string) => void;

interface FaultImplementation {
  /** The trace messages for the start and the end of the fault. */
  readonly words: readonly [string, string];
  /** Starts the fault, and returns a function that ends it. */
  readonly begin: (world: Simulation, fault: DeviceFault, segments: Segments) => () => void;
}

const faultImplementations: Readonly<Record<FaultKind, FaultImplementation>> = {
  crash: {
    words: ["loses power", "restarts"],
    begin: (world, { devices }) => {
      for (const device of devices) world.crash(device);
      return () => devices.forEach((device) => world.restart(device));
    },
  },
  pause: {
    words: ["pauses", "resumes"],
    begin: (world, { devices }) => {
      for (const device of devices) world.device(device).pause();
      return () => devices.forEach((device) => world.device(device).resume());
    },
  },
  partition: {
    words: ["is partitioned", "is connected again"],
    begin: (world, fault) => {
      const ends = [cut(world, fault, "from"), cut(world, fault, "to")];
      return () => ends.forEach((end) => end());
    },
  },
  mute: {
    words: ["loses outgoing messages", "can send again"],
    begin: (world, fault) => cut(world, fault, "from"),
  },
  deaf: {
    words: ["loses incoming messages", "can receive again"],
    begin: (world, fault) => cut(world, fault, "to"),
  },
  clock: {
    words: ["has a wrong clock", "has the right time again"],
    begin: (world, { devices, by = 1 }) => {
      for (const device of devices) world.device(device).time.set(by);
      return () => devices.forEach((device) => world.device(device).time.set(0));
    },
  },
  disk: {
    words: ["loses power with its next write", "has power again"],
    begin: (world, { devices }) => {
      const disks = devices.flatMap((device) => world.device(device).disk ?? []);
      for (const disk of disks) disk.loseSoon();
      return () => {
        for (const disk of disks) disk.plan = undefined;
        for (const id of devices) {
          if (world.device(id).disk?.hasPower === false) world.crash(id);
          world.restart(id);
        }
      };
    },
  },
  full: {
    words: ["has a full disk", "has free disk space again"],
    begin: (world, { devices }) => {
      const disks = devices.flatMap((device) => world.device(device).disk ?? []);
      for (const disk of disks) disk.isFull = true;
      return () => {
        for (const disk of disks) disk.isFull = false;
      };
    },
  },
  // This fault needs no setup: `scriptOf` changes the device's payloads while it is active.
  corrupt: {
    words: ["starts corrupting payloads", "stops corrupting payloads"],
    begin: () => () => undefined,
  },
  // Withholds the events of the step that the fault aims at.
  delay: {
    words: ["misses the events", "can receive the events"],
    begin: ({ network }, { devices, aim }, segments) =>
      network.withhold(devices, (event) => aim !== undefined && isAimedAt(aim, event, segments)),
  },
};

/**
 * Drops all messages from, or to, the fault's devices. Messages among those devices still arrive.
 * Returns a function that restores the links.
 */
function cut(
  { devices, network }: Simulation,
  fault: DeviceFault,
  side: "from" | "to",
): () => void {
  const others = devices.map(({ id }) => id).filter((id) => !fault.devices.includes(id));
  return side === "from" ? network.cut(fault.devices, others) : network.cut(others, fault.devices);
}

/** Manages the active and pending faults of one simulation. */
export class Faults {
  /** Numbers a stream's iterations across its nested sessions, so that a fault can aim at one. */
  readonly segments: Segments;
  readonly #world: Simulation;
  readonly #scenario: Scenario;
  readonly #onFault: FaultListener;
  /** The active faults, each with the function that ends it. */
  readonly #active = new Map<DeviceFault, () => void>();
  /** The faults that begin at a protocol step, and have not begun yet. */
  readonly #untriggered = new Set<DeviceFault>();
  /**
   * The deadline counters of the faults that stay active until a number of deadlines have passed.
   */
  readonly #holds = new Set<Hold>();
  #isHealed = false;
  /**
   * True once an injected fault has been kept active past a deadline, after which long waits are
   * expected.
   */
  hasHeld = false;

  constructor(world: Simulation, scenario: Scenario, onFault: FaultListener) {
    this.#world = world;
    this.#scenario = scenario;
    this.#onFault = onFault;
    this.segments = new Segments(world);
  }

  /**
   * Schedules the scenario's faults. A fault with `aim` is left for `take` to start, and a fault
   * with `step` for `scriptOf`.
   */
  plan(): void {
    for (const fault of this.#scenario.faults) {
      const { kind, at, step, aim } = fault;
      if (aim !== undefined) this.#untriggered.add(fault);
      // Start at once, so that the device is Byzantine from its first step under any schedule.
      else if (kind === "corrupt" && at === 0 && step === undefined) this.#begin(fault);
      else if (step === undefined) this.#planAt(at, fault, () => this.#begin(fault));
    }
  }

  /**
   * Handles a role's progress notice: updates the faults that last for a number of deadlines, and
   * starts the faults aimed at a step that the notice triggers.
   */
  take(notice: Notice): void {
    for (const hold of this.#holds) hold.review();
    for (const fault of this.#untriggered) {
      if (!isTriggered(fault, notice, this.segments)) continue;
      this.#untriggered.delete(fault);
      if (fault.kind === "crash") this.#crashSoon(fault);
      else this.#begin(fault);
    }
  }

  /**
   * The next epoch in which a held fault, one that lasts for a number of deadlines, can end, or
   * `undefined` if none is held.
   */
  get due(): number | undefined {
    return this.#holds.size === 0 ? undefined : Math.min(...[...this.#holds].map(({ due }) => due));
  }

  /**
   * Schedules a crash, because a role cannot be stopped in the middle of a step. Until then, the
   * device is paused and sends nothing.
   */
  #crashSoon(fault: DeviceFault): void {
    if (!this.#canBegin(fault)) return;
    const world = this.#world;
    const ends = [faultImplementations.pause, faultImplementations.mute].map(({ begin }) =>
      begin(world, fault, this.segments),
    );
    world.scheduler.plan({ kind: "fault", actor: fault.devices[0] ?? "" }, () => {
      this.#begin(fault);
      for (const end of ends) end();
    });
  }

  #canBegin({ aim }: DeviceFault): boolean {
    return !this.#isHealed || aim?.deadlines !== undefined;
  }

  /**
   * Wraps a device's script to corrupt payloads and to start the faults tied to its steps. Other
   * devices' scripts are returned unchanged.
   */
  scriptOf(device: string, given: Script, cheaters: readonly Cheater[]): Script {
    const deviceFaults = this.#scenario.faults.filter(
      ({ kind, step, devices }) =>
        devices.includes(device) && (kind === "corrupt" || step !== undefined),
    );
    if (deviceFaults.length === 0) return given;
    const script = cheaters
      .filter(({ role }) => role === given.role)
      .filter(({ role, name }) =>
        deviceFaults.some(({ cheater }) => cheater?.role === role && cheater.name === name),
      )
      .reduce((changed, cheater) => {
        const tell = (what: string): void =>
          this.#onFault(device, `runs ${cheaterText(cheater.name)}, which ${what}`);
        return new CheaterRun(cheater, tell).applyTo(ignoringFailures(changed, new Map()));
      }, given);
    const chance = new Chance(this.#scenario.seed, "corrupt", device);
    return mapPayloads(script, ({ label: step, event }, honest) => {
      for (const fault of deviceFaults) {
        if (fault.step === step && !this.#active.has(fault)) this.#begin(fault);
      }
      const isCorrupted = deviceFaults.some((fault) => this.#shouldCorrupt(fault, step, chance));
      if (!isCorrupted) return honest;
      // Use only forgeries that fit the schema, or the sender's own validation would fail.
      const lies = forgeriesOf(event, honest, this.#scenario.devices).filter(
        ({ kind }) => kind === "other",
      );
      const lie = lies[chance.below(lies.length)];
      if (lie === undefined) return honest;
      this.#onFault(device, `corrupts ${step}`);
      return lie.forge(honest);
    });
  }

  /**
   * Decides whether to corrupt this write. Unless the fault names a step, half stay honest, so that
   * the device is not always caught at its first message.
   */
  #shouldCorrupt(fault: DeviceFault, step: string, chance: Chance): boolean {
    if (fault.kind !== "corrupt" || fault.cheater !== undefined || !this.#active.has(fault))
      return false;
    return fault.step === undefined ? chance.happens(0.5) : fault.step === step;
  }

  /**
   * Ends all faults that have an `until`. Afterwards, only faults with `aim.deadlines` can start.
   */
  heal(): void {
    this.#isHealed = true;
    for (const fault of this.#active.keys()) if (fault.until !== undefined) this.#end(fault);
  }

  #begin(fault: DeviceFault): void {
    if (!this.#canBegin(fault)) return;
    const { words, begin } = faultImplementations[fault.kind];
    this.#report(fault, words[0]);
    this.#active.set(fault, begin(this.#world, fault, this.segments));
    if (fault.until !== undefined) this.#planAt(fault.until, fault, () => this.#end(fault));
    const deadlines = fault.aim?.deadlines;
    if (deadlines === undefined) return;
    const hold: Hold = new Hold(this.#world, deadlines, () => {
      this.#holds.delete(hold);
      this.#end(fault);
      // Periodic sync is off after healing, so reconnect to make the replicas sync.
      if (this.#isHealed) this.#world.perfect();
    });
    this.#holds.add(hold);
    this.hasHeld ||= deadlines > 0;
  }

  #end(fault: DeviceFault): void {
    const end = this.#active.get(fault);
    if (end === undefined) return;
    this.#active.delete(fault);
    this.#report(fault, faultImplementations[fault.kind].words[1]);
    end();
  }

  /**
   * Schedules the start or end of a fault. The scenario's scheduling strategy orders it among the
   * epoch's other work.
   */
  #planAt(epoch: number, { devices: [actor = ""] }: DeviceFault, run: () => void): void {
    this.#world.scheduler.plan({ kind: "fault", actor }, run, { epoch, isIdle: true });
  }

  #report({ kind, devices, aim }: DeviceFault, what: string): void {
    const words = kind === "delay" ? `${what} of ${aim?.step}` : what;
    for (const device of devices) this.#onFault(device, words);
  }
}

type ObservingOptions = Omit<SimulationOptions, "network" | "disks" | "scriptOf">;

/**
 * Creates the simulation of a scenario. The returned `heal` repairs the network and ends all
 * temporary faults.
 */
export function faultyWorld(
  scenario: Scenario,
  onFault: FaultListener,
  options: ObservingOptions,
  cheaters: readonly Cheater[] = [],
): { readonly world: Simulation; readonly faults: Faults; readonly heal: () => void } {
  const { seed, devices, network, faults } = scenario;
  const world: Simulation = new Simulation(seed, {
    ...options,
    network,
    notice: (notice) => {
      injector.segments.take(notice);
      options.notice?.(notice);
      injector.take(notice);
    },
    disks: faults.some(({ kind }) => kind === "crash" || kind === "disk" || kind === "full"),
    scriptOf: (script, { id }) => injector.scriptOf(id, script, cheaters),
  });
  const injector = new Faults(world, scenario, onFault);
  world.addAccountWithDevices(devices);
  injector.plan();
  const heal = (): void => {
    injector.heal();
    world.perfect();
  };
  return { world, faults: injector, heal };
}
