/**
 * Two of three must approve of a payment. A "no" is an answer: it does not count, and blames nobody. Whoever has
 * not answered when two have approved is not asked any more.
 */
import { choreography, many, one, type } from "aura-choreography/dsl";
import { answer, isYes } from "./approver.ts";
import type { Person } from "./approver.ts";
import { isApproved, release, request } from "./clerk.ts";
import { AbortPayment, AnswerRequest, ReleasePayment, RequestPayment } from "./events.ts";
import type { Payment } from "./events.ts";

export const approvals = choreography("approvals", {
  roles: { clerk: one, approver: many },
  session: "Request . Approve* . Release",
  params: type<Payment>(),
  device: type<Person>(),
  abort: AbortPayment,
})
  .broadcast("Request", { by: "clerk", event: RequestPayment, payload: request, within: 10 })
  .collect("Approve", {
    by: "approver",
    event: AnswerRequest,
    payload: answer,
    accept: isYes,
    atLeast: 2,
    within: 48,
  })
  .broadcast("Release", {
    by: "clerk",
    event: ReleasePayment,
    payload: release,
    accept: isApproved,
    within: 60,
  })
  .returns("Release");
