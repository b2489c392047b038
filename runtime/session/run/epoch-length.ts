/** A session with dates, or with durations in time units, fixes the epoch length, so that all devices convert them alike. */
import { secondsOf } from "../../../dsl/model/duration.ts";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import type { Session } from "../../event/session.ts";
import { nodesWithin } from "../../monitor/local-types.ts";
import type { TimeSource } from "../../time/time-source.ts";

/**
 * Returns the `epochMs` to record in a new session, or `undefined` if it is the default or does not
 * matter.
 */
export function epochLengthFor(
  scripts: readonly Script[],
  { epochMs = 1000 }: TimeSource,
): number | undefined {
  return epochMs !== 1000 && hasDurations(scripts) ? epochMs : undefined;
}

/** Returns an error if this device's epoch length differs from the session's. */
export function clockMismatch(
  scripts: readonly Script[],
  session: Session,
  { epochMs = 1000 }: TimeSource,
  device: string,
): ProtocolError | undefined {
  const expected = session.epochMs ?? 1000;
  if (epochMs === expected || !hasDurations(scripts)) return undefined;
  return new ProtocolError({
    code: "InvalidState",
    what: `the clock of ${device} has epochs of ${epochMs} ms, but the session was opened with ${expected} ms`,
    todo: "Use the same epochMs on all devices of an account",
    where: { protocol: session.protocol, device },
  });
}

function hasDurations(scripts: readonly Script[]): boolean {
  return nodesWithin(scripts).some(
    (node) =>
      "until" in node ||
      secondsOf("within" in node ? node.within : "epochs" in node && node.epochs) !== undefined,
  );
}
