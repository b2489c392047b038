import { Home } from "../../../hosts/device/index.ts";
import { accepted } from "../../../dsl/index.ts";
import { wallClock } from "../../../runtime/index.ts";

export function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

export function openHome(folder: string, time = wallClock({ epochMs: 1000 })): Promise<Home> {
  const policy = { change: () => true, reshare: () => accepted, derive: () => accepted };
  return Home.open({ folder, time, policy, onError: console.error });
}
