/** Lets a role of a session with `undo` outlast a full disk, as it does on a `Home`. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { recordsIn } from "../../ledger/role-records.ts";
import { writeLateAbort } from "../../session/finish/late-abort.ts";
import type { Observer } from "../../session/observe/notices.ts";
import type { RoleOptions } from "../../session/run/options.ts";
import type { Task } from "../../task.ts";
import type { SimulatedDisk } from "./disk.ts";

type Options = RoleOptions & { readonly maxDoubt: number };

/**
 * Nothing is undone before the roles' ends are stored. So a role that has aborted on a full disk records that once there
 * is space, undoes its steps and ends with its first error. A role that was only finishing resumes. Either ends with its
 * error at once if there is no space within `maxDoubt` epochs.
 */
export function* outlastingFullDisk<Result>(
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

/** Whether the error says that steps were not undone. A simulated role reports that in place of its own failure. */
function isAboutUndo({ reason }: ProtocolError): boolean {
  return reason === "InDoubt" || reason === "CompletedElsewhere";
}

/** Returns false if the disk is still full after `maxDoubt` epochs. */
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
