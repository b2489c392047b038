/** Account events for the tests: those of the ledger's conformance suite, where alice and bob have a vote. */
import { ROSTER, adopted, decision, deviceMember } from "../../../runtime/conformance/fixtures.ts";
import type { SignedEvent } from "../../../runtime/event/envelope.ts";
import type { Ledger } from "../../../runtime/ledger/ledger.ts";
import { snapshotOf } from "../../../runtime/ledger/snapshot.ts";

export {
  COUNTER_ID,
  ROSTER,
  SESSION,
  accountEvent,
  adopted,
  decision,
  deviceMember,
  memberKeys,
  stepBy as stepEvent,
} from "../../../runtime/conformance/fixtures.ts";

/** Frank joins. */
export const withFrank = adopted({ add: [deviceMember("frank")] });

/** A member of the first constitution leaves; of what it wrote, this counts and all before it. */
export function removalOf(id: string, last?: SignedEvent): readonly SignedEvent[] {
  const seen = last === undefined ? {} : { [id]: last.hash };
  return adopted({ remove: [id] }, ROSTER.constitution, seen).votes;
}

/** A quorum signs what the ledger says now. */
export function snapshotVotes(ledger: Ledger, before = 100): readonly SignedEvent[] {
  return decision("CommitSnapshot", snapshotOf(ledger, before));
}
