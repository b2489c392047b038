/** An approver: a person with a device, who may take some time. */
import { accepted, uncounted } from "aura-choreography/dsl";
import type { PayloadOf, Verdict } from "aura-choreography/dsl";
import type { AnswerRequest, Payment, RequestPayment } from "./events.ts";

export interface Person {
  /** Shows a payment. The signal fires when no answer is wanted any more: take the question off the screen. */
  readonly approves: (payment: Payment, signal: AbortSignal) => boolean | Promise<boolean>;
}

interface Asked {
  readonly device: Person;
  readonly signal: AbortSignal;
  readonly Request: PayloadOf<typeof RequestPayment>;
}

export async function answer({
  device,
  signal,
  Request,
}: Asked): Promise<PayloadOf<typeof AnswerRequest>> {
  return { yes: await device.approves(Request, signal) };
}

export function isYes({ yes }: PayloadOf<typeof AnswerRequest>): Verdict {
  return yes ? accepted : uncounted;
}
