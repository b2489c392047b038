/** The clerk, who pays what enough have approved of. */
import { accepted, rejected } from "aura-choreography/dsl";
import type { Collected, PayloadOf, Verdict } from "aura-choreography/dsl";
import type { AnswerRequest, Payment, ReleasePayment, RequestPayment } from "./events.ts";

export function request({
  params: { to, cents },
}: {
  readonly params: Payment;
}): PayloadOf<typeof RequestPayment> {
  return { to, cents };
}

export function release({
  Approve,
}: {
  readonly Approve: Collected<PayloadOf<typeof AnswerRequest>>;
}): PayloadOf<typeof ReleasePayment> {
  return { approvedBy: Approve.map(({ author }) => author) };
}

/** What each approver checks: two of them are named. */
export function isApproved(
  { approvedBy }: PayloadOf<typeof ReleasePayment>,
  { participants }: { readonly participants: { readonly approver: readonly string[] } },
): Verdict {
  const known = participants.approver.filter((device) => approvedBy.includes(device));
  return known.length >= 2
    ? accepted
    : rejected("NotApproved", "fewer than two approvers are named");
}
