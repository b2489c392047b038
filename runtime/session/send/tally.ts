/**
 * Writes tallies: records in which a receiver lists the messages that it counted, that is,
 * continued with. A sender with side effects needs them to know whether to undo an optional
 * message's action. The receiver's causal past cannot show that, because it also holds events that
 * arrived after a wait was over.
 *
 * Tallies have the event type `SessionComputed`, which is allowed at any point of a protocol. They
 * are written only if a role asks for them, or a `collect` has an `accept` that only its own role
 * knows (`receive/private-checks.ts`).
 */
import type { Contribution } from "../../../dsl/model/action.ts";
import { SessionComputed } from "../../event/computed.ts";
import { ownEnd } from "../../ledger/role-records.ts";
import type { Receiver } from "../role/receivers.ts";
import type { RoleEnv } from "../role/role-env.ts";
import type { EventWriter } from "./write.ts";

export interface Author {
  readonly env: RoleEnv;
  readonly writer: EventWriter;
}

/** The step name of the record that asks the other roles for their tallies and confirmations. */
export const REQUEST = "computed.undo";

/**
 * Returns the step name of a role's tally of one wait. Without `label`, it names the record which
 * says that no further tally follows.
 */
export function tallyStep(role: string, label = "all"): string {
  return `computed.${role}.${label}`;
}

/**
 * Checks whether any role of the session has asked for tallies: records in which receivers list the
 * messages that they continued with.
 */
export function areTalliesRequested({ ledger, session }: RoleEnv): boolean {
  return ledger.events({ session: session.id, step: REQUEST }).length > 0;
}

/** Checks whether the ledger has this receiver's tally of the wait at `label`. */
export function hasTally(
  { ledger, session }: RoleEnv,
  { role, device }: Receiver,
  label: string,
  iteration: number,
): boolean {
  const step = tallyStep(role, label);
  return ledger.events({ session: session.id, step, iteration, authors: [device] }).length > 0;
}

/**
 * Writes a `SessionComputed` record, such as a tally, that maps the authors of `events` to the
 * events' hashes. Without `events`, the record is only a marker. Writes nothing if the role has
 * ended.
 */
export function writeNote(
  role: Author,
  step: string,
  iteration = 0,
  events: readonly Contribution<unknown>[] = [],
): void {
  writeEntries(
    role,
    step,
    events.map(({ author, hash }) => [author, hash]),
    iteration,
  );
}

/**
 * Like `writeNote`, with any pairs of strings. They go in the field `hashes`, the only one that
 * peers allow.
 */
export function writeEntries(
  { env, writer }: Author,
  step: string,
  entries: readonly (readonly [string, string])[],
  iteration = 0,
): void {
  const wire = { hashes: Object.fromEntries(entries) };
  if (!ownEnd(env).hasEnded)
    writer.writeStep({ label: step, step, iteration, event: SessionComputed, wire });
}
