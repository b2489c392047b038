/**
 * Sessions a second of a poll among five devices, each with a ledger of its own: in the simulator, beside a
 * bare loop over a queue that delivers as many messages, and beside the same poll on devices as they are.
 */
import {
  AccountKeeper,
  DeviceAgent,
  MemoryLedger,
  accountRoster,
  deviceOf,
  drawDeviceSecrets,
  inProcessChannel,
  publicSide,
  replicate,
  systemEntropy,
  wallClock,
} from "../../runtime/index.ts";
import { Simulation } from "../../runtime/simulator/index.ts";
import { beginTrial } from "../../runtime/simulator/world/begin-trial.ts";
import { poll } from "../runtime/simulator/poll.ts";

const names = ["alice", "bob", "carol", "dave", "erin"];
const rounds = 20;
const sessionsARound = 20;

/** Prints a row for each way, and the memory that a series leaves. */
export async function benchSimulator(print: (line: string) => void): Promise<void> {
  const { sent } = (await simulated(0)).networkStats();
  const ways = {
    "a bare queue": () => bare(sent),
    simulated,
    "devices as they are": onDevices(),
  };
  const times = new Map<string, number>();
  // In turns, so that whatever else the machine does slows all of them.
  for (let round = -2; round < rounds; round += 1) {
    for (const [name, run] of Object.entries(ways)) {
      const start = process.cpuUsage();
      for (let at = 0; at < sessionsARound; at += 1) await run(round * sessionsARound + at);
      const { user, system } = process.cpuUsage(start);
      if (round >= 0) times.set(name, (times.get(name) ?? 0) + user + system);
    }
  }
  const all = rounds * sessionsARound;
  const of = (name: string) => times.get(name) ?? Number.NaN;
  for (const [name, time] of times) {
    const rate = (all * 1e6) / time;
    print(
      `${name.padEnd(22)} ${rate.toFixed(0).padStart(8)} sessions/s ${(time / of("simulated")).toFixed(3).padStart(8)} x`,
    );
  }
  print(`${sent} messages a session; heap ${megabytes()} MB after ${all} sessions`);
}

async function simulated(seed: number): Promise<Simulation> {
  const simulation = new Simulation(seed, { tags: true });
  simulation.addAccountWithDevices(names);
  const ends = await simulation.run(await simulation.start(poll));
  if (ends.some(({ result }) => result !== "bob carol dave erin")) throw new Error("another poll");
  return simulation;
}

/** As many messages, each to a function that only counts. */
function bare(messages: number): void {
  const queue: { readonly at: number; readonly run: () => void }[] = [];
  let count = 0;
  const deliver = (): void => {
    count += 1;
    if (count < messages) queue.push({ at: count, run: deliver });
  };
  queue.push({ at: 0, run: deliver });
  for (let next = queue.shift(); next !== undefined; next = queue.shift()) next.run();
}

function onDevices(): () => Promise<void> {
  const devices = names.map((id) => deviceOf(id, drawDeviceSecrets(systemEntropy)));
  const roster = accountRoster(devices.map(publicSide));
  const time = wallClock({ epochMs: 10_000 });
  return async () => {
    const ledgers = devices.map(() => new MemoryLedger(roster));
    const links = ledgers.flatMap((ledger, at) =>
      ledgers.slice(at + 1).flatMap((other, after) => {
        const [near, far] = inProcessChannel();
        return [
          replicate(ledger, near, names[at + 1 + after] ?? ""),
          replicate(other, far, names[at] ?? ""),
        ];
      }),
    );
    const setting = { devices, roster, threshold: 3, random: systemEntropy };
    const { session, inputs } = await beginTrial(poll, setting);
    await Promise.all(
      devices.map((device, at) => {
        const ledger = ledgers[at] ?? new MemoryLedger(roster);
        return new DeviceAgent({ device, ledger, time }).run(
          session,
          poll.scripts,
          inputs(
            device,
            time,
            new AccountKeeper({
              device,
              ledger,
              time,
              approve: () => false,
              onError: console.error,
            }),
          ),
        );
      }),
    );
    for (const link of links) link.close();
  };
}

function megabytes(): string {
  return (process.memoryUsage().heapUsed / 1e6).toFixed(0);
}
