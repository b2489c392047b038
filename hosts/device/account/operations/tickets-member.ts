/** Votes for the revocation of all presence tickets. */
import { voterIds } from "../calls.ts";
import type { AccountContext } from "../context.ts";

/** Supports another device's revocation. That needs no consent, since a device can always issue a new ticket. */
export function supportRevocations(context: AccountContext): void {
  const { reconciler, ledger, device } = context;
  reconciler.add({
    kind: "revoke-tickets",
    due: () => {
      const to = ledger.state.sessionEpoch + 1;
      const request = { session: ledger.account, step: "BumpSessionEpoch", iteration: to };
      if (ledger.events(request).length === 0) return [];
      const waitingFor = missingVotes(context, to);
      const run = waitingFor.includes(device.id) ? () => voteToRevoke(context, to) : undefined;
      return [{ subject: `session epoch ${to}`, waitingFor, run }];
    },
  });
}

export function voteToRevoke({ keeper }: AccountContext, to: number): Promise<unknown> {
  return keeper.vote(() => ({ type: "BumpSessionEpoch", payload: { to } }));
}

/** Votes count only under one constitution, so they are cast again after it changes. */
export function missingVotes({ ledger }: AccountContext, to: number): readonly string[] {
  const votes = ledger
    .events({ session: ledger.account, step: "BumpSessionEpoch", iteration: to })
    .filter(
      ({ authorization: by }) =>
        by.kind === "vote" && by.constitution === ledger.state.constitution.hash,
    );
  return voterIds({ ledger }).filter((id) => votes.every(({ author }) => author !== id));
}
