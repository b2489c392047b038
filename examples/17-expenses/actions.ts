/** Each role's actions. `ask` leaves a step to a person or a webhook. */
import { ask } from "aura-choreography";
import type { RoleActions } from "aura-choreography";
import type { Bank } from "./bank.ts";
import type { expense } from "./generated/expense.protocol.ts";

export const manager: RoleActions<typeof expense, "manager"> = {
  "Approve | Reject": ask,
  Reject: ask,
};

export const provider: RoleActions<typeof expense, "provider"> = { Settled: ask };

export const finance = (bank: Bank): RoleActions<typeof expense, "finance"> => ({
  Payout: {
    run: ({ params, session, idempotencyKey }) =>
      bank.pay({ to: params.claimant, euros: params.euros, reference: session, idempotencyKey }),
    retry: { attempts: 8, delay: "2s" },
  },
});
