/** Prompts narrow on their step, and a run's values have the types of their steps. */
import { expectAssignable, expectError, expectType } from "tsd";
import type { Home } from "../../hosts/device/index.ts";
import { ask, connect } from "../../hosts/client/index.ts";
import type { ClientRun, PromptOf } from "../../hosts/client/index.ts";
import { useRun } from "../../hosts/react/index.ts";
import type { ProtocolError } from "../../dsl/index.ts";
import type { SessionRun } from "../../runtime/index.ts";
import type { council } from "../contracts/council/generated/council.protocol.ts";
import { form } from "../contracts/people/generated/form.protocol.ts";
import { bank } from "../contracts/shop/actions.ts";
import { sale } from "../contracts/shop/generated/sale.protocol.ts";

declare const home: Home;
const customer = { "Counter | Leave | Order": ask, Counter: ask, Order: { run: ask } };
const run = connect(sale, {
  url: "",
  role: "customer",
  params: { item: "" },
  actions: { customer },
});

for await (const prompt of run.prompts()) {
  expectType<"Counter | Leave | Order" | "Counter" | "Order">(prompt.step);
  expectType<number | undefined>(prompt.deadline);
  expectError(prompt.answer("Order"));
  if (prompt.step === "Counter | Leave | Order") {
    expectType<number>(prompt.context.Quote.cents);
    expectType<Promise<void>>(prompt.answer("Order"));
    expectError(prompt.answer("Buy"));
    expectError(prompt.context.Order);
  }
  if (prompt.step === "Order") {
    await prompt.answer({ address: "Elm Street" });
    expectError(prompt.answer({ address: 12 }));
  }
}

// A step in a call has both labels, and the callee's context.
home.handle(sale, () => ({
  actions: { bank: { Pay: { ...bank.Pay, Charge: ask } } },
  onRun: async ({ prompts }) => {
    for await (const prompt of prompts()) {
      if (prompt.step !== "Pay.Charge") continue;
      expectType<"bank">(prompt.role);
      expectType<number>(prompt.context.params.cents);
      await prompt.answer({ id: 1 });
    }
  },
}));
expectType<"Pay.Charge" | "Pay.Paid">(({} as PromptOf<typeof sale, "bank">).step);
declare const brief: Extract<PromptOf<typeof council>, { step: "Brief" }>;
expectType<string>(brief.context.to);

// A run still fits the types of programs that know no prompts.
const started = home.start(form, {
  participants: { visitor: "a", desk: "b" },
  actions: { desk: { Thanks: ask } },
});
expectAssignable<SessionRun<string>>(started);
expectAssignable<ClientRun<unknown>>(run);

// The hook narrows on its status.
const { status, prompt, result, error, values } = useRun(Math.random() > 0.5 ? run : undefined);
if (status === "asking") expectAssignable<PromptOf<typeof sale, "customer">>(prompt);
if (status === "done") expectAssignable<number>(result);
if (status === "failed") expectType<ProtocolError>(error);
expectType<number | undefined>(values.Quote?.cents);
expectType<number | undefined>(values.Counter?.cents);
expectType<string | undefined>(values.Shipped?.parcel);
expectError(values.Pack);
expectType<number | undefined>(useRun(started).values.Name?.euros);
expectType<boolean>(useRun(run).isStored);
expectType<boolean>(run.isReconnecting);
