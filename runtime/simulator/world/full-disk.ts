/**
 * Lets a simulated role survive a full disk, as on a real device. It matters for sessions with
 * `undo`: a role must store its end record before any step is undone, so it has to wait for space
 * and try again. It also matters for streams, whose end a peer awaits without a deadline.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { recordsIn } from "../../ledger/role-records.ts";
import { writeLateAbort } from "../../session/finish/late-abort.ts";
import type { Observer } from "../../session/observe/notices.ts";
import type { RoleOptions } from "../../session/run/options.ts";
import type { Task } from "../../task.ts";
import type { SimulatedDisk } from "./disk.ts";

/** A role's options, with `maxDoubt`: the most epochs to wait for disk space. */
type RetryOptions = RoleOptions & { readonly maxDoubt: number };

/**
 * Runs a role. If it fails because the disk refused a write, waits for space and runs it again.
 *
 * A role that had already aborted then records the abort, undoes its steps and throws its first
 * error. Any other role resumes. If there is no space within `maxDoubt` epochs, the role ends with
 * its error.
 * @param play runs the role once, and reports its progress to `observe`
 */
export function* retryOnFullDisk<Result>(
  disk: SimulatedDisk,
  options: RetryOptions,
  play: (observe: Observer) => Task<Result>,
): Task<Result> {
  const { ledger, device, session, script } = options;
  const seen = { abort: false };
  let firstAbortError: ProtocolError | undefined;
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
      const isEndRecorded = recordsIn(ledger, session.id).endOf(script.role, device.id).hasEnded;
      // Do not retry if the disk refused no write in this attempt, or if the role has recorded its
      // end and failed for a reason other than storage.
      if (disk.refusals === refusals || (isEndRecorded && error.code !== "Storage"))
        throw isAboutUndo(error) ? error : (firstAbortError ?? error);
      if (seen.abort) firstAbortError ??= error;
      if (!(yield* awaitSpace(disk, options, error.where.step ?? "")))
        throw firstAbortError ?? error;
      if (firstAbortError !== undefined) writeLateAbort(options, script, firstAbortError);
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
  { time, maxDoubt }: RetryOptions,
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
