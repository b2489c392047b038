/** The application on one device of a fuzzed session: it opens, closes and crashes its `Home`, and reports to the witness. */
import { Home } from "../../../../hosts/device/index.ts";
import { ProtocolError } from "../../../../dsl/errors/errors.ts";
import type { Notice, SessionRun } from "../../../../runtime/index.ts";
import type { Chance } from "../../../../runtime/simulator/world/chance.ts";
import type { Program } from "../../../fuzz/endings/program.ts";
import { User } from "../../../fuzz/endings/user.ts";
import type { Witness } from "../../../fuzz/endings/witness.ts";
import type { SimulatedHome } from "../world/device.ts";
import type { World } from "../world/world.ts";

export interface HostOptions {
  readonly world: World;
  readonly program: Program;
  readonly witness: Witness;
  readonly chance: Chance;
  readonly endKnown: (host: Host, once: boolean) => string | undefined;
  readonly onNotice: (host: Host, notice: Notice) => void;
  readonly onPoint: () => void;
  readonly onFault: (fault: string) => void;
}

/** One `Home` and the functions that it calls. */
interface Process {
  readonly user: User;
  state: "open" | "closing" | "closed";
}

export class Host {
  readonly name: string;
  readonly device: SimulatedHome;
  /** The runs that have not ended, in processes that are alive. */
  readonly runs = new Set<SessionRun<unknown>>();
  /** A fault is in progress. */
  isAway = false;
  /** Until these epochs, its messages may be late, and its disk may have refused some. */
  muteUntil = 0;
  fullUntil = 0;
  readonly #options: HostOptions;
  readonly #processes: Process[] = [];

  constructor(name: string, options: HostOptions) {
    [this.name, this.#options] = [name, options];
    this.device = options.world.device(name);
  }

  async open(): Promise<void> {
    const { world, program, witness, chance, endKnown, onNotice, onPoint, onFault } = this.#options;
    const options = this.device.options();
    const user: User = new User({
      device: this.name,
      witness,
      chance,
      time: options.time,
      onPoint,
      endKnown: (once) => {
        if (user.isDead) return undefined;
        const isClosed = process.state === "closed" || (once && process.state === "closing");
        return isClosed ? "it was closed" : endKnown(this, once);
      },
    });
    const process: Process = { user, state: "open" };
    this.#processes.push(process);
    const home = await Home.open({
      ...options,
      closeTimeout: chance.below(12),
      observe: (notice) => void (user.isDead || onNotice(this, notice)),
      onOrphan: (orphan) => void (user.isDead || witness.orphaned(this.name, orphan)),
      onError: (error) => {
        if (!user.isDead && !(error instanceof ProtocolError)) onFault(`onError: ${String(error)}`);
      },
    });
    this.device.home = home;
    home.handle(
      program,
      async () => {
        if (chance.happens(0.15)) await world.sleep(chance.between(1, 5));
        return { ...this.joining(user), onRun: (run) => this.follow(run, user) };
      },
      { with: ["contact"] },
    );
  }

  get user(): User {
    const process = this.#processes.at(-1);
    if (process === undefined) throw new Error(`${this.name} was never open`);
    return process.user;
  }

  joining(user: User) {
    const gotResult = (): void => void (user.isDead || this.#options.witness.gotResult(this.name));
    const save = async (): Promise<void> => {
      try {
        await user.save(gotResult);
      } catch (error) {
        // The application has the result, and knows that it is not saved.
        gotResult();
        throw error;
      }
    };
    return { inputs: { user }, save };
  }

  follow(run: SessionRun<unknown>, user: User): void {
    if (user.isDead) return;
    this.runs.add(run);
    void run.result
      .then(() => user.isDead || this.#options.witness.gotResult(this.name))
      .catch(() => undefined)
      .finally(() => this.runs.delete(run));
  }

  cancel(): void {
    for (const run of this.runs) run.cancel("changed my mind");
  }

  async close(): Promise<void> {
    const { world, onFault } = this.#options;
    const [{ home }, process, start] = [this.device, this.#processes.at(-1), world.clock.now];
    if (home === undefined || process === undefined) return;
    [this.device.home, process.state] = [undefined, "closing"];
    // On a full disk it closes, and then rejects.
    await home.close().catch(() => undefined);
    process.state = "closed";
    if (world.clock.now > start + 16) onFault(`${this.name} took too long to close`);
  }

  crash(): void {
    for (const { user } of this.#processes) user.kill();
    this.runs.clear();
    this.#options.witness.crashed(this.name);
    this.#options.world.crash(this.name);
  }
}
