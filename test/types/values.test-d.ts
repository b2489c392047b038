/** Senders give a schema's input type; every device reads its output type. */
import { type as ark } from "arktype";
import { expectAssignable, expectError, expectNotAssignable, expectType } from "tsd";
import * as v from "valibot";
import { z } from "zod";
import { choreography, event, everyone, one, type } from "../../dsl/index.ts";
import type { ActionContext, ProtocolOf } from "../../dsl/index.ts";
import type { InputOf } from "../../dsl/model/event.ts";
import type { CommonContext, EventType, PayloadSchema } from "../../dsl/types.ts";
import type { DeviceAgent } from "../../runtime/index.ts";
import { Abort as abort } from "./events.ts";

const price = z.object({ n: z.string().transform(Number), unit: z.string().default("EUR") });
const Zod = event("Zod", price, "device");
const Valibot = event(
  "Valibot",
  v.object({ n: v.pipe(v.string(), v.transform(Number)) }),
  "device",
);
const Ark = event("Ark", ark({ n: "string.numeric.parse" }), "device");
const roles = { a: one, b: one };
const open = choreography("p", { roles, session: "Say . Out", params: price, abort });
const by = { by: "a", within: 1 } as const;

open.broadcast("Say", { ...by, event: Valibot, payload: () => ({ n: "5" }) });
open.broadcast("Say", { ...by, event: Ark, payload: () => ({ n: "5" }) });
expectError(open.broadcast("Say", { ...by, event: Zod, payload: () => ({ n: 5 }) }));
expectError(open.broadcast("Say", { ...by, event: Valibot, payload: () => ({ n: 5 }) }));
expectError(open.broadcast("Say", { ...by, event: Ark, payload: () => ({ n: 5 }) }));

const p = open
  .broadcast("Say", { ...by, event: Zod, payload: () => ({ n: "5" }), once: true })
  .local("Out", {
    at: everyone,
    action: ({ Say, params, idempotencyKey }) => {
      expectType<string>(idempotencyKey);
      expectType<string>(params.unit);
      return Say.n * params.n;
    },
  })
  .returns("Out");

// Params, of a session and of a call.
declare const agent: DeviceAgent;
declare const protocol: ProtocolOf<typeof p>;
const participants = { a: "a", b: "b" } as const;
agent.start(protocol, { participants, params: { n: "5" } });
expectError(agent.start(protocol, { participants, params: { n: 5 } }));
expectType<number | undefined>(agent.invitations(protocol).now().at(0)?.session.params.n);
const caller = choreography("q", {
  roles,
  session: "Sub",
  params: type<object>(),
  abort,
  sealed: false,
});
caller.call("Sub", { choreography: p, roles: participants, params: () => ({ n: "5" }) });
expectError(caller.call("Sub", { choreography: p, roles: participants, params: () => ({ n: 5 }) }));

// Values that can be sent, and values that cannot.
type Sent<Output, Input = Output> = InputOf<EventType<"E", Output, Input>>;
type Json = string | Json[] | { [key: string]: Json };
expectAssignable<Sent<{ at: Date; n: bigint; any: unknown }>>({
  at: new Date(),
  n: BigInt(5),
  any: 1,
});
expectAssignable<Sent<Json>>({ a: ["x"] });
expectAssignable<Sent<Set<string>, string[]>>(["x"]);
expectAssignable<Sent<{ unused?: () => void }>>({});
expectAssignable<Sent<readonly string[], string[]>>(Object.freeze(["forwarded"]));
expectNotAssignable<Sent<{ a: { f: () => void }[] }>>({ a: [{ f: () => undefined }] });
expectNotAssignable<Sent<{ m: Map<string, number> }>>({ m: new Map<string, number>() });
expectNotAssignable<Sent<{ r: RegExp }>>({ r: /x/ });

// Declarations that name only the output type still compile.
expectAssignable<EventType<"Zod", { n: number; unit: string }>>(Zod);
export const declared = <T>(schema: PayloadSchema<T>): EventType<"E", T> =>
  event("E", schema, "device");

// A test can build a context by hand.
const common = { params: {}, session: "00", participants: {}, idempotencyKey: "key" };
declare const own: Pick<ActionContext<object, null>, "entropy" | "signal" | "account">;
expectAssignable<CommonContext<object>>(common);
expectAssignable<ActionContext<object, null>>({
  ...common,
  ...own,
  device: null,
  self: "a",
  epoch: 0,
});

// `entropy` binds strings too, and a hand-built one that takes only bytes still fits.
own.entropy("mask", "receiver", new Uint8Array(), { shared: true });
declare const bytesOnly: (purpose: string, ...bound: Uint8Array[]) => () => Uint8Array;
expectAssignable<typeof own.entropy>(bytesOnly);
