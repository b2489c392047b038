/** Shows whose approval a join that this device has proposed is waiting for. */
import { proposalEventsIn } from "../../runtime/membership/proceedings.ts";
import { notAgreed, stillOpen } from "../../runtime/membership/proposal-notes.ts";
import type { AccountContext } from "./context.ts";
import type { PendingWork } from "./reconcile.ts";

export function pendingJoins({ ledger, device, time }: AccountContext): readonly PendingWork[] {
  const own = proposalEventsIn(ledger).filter(({ proposal }) => proposal.from === device.id);
  return stillOpen(ledger, own, time.epoch()).flatMap(({ proposal: { added, next } }) =>
    added.map(({ id }) => ({
      kind: "join",
      subject: id,
      waitingFor: notAgreed(ledger, next.hash),
    })),
  );
}
