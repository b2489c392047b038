/** The shop's webhook route, which finds a payment's prompt or step from the session's open prompts. */
import { ProtocolError } from "../../../../dsl/errors/errors.ts";
import type { ServedPrompt, WorkflowService } from "../../../../hosts/server/index.ts";
import { ROOM } from "../stages/served.ts";
import { choiceOf, lastTurn, stepOf } from "./contract.ts";
import type { Instalment } from "./contract.ts";
import type { Payment } from "./story.ts";

export type Response = "stored" | "TooLate" | "KeyReused" | "refused";

const NO_PROMPT = "00000000000000-000000000000";

export function turnOf({ context }: ServedPrompt): number {
  return Number(Reflect.get(Object(context), "turn") ?? 0);
}

export class Route {
  /** By instalment, the last prompt that the route has seen. */
  readonly #last = new Map<Instalment, ServedPrompt>();

  /** Returns the open prompt that leads to the instalment's payment. */
  async open(service: WorkflowService, instalment: Instalment): Promise<ServedPrompt | undefined> {
    const steps = new Set([stepOf(instalment), choiceOf(instalment)]);
    const prompt = (await service.prompts()).find(({ step }) => steps.has(step));
    if (prompt !== undefined) this.#last.set(instalment, prompt);
    return prompt;
  }

  /** Gives the payment the id and the iteration of its instalment's last prompt, or a wrong id. */
  addressed(payment: Payment, isWrong: boolean): Payment {
    const { instalment } = payment;
    const isLoop = lastTurn(instalment) > 0;
    // A callee does not count its caller's iterations, so the books could not tell when such a payment is due.
    if (isLoop && instalment.shape === "call") return payment;
    if (isWrong)
      return { ...payment, promptId: NO_PROMPT, turn: isLoop ? (payment.turn ?? 0) : undefined };
    const prompt = this.#last.get(instalment);
    if (prompt === undefined) return payment;
    return { ...payment, promptId: prompt.promptId, turn: isLoop ? turnOf(prompt) : undefined };
  }

  send(service: WorkflowService, { key, instalment, turn, promptId }: Payment): Promise<Response> {
    return service.answer(ROOM, stepOf(instalment), key, { key, turn, promptId }).then(
      () => "stored",
      (error: unknown) => {
        if (!(error instanceof ProtocolError)) throw error;
        if (error.reason === "TooLate" || error.reason === "KeyReused") return error.reason;
        if (promptId === undefined) throw error;
        return "refused";
      },
    );
  }
}
