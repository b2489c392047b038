/** Stories on the simulated devices that applications test with. */
import { vi } from "vitest";
import { fleet } from "../../../../runtime/simulator/testing.ts";
import type { FleetRun } from "../../../../runtime/simulator/testing.ts";
import * as realWork from "../../../../runtime/simulator/world/real-work.ts";
import { Process } from "../application.ts";
import type { Application } from "../application.ts";
import type { Deal } from "../compile.ts";
import { SERVER, devicesOf, isDirected, participantsOf } from "../story.ts";
import { CONFIRM_WITHIN } from "./stage.ts";
import type { Host, Rule, Stage } from "./stage.ts";

export function simulated(name: "fleet" | "fleet with a server"): Host {
  const rule = name === "fleet" ? "peers" : "server";
  return { name, rule, start: (protocol, app) => new FleetStage(app, rule).start(protocol) };
}

class FleetStage implements Stage {
  readonly #app: Application;
  readonly #rule: Rule;
  readonly #fleet: ReturnType<typeof fleet>;
  readonly #processes = new Map<string, Process>();
  /** The orphans and errors that are in the history. */
  readonly #told = new Set<object>();
  /** `actionTimeout` ends once no real wait is left. Otherwise each action that waits for the director costs real seconds. */
  readonly #patience = vi.spyOn(realWork, "patienceOf").mockReturnValue((isOver) => {
    let isCancelled = false;
    void Promise.allSettled(this.#app.fetches)
      .then(realWork.nextTurn)
      .then(() => isCancelled || isOver());
    return () => void (isCancelled = true);
  });
  #runs = new Map<string, FleetRun<unknown>>();
  #now = 0;

  constructor(app: Application, rule: Rule) {
    this.#app = app;
    this.#rule = rule;
    for (const device of [...devicesOf(app.story), ...(rule === "server" ? [SERVER] : [])])
      this.#processes.set(device, new Process(app, device));
    this.#fleet = fleet(...this.#processes.keys());
  }

  async start(protocol: Deal): Promise<this> {
    const { story } = this.#app;
    const { runs } = await this.#fleet.start(protocol, {
      participants: participantsOf(story),
      actions: this.#app.actions(story.contract.roles, (self) => this.#process(self)),
      save: (result, device) => this.#process(device).save(result),
      ...(this.#rule === "server"
        ? { server: SERVER, ...(story.hasDefaults !== true && { onFailure: "abort" as const }) }
        : { confirmWithin: CONFIRM_WITHIN }),
    });
    this.#runs = new Map(Object.entries(runs));
    // A run outlasts the processes of its device.
    for (const [device, run] of this.#runs) void new Process(this.#app, device).follow(run);
    // One long skip shows that the fleet itself waits for actions that take real time.
    if (!story.contract.steps.some((step) => isDirected(story, step))) await this.#skip(3600);
    return this;
  }

  now(): number {
    return this.#now;
  }

  async pass(seconds: number, until: () => boolean): Promise<void> {
    await this.#skip(0);
    for (let left = seconds; left > 0 && !until(); left -= 1) await this.#skip(1);
  }

  canStop(device: string): boolean {
    return this.#processes.has(device);
  }

  stop(device: string): Promise<void> {
    this.#process(device).kill();
    return this.#fleet.stop(device);
  }

  resume(device: string): Promise<void> {
    this.#processes.set(device, new Process(this.#app, device));
    this.#process(device).record({ kind: "joined" });
    return this.#fleet.restart(device);
  }

  cancel(device: string): void {
    this.#runs.get(device)?.cancel();
  }

  async close(): Promise<void> {
    for (const device of this.#processes.keys()) await this.stop(device);
    this.#patience.mockRestore();
  }

  async #skip(seconds: number): Promise<void> {
    this.#now += seconds;
    await this.#fleet.skip(seconds);
    // Outside a call of the fleet, its time would move by itself.
    while (this.#app.fetches.size > 0) await this.#fleet.skip(0);
    // The operator cancels a session that a failed step has stalled.
    if (this.#runs.get(SERVER)?.stalled !== undefined) {
      this.cancel(SERVER);
      await this.#fleet.skip(0);
    }
    for (const [device, { orphans, errors }] of this.#runs) {
      const { onOrphan, onError } = this.#process(device);
      for (const orphan of orphans) if (!this.#told.has(orphan)) onOrphan(orphan);
      for (const error of errors) if (!this.#told.has(error)) onError(error);
      for (const report of [...orphans, ...errors]) this.#told.add(report);
    }
  }

  #process(device: string): Process {
    const process = this.#processes.get(device);
    if (process === undefined) throw new Error(`${device} is not in the fleet`);
    return process;
  }
}
