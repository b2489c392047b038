/** Polls among five simulated devices, as a batch for `--jobs`, in any built checkout. */
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { Batch } from "../../cli/jobs/batch.ts";
import type * as simulator from "../../runtime/simulator/index.ts";
import type * as polls from "../runtime/simulator/poll.ts";

export interface PollSetup {
  /** The folder of the checkout. */
  readonly root: string;
  readonly count: number;
  /** Random scenarios with faults, disks, signatures and checks, as `aura simulate --devices 5 --no-aim` runs them. */
  readonly hasFaults: boolean;
}

const names = ["alice", "bob", "carol", "dave", "erin"];

/** Each result is the number of messages sent. */
export async function batchOf({ root, count, hasFaults }: PollSetup): Promise<Batch<number>> {
  const built = (path: string): string => pathToFileURL(join(root, "dist", path)).href;
  const { Simulation, runScenario, swarm }: typeof simulator = await import(
    built("runtime/simulator/index.js")
  );
  const { poll }: typeof polls = await import(built("test/runtime/simulator/poll.js"));
  const faulty = async (seed: number): Promise<number> => {
    const { broken, counts } = await runScenario(poll, swarm(seed, { devices: 5, aim: false }));
    if (broken.length > 0) throw new Error(`seed ${seed}: ${broken[0]?.what}`);
    return counts.messages;
  };
  const healthy = async (seed: number): Promise<number> => {
    const simulation = new Simulation(seed, { tags: true });
    simulation.addAccountWithDevices(names);
    const ends = await simulation.run(await simulation.start(poll));
    if (ends.some(({ result }) => result !== "bob carol dave erin"))
      throw new Error(`seed ${seed}: the poll has another result`);
    return simulation.networkStats().sent;
  };
  return { count, run: hasFaults ? faulty : healthy };
}
