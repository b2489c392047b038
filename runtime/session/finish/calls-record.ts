/**
 * Records on the ledger how many calls of nested choreographies a role has completed, just before
 * the role's own completion. A receipt is a session's transcript for a third party to verify. Each
 * call is a session of its own, so a receipt could omit one without leaving a gap in the causal
 * graph. `receipt/missing-calls.ts` detects that by comparing the receipt with these counts.
 */
import { callsStep } from "../../event/computed.ts";
import { callSiteOf } from "../../event/session.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { writeEntries } from "../send/tally.ts";
import type { EventWriter } from "../send/write.ts";

interface Caller {
  readonly env: RoleEnv;
  readonly writer: EventWriter;
  /** The calls that the role has completed. */
  readonly callees: readonly { readonly env: RoleEnv }[];
}

/**
 * Writes the number of the role's completed calls at each label to the ledger. The segments of a
 * stream are nested sessions too, but do not count. Writes nothing if the script's format predates
 * the comparison of results, or if a participant runs a release whose monitor would report the
 * record as a fault.
 */
export function recordCalls({ env, writer, callees }: Caller): void {
  const { script, rules } = env;
  const counts = new Map<string, number>();
  for (const callee of callees) {
    const { origin, segment } = callee.env.session;
    const site = segment === undefined ? callSiteOf(origin) : undefined;
    if (site !== undefined) counts.set(site.label, (counts.get(site.label) ?? 0) + 1);
  }
  if (counts.size === 0 || !rules.comparesResults) return;
  const entries = [...counts].map(([label, count]) => [label, String(count)] as const);
  writeEntries({ env, writer }, callsStep(script.role), entries);
}
