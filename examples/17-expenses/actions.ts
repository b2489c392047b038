/** Each role's actions. `ask` leaves a step to a person or a webhook. */
import { ask } from "aura-choreography/server";
import type { RoleActions } from "aura-choreography/dsl";
import type { Bank } from "./bank.ts";
import type { expense } from "./generated/expense.protocol.ts";

export const manager: RoleActions<typeof expense, "manager"> = {
  "Approve | Reject": ask,
  Reject: ask,
};

export const director: RoleActions<typeof expense, "director"> = { "Grant | Deny": ask, Deny: ask };

export const provider = (bank: Bank): RoleActions<typeof expense, "provider"> => ({
  Settled: {
    run: ask,
    // `undo` also receives a transfer that is confirmed after its claim has expired or was
    // cancelled.
    undo: ({ transfer }, { idempotencyKey }) => bank.recall(transfer, idempotencyKey),
  },
});

export const finance = (
  bank: Bank,
  mailManager: (text: string) => void,
): RoleActions<typeof expense, "finance"> => ({
  Remind: {
    run: ({ params }) => mailManager(`the claim of ${params.claimant} is still waiting`),
    // An empty `undo` keeps the reminder from being reported as an orphan if the manager then
    // answers.
    undo: () => undefined,
  },
  Payout: {
    run: ({ params, session, idempotencyKey }) =>
      bank.pay({ to: params.claimant, euros: params.euros, reference: session, idempotencyKey }),
    retry: { attempts: 8, delay: "2s" },
  },
});
