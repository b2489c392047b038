/** The server plays every role. Its store is the application's only state. */
import { type } from "aura-choreography/dsl";
import { serve } from "aura-choreography/server";
import { director, finance, manager, provider } from "./actions.ts";
import type { Bank } from "./bank.ts";
import { expense } from "./generated/expense.protocol.ts";

export type Claims = ReturnType<typeof serveClaims>;
export type Overview = Awaited<ReturnType<typeof overviewOf>>;

export function serveClaims(store: string, bank: Bank) {
  return serve(expense, {
    store,
    // A payout that keeps failing waits for `claims.retry(id)` or `claims.cancel(id)`.
    role: ["employee", "manager", "director", "finance", "provider"],
    user: type<string>(),
    actions: ({ users }) => ({
      manager,
      director,
      provider: provider(bank),
      finance: finance(bank, (text) => mail(users?.["manager"], text)),
    }),
    onPrompt: ({ step, user, context }) => {
      if (step === "Approve | Reject" || step === "Grant | Deny")
        mail(user, `${context.params.claimant} has a claim for you`);
    },
  });
}

function mail(user: string | undefined, text: string): void {
  console.log(`mail to ${user}: ${text}`);
}

export async function overviewOf(claims: Claims, user: string) {
  const [inbox, open, ended] = await Promise.all([
    claims.prompts({ user }),
    claims.list({ user }),
    claims.list({ user, ended: true, limit: 20 }),
  ]);
  return { user, inbox, open, ended };
}
