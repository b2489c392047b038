/**
 * Lets a simulated role survive a full disk, as on a real device. It matters for sessions with
 * `undo`: a role must store its end record before any step is undone, so it has to wait for space
 * and try again.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { recordsIn } from "../../ledger/role-records.ts";
import { writeLateAbort } from "../../session/finish/late-abort.ts";
import type { Observer } from "../../session/observe/notices.ts";
import type { RoleOptions } from "../../session/run/options.ts";
import type { Task } from "../../task.ts";
import type { SimulatedDisk } from "./disk.ts";

type Options = RoleOptions & { readonly maxDoubt: number };

/**
 * Runs a role, and retries it once a full disk has space again, because nothing is undone before
 * the roles' ends are stored. A role that had aborted records that, undoes its steps and ends with
 * its first error. A role that was only finishing resumes. If there is no space within `maxDoubt`
 * epochs, the role ends with its error.
 */
export function* retryOnFullDisk<Result>(
  disk: SimulatedDisk,
  options: Options,
  play: (observe: Observer) => Task<Result>,
): Task<Result> {
  const { ledger, device, session, script } = options;
  const seen = { abort: false };
  let failure: ProtocolError | undefined;
  const observe: Observer = (notice) => {
    seen.abort ||= notice.kind === "aborted" && notice.session === session.id;
    options.observe?.(notice);
  };
  for (;;) {
    const { refusals } = disk;
    try {
      return yield* play(observe);
    } catch (error) {
      if (!disk.hasPower || !(error instanceof ProtocolError)) throw error;
      const isRecorded = recordsIn(ledger, session.id).endOf(script.role, device.id).hasEnded;
      if (disk.refusals === refusals || (isRecorded && error.code !== "Storage"))
        throw isAboutUndo(error) ? error : (failure ?? error);
      if (seen.abort) failure ??= error;
      if (!(yield* awaitSpace(disk, options, error.where.step ?? ""))) throw failure ?? error;
      if (failure !== undefined) writeLateAbort(options, script, failure);
    }
  }
}

/**
 * Checks whether the error reports steps that were not undone. A simulated role throws that instead
 * of its original failure.
 */
function isAboutUndo({ reason }: ProtocolError): boolean {
  return reason === "InDoubt" || reason === "CompletedElsewhere";
}

/** Waits until the disk has space. Returns false if it is still full after `maxDoubt` epochs. */
function* awaitSpace(
  disk: SimulatedDisk,
  { time, maxDoubt }: Options,
  step: string,
): Task<boolean> {
  const since = time.epoch();
  for (let waited = 0; disk.isFull && waited < maxDoubt; waited += 1) {
    const epoch = time.epoch() + 1;
    yield {
      until: (resume) => void time.at(epoch, resume),
      wake: () => [{ kind: "EpochReached", step, epoch, since, from: [], have: 0, need: 0 }],
    };
  }
  return !disk.isFull;
}
