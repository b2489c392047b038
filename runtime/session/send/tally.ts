/**
 * The records by which a role with side effects learns whether its optional messages were counted. The causal past cannot
 * show that: it also holds the events that arrived after a wait was over.
 *
 * All are `SessionComputed` records, which the monitor allows at any point. A session has none unless a role asks,
 * or collects with a passed `accept` (`receive/private-checks.ts`).
 */
import type { Contribution } from "../../../dsl/model/action.ts";
import { SessionComputed } from "../../event/computed.ts";
import { ownEnd } from "../../ledger/role-records.ts";
import type { Receiver } from "../role/receivers.ts";
import type { RoleEnv } from "../role/role-env.ts";
import type { EventWriter } from "./write.ts";

interface Author {
  readonly env: RoleEnv;
  readonly writer: EventWriter;
}

/** The step of the record that asks the other roles for their tallies, and for their confirmations. */
export const REQUEST = "computed.undo";

/** The step of a role's tally of one wait. Without a label, of the record that no further tally follows. */
export function tallyStep(role: string, label = "all"): string {
  return `computed.${role}.${label}`;
}

export function isRequested({ ledger, session }: RoleEnv): boolean {
  return ledger.events({ session: session.id, step: REQUEST }).length > 0;
}

export function hasTally(
  { ledger, session }: RoleEnv,
  { role, device }: Receiver,
  label: string,
  iteration: number,
): boolean {
  const step = tallyStep(role, label);
  return ledger.events({ session: session.id, step, iteration, authors: [device] }).length > 0;
}

/** Writes nothing after the role's end. */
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

/** As `writeNote`, with any pairs of texts. They go in the field `hashes`, the only one that earlier releases allow. */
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
