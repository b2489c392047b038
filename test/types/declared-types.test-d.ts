/** A step's value behaves like its declared type wherever it is read, and a View is refused whatever its type. */
import { expectError, expectNotAssignable, expectType } from "tsd";
import { z } from "zod";
import { accepted, choreography, everyone, many, one } from "../../dsl/index.ts";
import type { Agreed, Collected, ProtocolOf, RoleActions, View } from "../../dsl/index.ts";
import { serve } from "../../hosts/server/index.ts";

const roles = { guest: one, bar: one, staff: many };
const size = z.enum(["small", "large"]);
type Size = z.infer<typeof size>;
const prices = { small: 3, large: 5 };
const drink = z.discriminatedUnion("kind", [
  z.object({ kind: z.literal("tea"), cups: z.int() }),
  z.object({ kind: z.literal("juice"), size }),
]);
const by = { by: "guest" } as const;
const absent = { by: "guest", onTimeout: "absent" } as const;

declare function agreedNumber(value: Agreed<number>): void;
declare function agreedString(value: Agreed<string>): void;
declare function agreedAnything(value: Agreed<unknown>): void;
declare function viewedSize(value: View<Size>): void;
declare function larger<T>(a: T, b: T): T;
const unmarked = <T>(value: Agreed<T> | View<T>): T => value;
export const widened = <T extends readonly Size[]>(sizes: Agreed<T>): Agreed<readonly Size[]> =>
  sizes;

const ordered = choreography("order", {
  roles,
  session:
    "Size . Tip . Iced . Kind . Points . Note . Table . Drink . Extra . Refill? . Vote* . Price . Bill",
  params: z.object({ size }),
  within: 5,
})
  .broadcast("Size", { ...by, schema: size })
  .broadcast("Tip", { ...by, schema: z.int() })
  .broadcast("Iced", { ...by, schema: z.boolean() })
  .broadcast("Kind", { ...by, schema: z.literal("tea") })
  .broadcast("Points", { ...by, schema: z.bigint() })
  .broadcast("Note", { ...by, schema: z.string().nullable() })
  .broadcast("Table", { ...by, schema: z.templateLiteral(["t", z.int()]) })
  .broadcast("Drink", { ...by, schema: drink })
  .broadcast("Extra", { ...by, schema: z.union([z.literal("none"), z.object({ cents: z.int() })]) })
  .broadcast("Refill", { ...absent, schema: size })
  .collect("Vote", { by: "staff", schema: size, atLeast: 2 })
  .local("Price", {
    at: everyone,
    action: ({ Size, params }) => prices[Size] + prices[params.size],
  });

const order = ordered
  .broadcast("Bill", {
    by: "bar",
    schema: z.int(),
    until: ({ Size, Tip }) => new Date(prices[Size] + Tip),
    accept: (_, { Size, Price }) => (expectType<Size>(Size), expectType<number>(Price), accepted),
    undo: ({ Size, Bill }) => (expectType<Size>(Size), expectType<number>(Bill)),
  })
  .returns("Price");
declare const protocol: ProtocolOf<typeof order>;

export const bar: RoleActions<typeof protocol, "bar"> = {
  Bill: (known) => {
    const { Size, Tip, Iced, Drink, Extra, Refill, Vote } = known;
    expectType<Size>(Size);
    expectType<number>(Tip);
    expectType<boolean>(Iced);
    expectType<"tea">(known.Kind);
    expectType<bigint>(known.Points);
    expectType<string | null>(known.Note);
    expectType<`t${number}`>(known.Table);
    expectType<Size | undefined>(Refill);
    expectType<`${Size} cup`>(`${Size} cup` as const);
    expectType<number>(larger(Tip, 5));

    const cups = (): number => {
      switch (Size) {
        case "small":
          return 1;
        case "large":
          return 2;
      }
    };
    const cost = (): number => {
      switch (Drink.kind) {
        case "tea":
          return Drink.cups;
        case "juice":
          return prices[Drink.size];
      }
    };
    let total = Tip;
    total += prices[Size] * cups() + cost() + (Extra === "none" ? 0 : Extra.cents);
    if (Refill !== undefined) total += prices[Refill];
    for (const { payload } of Vote) total += prices[payload];
    let isCold = Iced;
    isCold = !isCold;

    // Helpers that name the marks.
    agreedNumber(Tip);
    agreedString(Size);
    agreedAnything(Tip);
    agreedAnything(Drink);
    if (Refill !== undefined) viewedSize(Refill);
    expectType<Agreed<number>>(Tip);
    expectType<number>(unmarked(Tip));
    expectType<Collected<Size>>(unmarked(Vote));
    expectError(agreedAnything(Vote));
    return total;
  },
};

// Prompts, history and results.
const service = serve(protocol, {
  store: "sessions",
  role: ["bar"],
  actions: { bar },
  onPrompt: ({ context }) => expectType<Size>(context.Size),
  save: (result) => expectType<number>(result),
});
for (const entry of await service.history("id")) {
  if (entry.step === "Size") expectType<Size>(entry.value);
}

