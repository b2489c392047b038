/** Stories on a `fleet` with a `server`. The members of a family are devices of their own. */
import { getOrMake } from "../../../../runtime/get-or-make.ts";
import { virtualClock } from "../../../../runtime/index.ts";
import type { Orphan } from "../../../../runtime/index.ts";
import { fleet } from "../../../../runtime/simulator/testing.ts";
import type { FleetRun } from "../../../../runtime/simulator/testing.ts";
import type { Deal } from "../../hosts/compile.ts";
import { SERVER } from "../../hosts/story.ts";
import type { Application, Life, OpenPrompt } from "../application.ts";
import { castOf, inputsOf, paramsOf } from "../story.ts";
import { Screens } from "./stage.ts";
import type { Stage } from "./stage.ts";

/** A fleet does not tell when its next timer ends, so its time passes in steps of this many seconds. */
const STRIDE = 10;
/** A fleet's run outlasts the processes of its device. */
const RUN: Life = { isDead: false };

export class SimulatedStage implements Stage {
  readonly clients: readonly string[];
  readonly #protocol: Deal;
  readonly #app: Application;
  readonly #fleet: ReturnType<typeof fleet>;
  readonly #screens: Screens;
  /** The application's clock, which follows that of the fleet. */
  readonly #time = virtualClock();
  readonly #lives = new Map<string, { isDead: boolean }>();
  readonly #reported = new Set<Orphan>();
  #runs: Readonly<Record<string, FleetRun<unknown>>> = {};

  constructor(protocol: Deal, app: Application) {
    this.#protocol = protocol;
    this.#app = app;
    this.#screens = new Screens(app);
    this.clients = [...new Set(Object.values(castOf(app.story)).flat())].filter(
      (each) => each !== SERVER,
    );
    this.#fleet = fleet(SERVER, ...this.clients);
  }

  async begin(): Promise<void> {
    const app = this.#app;
    const { runs } = await this.#fleet.start(this.#protocol, {
      participants: castOf(app.story),
      server: SERVER,
      ...(app.story.hasDefaults !== true && { onFailure: "abort" as const }),
      ...paramsOf(app.story),
      ...inputsOf(app.story, () => ({})),
      actionTimeout: 0,
      actions: app.actions(app.story.contract.roles, this.#time, (self) =>
        self === undefined ? RUN : this.#life(self),
      ),
      save: (result) => app.save(this.#life(SERVER), result),
    });
    this.#runs = runs;
    for (const [device, run] of Object.entries(this.#runs)) {
      app.follow(device, RUN, run.result);
      void this.#screens.show(run.prompts());
    }
  }

  now(): number {
    return this.#time.epoch();
  }

  async pass(seconds: number, until?: () => boolean): Promise<void> {
    const end = this.now() + seconds;
    const stride = until === undefined && this.#life(SERVER).isDead ? Infinity : STRIDE;
    await this.#skipTo(this.now());
    while (this.now() < end && until?.() !== true)
      await this.#skipTo(Math.min(end, this.now() + stride, this.#time.next() ?? Infinity));
  }

  prompts(): Promise<readonly OpenPrompt[]> {
    return Promise.resolve(this.#screens.open);
  }

  cancel(who: string): Promise<void> {
    return Promise.resolve(this.#runs[who]?.cancel());
  }

  leave(member: string): Promise<void> {
    return this.cancel(member);
  }

  stop(who: string): Promise<void> {
    this.#life(who).isDead = true;
    return this.#fleet.stop(who);
  }

  resume(who: string): Promise<void> {
    this.#lives.delete(who);
    return this.#fleet.restart(who);
  }

  async close(): Promise<void> {
    for (const device of [SERVER, ...this.clients]) await this.stop(device);
  }

  #life(device: string): { isDead: boolean } {
    return getOrMake(this.#lives, device, () => ({ isDead: false }));
  }

  async #skipTo(epoch: number): Promise<void> {
    await this.#fleet.skip(epoch - this.now());
    const hasTimer = this.#time.next() !== undefined;
    this.#time.advanceTo(epoch);
    if (hasTimer) await this.#fleet.skip(0);
    this.#app.calls.settle();
    const stall = this.#runs[SERVER]?.stalled;
    if (stall !== undefined && !this.#life(SERVER).isDead) {
      this.#app.giveUp(stall);
      await this.cancel(SERVER);
      await this.#fleet.skip(0);
    }
    for (const orphan of Object.values(this.#runs).flatMap(({ orphans }) => orphans)) {
      if (!this.#reported.has(orphan)) this.#app.orphan(RUN, orphan);
      this.#reported.add(orphan);
    }
  }
}
