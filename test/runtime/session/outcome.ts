/**
 * Derives a session's outcome from its end records, the events in which roles complete or abort. A
 * record counts only if the monitor, which checks events against the protocol's scripts, accepts
 * it.
 */
import { sessionOutcome } from "../../../runtime/account/outcome.ts";
import type { SessionOutcome } from "../../../runtime/account/outcome.ts";
import type { SignedEvent } from "../../../runtime/event/envelope.ts";
import { recordStep } from "../../../runtime/event/record.ts";
import type { Session } from "../../../runtime/event/session.ts";
import type { Ledger } from "../../../runtime/ledger/ledger.ts";
import type { ScriptsByRole } from "../../../runtime/monitor/local-types.ts";
import { SessionMonitor } from "../../../runtime/monitor/monitor.ts";

/** The outcome of a session, as far as this ledger knows. */
export function outcomeOf(
  ledger: Ledger,
  session: Pick<Session, "id" | "participants" | "params" | "groupKey">,
  scripts: ScriptsByRole,
): SessionOutcome {
  const monitor = new SessionMonitor({ session, scripts, get: (hash) => ledger.get(hash) });
  const events = ledger.events({ session: session.id, where: isRecord });
  return sessionOutcome(
    events,
    session.participants,
    (event) => monitor.judge(event).status === "conforms",
  );
}

function isRecord({ step }: SignedEvent): boolean {
  return recordStep(step) !== undefined;
}
