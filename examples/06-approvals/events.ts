/** What is said about a payment. */
import { event } from "aura-choreography/dsl";
import {
  abortPayload,
  boolean,
  integer,
  list,
  record,
  text,
} from "aura-choreography/runtime/schema";

export interface Payment {
  readonly to: string;
  readonly cents: number;
}

export const RequestPayment = event(
  "RequestPayment",
  record<Payment>({ to: text({ max: 100 }), cents: integer({ min: 1 }) }),
  "device",
);

export interface AnswerRequest {
  readonly yes: boolean;
}

export const AnswerRequest = event(
  "AnswerRequest",
  record<AnswerRequest>({ yes: boolean() }),
  "device",
);

export interface ReleasePayment {
  /** Device ids of those who said yes. */
  readonly approvedBy: readonly string[];
}

export const ReleasePayment = event(
  "ReleasePayment",
  record<ReleasePayment>({ approvedBy: list(text()) }),
  "device",
);

export const AbortPayment = event("AbortPayment", abortPayload, "device");
