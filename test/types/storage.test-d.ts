/** `serve` and `connect` demand a place for side effects, or a way to account for them in memory. */
import { expectError } from "tsd";
import type { RoleActions } from "../../dsl/index.ts";
import { ask, connect } from "../../hosts/client/index.ts";
import { serve } from "../../hosts/server/index.ts";
import { expense } from "../contracts/office/generated/expense.protocol.ts";
import { resale } from "../contracts/payments/generated/resale.protocol.ts";
import { saga } from "../fixtures/protocols/saga/generated/saga.protocol.ts";

const undo = (): void => undefined;
const onOrphan = undo;
const paying = { role: "finance", actions: { finance: { Payout: ask, Done: ask } } } as const;
const undoing = { finance: { Payout: { run: ask, undo }, Done: ask } };
const approving = { role: "manager", actions: { manager: { Approve: ask } } } as const;
declare const finance: RoleActions<typeof expense, "finance">;

// A `once` step.
expectError(serve(expense, paying));
serve(expense, { ...paying, store: "sessions" });
expectError(serve(expense, { ...paying, store: false }));
expectError(serve(expense, { role: "finance", actions: () => paying.actions, store: false }));
serve(expense, { ...paying, store: false, onOrphan });
serve(expense, { role: "finance", actions: undoing, store: false });
serve(expense, { role: "finance", actions: async () => undoing, store: false });
// Only the call can tell whether these have an `undo`.
serve(expense, { role: "finance", actions: { finance }, store: false });

// Another role's side effect, and `save`.
serve(expense, approving);
expectError(serve(expense, { ...approving, save: undo }));
serve(expense, { ...approving, save: undo, store: false });

// An `undo` that is passed, and a call without a side effect.
const withUndo = { manager: { Approve: { run: ask, undo } } };
expectError(serve(expense, { role: "manager", actions: withUndo }));
serve(resale, { role: "provider", actions: { provider: { Sale: { Paid: ask } } } });

// An inline `undo`.
declare const inputs: NonNullable<(typeof saga)["~types"]>["device"];
expectError(serve(saga, { role: "agency", inputs }));
serve(saga, { role: "agency", inputs, store: false });

const client = { url: "ws://localhost", params: { cents: 30 } };
connect(expense, { ...client, ...approving });
expectError(connect(expense, { ...client, ...paying }));
expectError(connect(expense, { ...client, role: "manager", actions: withUndo }));
connect(expense, { ...client, ...paying, folder: "sessions" });
expectError(connect(expense, { ...client, ...paying, folder: false }));
connect(expense, { ...client, ...paying, folder: false, onOrphan });
connect(expense, { ...client, role: "finance", actions: undoing, folder: false });
connect(expense, {
  ...client,
  role: "finance",
  actions: {
    finance: {
      Payout: { run: ({ params }) => params.cents, undo: (cents) => cents + 1 },
      Done: ask,
    },
  },
  folder: false,
});
