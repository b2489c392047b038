/** Exported types take the parameters that they were released with. */
import { expectAssignable, expectNotAssignable, expectType } from "tsd";
import { accepted } from "../../dsl/index.ts";
import type {
  Action,
  Ended,
  EventType,
  LabelOfResult,
  OnlyCheck,
  SessionRest,
} from "../../dsl/types.ts";

interface Site {
  step: { verb: "send"; label: "Quote"; by: "shop"; to: "buyer" };
  beside: "schema";
  scope: { part: ""; turn: unknown; loop: never };
  before: "Cart";
}

interface Passer<Role extends string> {
  name: "sale";
  own: { self: string };
  parts: { "": Record<Role, { Cart: string; Done: true }> };
  declared: { Quote: EventType<"Quote", number> };
  role: Role;
  uncounted: never;
}

type Quote = Action<"advice", { Cart: string }, number, Site, Passer<"shop">>;
expectAssignable<Quote>(({ Cart }) => Cart.length);
expectAssignable<Quote>({ run: async () => 1, undo: (cents) => expectType<number>(cents) });
expectNotAssignable<Quote>(() => "free");
expectNotAssignable<Quote>({ run: () => 1, accept: () => accepted });

type Check = OnlyCheck<"advice", Site, Passer<"buyer">>;
expectAssignable<Check>({
  accept: (cents, context) => {
    expectType<number>(cents);
    expectType<string>(context.Cart);
    expectNotAssignable<{ Done: true }>(context);
    return accepted;
  },
});
expectNotAssignable<Check>({ run: () => 1, accept: () => accepted });

declare const result: LabelOfResult<SessionRest & Ended, never, { Quote: number }, "Quote">;
expectType<"Quote">(result);
