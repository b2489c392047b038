/** Lets a role of a session with `undo` outlast a full disk, as it does on a `Home`. */
import { ProtocolError } from "../../../dsl/errors.ts";
import { hasEnded } from "../../session/journal/secret.ts";
import type { RoleOptions } from "../../session/run/options.ts";
import type { Pause, Task } from "../../task.ts";
import type { SimulatedDisk } from "./disk.ts";

/**
 * Nothing is undone before the roles' ends are stored. So a role that could not store its end runs again once there
 * is room. It ends with its error if there is none within `maxDoubt` epochs.
 */
export function* outlastingFullDisk<Result>(
  disk: SimulatedDisk,
  { ledger, device, session, script, time, maxDoubt = 0 }: RoleOptions,
  play: () => Task<Result>,
): Task<Result> {
  for (;;) {
    const { refusals } = disk;
    try {
      return yield* play();
    } catch (error) {
      if (disk.refusals === refusals || !disk.hasPower || !(error instanceof ProtocolError))
        throw error;
      const isRecorded = hasEnded({ ledger, device: device.id }, session.id, script.role);
      if (isRecorded && error.code !== "Storage") throw error;
      const [step, since] = [error.where.step ?? "", time.epoch()];
      const nextEpoch = (epoch: number): Pause => ({
        until: (resume) => void time.at(epoch, resume),
        wake: () => [{ kind: "EpochReached", step, epoch, since, from: [], have: 0, need: 0 }],
      });
      for (let waited = 0; disk.isFull; waited += 1) {
        if (waited >= maxDoubt) throw error;
        yield nextEpoch(time.epoch() + 1);
      }
    }
  }
}