// No function that all devices compute reads a View, although a primitive has no mark.
const head = { roles, within: 5, sealed: false };
const name = { schema: z.string() };
const viewed = choreography("viewed", { ...head, session: "Sure . Maybe? . Look . Next" })
  .broadcast("Sure", { ...by, ...name })
  .broadcast("Maybe", { ...absent, ...name })
  .local("Look", { at: everyone, action: ({ Sure }) => Sure });
const member = { by: "staff", ...name } as const;
viewed.broadcast("Next", { ...member, only: ({ Sure, Look }) => Sure + Look });
expectError(viewed.broadcast("Next", { ...member, only: ({ Maybe }) => Maybe ?? "" }));
viewed.send("Next", { ...member, to: "bar", only: ({ Sure }) => Sure });
expectError(viewed.send("Next", { ...member, to: "bar", only: ({ Maybe }) => Maybe ?? "" }));
viewed.send("Next", { ...by, to: "staff", toOnly: ({ Sure }) => Sure });
expectError(viewed.send("Next", { ...by, to: "staff", toOnly: ({ Maybe }) => Maybe ?? "" }));
const sure = ({ Sure }: { readonly Sure: string }) => new Date(Sure);
const maybe = ({ Maybe }: { readonly Maybe: string | undefined }) => new Date(Maybe ?? 0);
viewed.wait("Next", { at: "bar", until: sure });
expectError(viewed.wait("Next", { at: "bar", until: maybe }));
expectError(viewed.broadcast("Next", { ...by, until: maybe }));
expectError(viewed.send("Next", { ...by, to: "bar", until: maybe }));
expectError(viewed.local("Next", { at: everyone, action: maybe }));
expectError(viewed.broadcast("Next", by).returns("Maybe"));

const gathered = choreography("gathered", { ...head, session: "Sure . Maybe? . Next*" })
  .broadcast("Sure", { ...by, ...name })
  .broadcast("Maybe", { ...absent, ...name });
const all = { by: "staff", atLeast: "all" } as const;
gathered.collect("Next", { ...all, until: sure });
expectError(gathered.collect("Next", { ...all, until: maybe }));
gathered.distribute("Next", { ...all, to: "bar", until: sure });
expectError(gathered.distribute("Next", { ...all, to: "bar", until: maybe }));

const chosen = choreography("chosen", { ...head, session: "Sure . Maybe? . { A | B }" })
  .broadcast("Sure", { ...by, ...name })
  .broadcast("Maybe", { ...absent, ...name });
const first = { by: "staff", only: () => "" } as const;
chosen.choice("A | B", {
  by: "staff",
  only: ({ Sure }) => Sure,
  branches: { A: (b) => b.broadcast("A", first), B: (b) => b.broadcast("B", first) },
});
expectError(
  chosen.choice("A | B", {
    by: "staff",
    only: ({ Maybe }) => Maybe ?? "",
    branches: { A: (b) => b.broadcast("A", first), B: (b) => b.broadcast("B", first) },
  }),
);

// A View stays one inside a loop, and after it.
const looped = choreography("looped", {
  ...head,
  session: "Maybe? . rec L { Next . Late? . L }",
}).broadcast("Maybe", { ...absent, ...name });
looped.rec("L", { until: "cancelled" }, (b) => {
  expectError(b.broadcast("Next", { ...by, until: maybe }));
  return b.broadcast("Next", by).broadcast("Late", absent).again("L");
});
const blocks = choreography("blocks", { ...head, session: "( Maybe? || Sure ) . Next" }).parallel(
  "Maybe || Sure",
  {
    Maybe: (b) => b.broadcast("Maybe", { ...absent, ...name }),
    Sure: (b) => b.broadcast("Sure", { ...by, ...name }),
  },
);
blocks.broadcast("Next", { ...by, until: sure });
expectError(blocks.broadcast("Next", { ...by, until: maybe }));

// An action can return a marked value, and one role's answer is agreed whatever it was computed from.
choreography("kept", { ...head, session: "Vote* . Kept . Use" })
  .collect("Vote", { by: "staff", schema: size, atLeast: 2 })
  .local("Kept", { at: "bar", action: ({ Vote }) => Vote })
  .local("Use", {
    at: "bar",
    action: ({ Kept }): Agreed<Collected<Size>> => {
      expectNotAssignable<string>(Kept);
      return Kept;
    },
  });

// A copy of a marked object is an ordinary object, and the mark is none of its keys.
declare const agreedOrder: Agreed<{ count: number }>;
declare const viewedOrder: View<{ count: number }>;
declare function agreedOnly(value: Agreed<{ count: number }>): void;
let copy = { ...agreedOrder };
copy = { count: copy.count + 1 };
[{ ...viewedOrder, fee: 1 }].push({ count: 2, fee: 0 });
declare const keys: [keyof typeof agreedOrder, keyof typeof viewedOrder];
expectType<["count", "count"]>(keys);
agreedOnly(agreedOrder);
expectError(agreedOnly({ ...agreedOrder, ...viewedOrder }));
expectError(agreedOnly({ ...agreedOrder, count: viewedOrder.count }));
