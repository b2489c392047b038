import { expectAssignable, expectError, expectNotAssignable, expectType } from "tsd";
import * as v from "valibot";
import { z } from "zod";
import { choreography, event, everyone, many, one, type } from "../../dsl/index.ts";
import type { PayloadOf } from "../../dsl/index.ts";
import type { InputOf } from "../../dsl/model/event.ts";
import type { PayloadSchema } from "../../dsl/model/event.ts";
import { bytes, list, optional, record, secret, table, text } from "../../runtime/schema.ts";
import type { Schema, Secret } from "../../runtime/schema.ts";

declare const box: Secret<string>;

// Readers get a box; senders give a box or the plain value.
const Pin = event(
  "Pin",
  record({ pin: secret(text()), old: optional(list(secret(text()))) }),
  "device",
);
declare const pin: PayloadOf<typeof Pin>;
expectType<string>(pin.pin.reveal());
expectAssignable<InputOf<typeof Pin>>({ pin: "1", old: [box, "2"] });
expectAssignable<InputOf<typeof Pin>>(pin);
expectNotAssignable<InputOf<typeof Pin>>({ pin: 1, old: undefined });
expectNotAssignable<string>(box);

// In Zod, with an input type of its own.
const length = secret(z.string().transform((given) => given.length));
const Zod = event(
  "Zod",
  z.object({ length, more: z.array(z.optional(secret(bytes()))) }),
  "device",
);
declare const zod: PayloadOf<typeof Zod>;
expectType<number>(zod.length.reveal());
expectType<Uint8Array | undefined>(zod.more[0]?.reveal());
expectAssignable<InputOf<typeof Zod>>({ length: "abc", more: [new Uint8Array()] });
expectAssignable<InputOf<typeof Zod>>({ length: box, more: [] });
expectNotAssignable<InputOf<typeof Zod>>({ length: 3, more: [] });

const single = choreography("s", { roles: { a: one, b: one }, session: "Pin . Next", within: 5 });
const family = choreography("f", {
  roles: { a: one, m: many },
  session: "Pin*",
  within: 5,
  sealed: false,
});
const told = single.send("Pin", { by: "a", to: "b", event: Pin, sealed: true });
family.distribute("Pin", { by: "m", to: "m", schema: secret(text()), atLeast: 2, sealed: true });

expectError(single.broadcast("Pin", { by: "a", event: Pin }));
expectError(single.broadcast("Pin", { by: "a", schema: table(secret(text())) }));
expectError(single.send("Pin", { by: "a", to: "b", event: Zod }));
expectError(single.send("Pin", { by: "a", to: "b", schema: z.union([z.null(), length]) }));
expectError(family.collect("Pin", { by: "m", event: Pin, atLeast: 2 }));
expectError(family.distribute("Pin", { by: "m", to: "a", event: Pin, atLeast: 2 }));

// A box fits no plain field, sealed or not.
told.broadcast("Next", { by: "b", schema: text(), payload: ({ Pin: p }) => p.pin.reveal() });
expectError(told.broadcast("Next", { by: "b", schema: text(), payload: ({ Pin: p }) => p.pin }));
expectError(
  told.send("Next", { by: "b", to: "a", schema: text(), sealed: true, payload: () => box }),
);

// Neither results nor params.
const held = told.local("Next", { at: everyone, action: ({ Pin: p }) => new Map([[1, p.pin]]) });
held.returns("nothing");
expectError(held.returns("Next"));
expectError(held.returns("Pin"));
expectError(choreography("p", { roles: { a: one }, session: "A", params: secret(text()) }));
expectError(
  choreography("p", { roles: { a: one }, session: "A", params: type<{ pin?: Secret<string> }>() }),
);
const callee = choreography("c", {
  roles: { x: one },
  session: "A",
  params: record({ pin: text() }),
  within: 5,
  sealed: false,
})
  .broadcast("A", { by: "x" })
  .returns("nothing");
expectError(
  told.call("Next", { choreography: callee, roles: { x: "a" }, params: () => ({ pin: box }) }),
);

// Types that say nothing, and type parameters, count as clear.
single.broadcast("Pin", { by: "a", schema: z.any() });
single.broadcast("Pin", { by: "a", schema: z.json() });
export const ofValue = <T>(schema: Schema<T>) =>
  choreography("g", { roles: { a: one }, session: "A", params: schema, within: 5 })
    .broadcast("A", { by: "a", event: event("A", schema, "device") })
    .returns("A");
export const ofSchema = <S extends PayloadSchema<unknown>>(schema: S) =>
  single.send("Pin", { by: "a", to: "b", schema });

// A secret nests in Valibot.
const Nested = event(
  "Nested",
  v.object({ keys: v.array(secret(v.string())), old: v.optional(secret(z.int())) }),
  "device",
);
declare const nestedKeys: PayloadOf<typeof Nested>;
expectType<Secret<string>[]>(nestedKeys.keys);
expectType<number | undefined>(nestedKeys.old?.reveal());
expectAssignable<InputOf<typeof Nested>>({ keys: [box, "2"], old: 1 });
expectNotAssignable<InputOf<typeof Nested>>({ keys: [1] });

// A generic fragment sends a secret of its type parameter, and computes a value of that type.
export function handOver<T>(schema: z.ZodType<T, T>) {
  const sealed = { by: "a", to: "b", sealed: true } as const;
  return choreography("hand-over", {
    roles: { a: one, b: one },
    session: "Whole . Field . Open . Use",
    within: 5,
    device: type<{ value: T }>(),
    rerun: true,
  })
    .send("Whole", { ...sealed, schema: secret(schema), payload: ({ device }) => device.value })
    .send("Field", {
      ...sealed,
      schema: z.object({ value: secret(schema) }),
      payload: ({ device }) => ({ value: device.value }),
    })
    .local("Open", { at: "b", action: ({ Field }): T => Field.value.reveal() })
    .local("Use", { at: "b", action: ({ Whole, Open }): T[] => [Whole.reveal(), Open] })
    .returns("nothing");
}
