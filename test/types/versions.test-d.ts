/** Which versions one listener can serve, and what its code then knows. */
import { expectAssignable, expectError, expectType } from "tsd";
import type { Handler, Home } from "../../hosts/device/index.ts";
import { trialOf } from "../../runtime/simulator/index.ts";
import type { Trial, TrialFor } from "../../runtime/simulator/index.ts";
import type { Agreed, RoleActions } from "../../dsl/index.ts";
import type { Protocol } from "../../dsl/application/protocol.ts";
import { withVersions } from "../../runtime/index.ts";
import type { DeviceAgent, Participants } from "../../runtime/index.ts";
import { sale } from "../contracts/shop/generated/sale.protocol.ts";
import { customer, order, shop } from "../contracts/versions/served.ts";
import { greet as greet1 } from "../contracts/versions/v1/generated/greet.protocol.ts";
import { order as v1 } from "../contracts/versions/v1/generated/order.protocol.ts";
import { greet as greet2 } from "../contracts/versions/v2/generated/greet.protocol.ts";
import { greet as hostOnly } from "../contracts/versions/v2/generated/greet.host.protocol.ts";
import { order as v2 } from "../contracts/versions/v2/generated/order.protocol.ts";

declare const agent: DeviceAgent;
type Shop = RoleActions<typeof order, "shop">;

// A defaulted parameter is always there. A step that one version lacks can be absent.
expectAssignable<Shop>({
  ...shop,
  Ship: ({ params, Wrap, Coupon, Address }) => {
    expectType<number>(params.copies);
    expectType<Agreed<string> | undefined>(Wrap);
    expectType<Agreed<string> | undefined>(Coupon);
    expectType<Agreed<string>>(Address);
    return "";
  },
});
expectType<number | undefined>(agent.invitations(order).now()[0]?.session.params.copies);

// The actions of every version are required, and no others are taken.
const starting = { participants: { customer: "ann", shop: "bob" }, params: { item: "tea" } };
agent.start(order, { ...starting, actions: { customer } });
expectError(agent.start(order, { ...starting, actions: { customer: { Address: () => "" } } }));
expectError<Shop>({ Quote: () => 1, Stock: () => "", Ship: () => "" });
expectError<Shop>({ ...shop, Coupon: () => "" });
expectError<Shop>({ ...shop, Quote: () => "free" });

// Inline versions take the inputs of all.
const greeting = { participants: { host: "ann", guest: "bob" }, params: { name: "Bob" } };
const greet = withVersions(greet2, greet1);
agent.start(greet, { ...greeting, inputs: { greeting: "Hi", log: () => true } });
expectError(agent.start(greet, { ...greeting, inputs: { greeting: "Hi" } }));
// An input that the current version has dropped can be given, and release 0.2 did not require it.
const dropped = withVersions(greet1, greet2);
agent.start(dropped, { ...greeting, inputs: { greeting: "Hi" } });
agent.start(dropped, { ...greeting, inputs: { greeting: "Hi", log: () => true } });
expectError(agent.start(dropped, { ...greeting, inputs: { greeting: "Hi", log: 1 } }));

// The protocol of one role stays that.
expectType<"host" | undefined>(withVersions(hostOnly, greet1)["~role"]);

// Lists, nesting, and calls in a contract.
expectAssignable<RoleActions<typeof nested, "shop">>(shop);
declare const list: readonly (typeof v1)[];
const nested = withVersions(v2, withVersions(v2, ...list), v1);
const sales = withVersions(sale, sale);
declare const seller: RoleActions<typeof sale, "shop">;
expectAssignable<RoleActions<typeof sales, "shop">>(seller);

export function generic<Params, Who extends Participants, Device, Result>(
  now: Protocol<Params, Who, Device, Result>,
  then: Protocol<Params, Who, Device, Result>,
): Protocol<Params, Who, Device, Result> {
  return withVersions(withVersions<Params, Who, Device, Result>(now, then), then);
}

type Pair = { readonly a: string; readonly b: string };
declare function version<
  Params,
  Input = Params,
  Device = unknown,
  Result = string,
  Who extends Participants = Pair,
>(): Protocol<Params, Who, Device, Result, Input>;

withVersions(
  version<{ at: Date; size: { n: number } }, { at: string; size: { n?: number } }>(),
  version<{ at: Date; size: object }, { at: string; size: object }>(),
);
withVersions(version<{ n: number }, { n?: number }>(), version<object>());
expectError(withVersions(version<{ item: string; n: number }>(), version<{ item: string }>()));
expectError(withVersions(version<{ n: number }, { n?: number }>(), version<{ n: string }>()));
expectError(withVersions(version<object>(), version<object, object, unknown, number>()));
expectError(
  withVersions(
    version<object, object, { key: string }>(),
    version<object, object, { key: number }>(),
  ),
);
expectError(
  withVersions(version<object>(), version<object, object, unknown, string, { a: string }>()),
);

// The payload that an inline version sends is not in its type, so a private check must narrow it.
declare const inline: Protocol<
  NonNullable<(typeof v2)["~types"]>["params"],
  NonNullable<(typeof v2)["~types"]>["participants"],
  unknown,
  NonNullable<(typeof v2)["~types"]>["result"]
>;
const upgraded = withVersions(v2, inline);
type Check = NonNullable<RoleActions<typeof upgraded, "shop">["Address"]>["accept"];
declare const checked: Parameters<Check>[0];
expectType<unknown>(checked);

// Generic code that was written for release 0.2.
export function serveBoth<P, W extends Participants, D, R>(
  home: Home,
  versions: readonly [Protocol<P, W, D, R>, Protocol<P, W, D, R>],
  handler: Handler<P, W, D, R>,
): void {
  home.handle(withVersions(versions[0], versions[1]), handler);
}
export const trialFrom = <S extends Trial["scripts"]>(trial: TrialFor<S>): Trial => trialOf(trial);
const withOwnActions = { ...greeting, inputs: { greeting: "Hi" }, actions: { retry: 1 } };
agent.start(greet1, withOwnActions);
