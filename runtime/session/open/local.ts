/**
 * Creates a throwaway account whose devices all run in this process, each with its own keys and
 * ledger.
 */
import { accountRoster } from "../../account/authority.ts";
import { systemEntropy } from "../../crypto/system-entropy.ts";
import { CONTINUED } from "../../event/continued.ts";
import { deviceOf, drawDeviceSecrets, publicSide } from "../../event/device.ts";
import { MemoryLedger } from "../../ledger/memory.ts";
import { obsoleteSessions } from "../../ledger/obsolete-segments.ts";
import { leafOf } from "../../ledger/snapshot.ts";
import { inProcessChannel } from "../../ledger/sync/channel.ts";
import { replicate } from "../../ledger/sync/replicator.ts";
import { wallClock } from "../../time/wall-clock.ts";
import { DeviceAgent } from "./agent.ts";

/**
 * Creates connected in-process devices for trying out a protocol, with real keys and a real clock.
 * Nothing is stored.
 * @tier everyday
 */
export function localAgents<const Names extends readonly string[]>(
  ...names: Names
): { readonly [At in keyof Names]: DeviceAgent };
export function localAgents(...names: readonly string[]): readonly DeviceAgent[] {
  const devices = names.map((name) => deviceOf(name, drawDeviceSecrets(systemEntropy)));
  const roster = accountRoster(devices.map(publicSide));
  const time = wallClock({ epochMs: 1000 });
  const agents = devices.map((device) => ({
    device,
    ledger: new MemoryLedger(roster).assumeCurrentFormat(),
    time,
  }));
  agents.forEach((one, index) => {
    // Use a timer, so that segments are not deleted while the ledger is admitting an event.
    one.ledger.subscribe(({ type }) => {
      if (type === CONTINUED) time.at(time.epoch(), () => deleteOldSegments(one.ledger));
    });
    for (const other of agents.slice(index + 1)) {
      const [near, far] = inProcessChannel();
      replicate(one.ledger, near, other.device.id);
      replicate(other.ledger, far, one.device.id);
    }
  });
  return agents.map((options) => new DeviceAgent(options));
}

/** Deletes the old segments of streams, because there is no disk to archive them on. */
function deleteOldSegments({ history }: MemoryLedger): void {
  const events = history.memory.events();
  const obsolete = obsoleteSessions(events);
  const leaves = events.filter(({ session }) => obsolete.has(session)).map(leafOf);
  if (obsolete.size > 0) history.forget(leaves, [...obsolete]);
}
