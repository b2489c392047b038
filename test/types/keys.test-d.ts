/** Which keys a context has, and where it has their shares. */
import { expectAssignable, expectError, expectNotAssignable, expectType } from "tsd";
import { z } from "zod";
import { accepted, choreography, everyone, many, one, type } from "../../dsl/index.ts";
import type { PromptOf, ProtocolOf, RoleActions, Verdict } from "../../dsl/index.ts";
import type { Agreed, HeldKey, PublicPackage, SharedKey } from "../../index.ts";
import { withVersions } from "../../runtime/index.ts";

/** Accepts only a key without a share, and returns `result`. */
declare function shared<Key extends SharedKey, const Result>(
  key: Key & ("share" extends keyof Key ? never : unknown),
  result: Result,
): Result;
declare function held(key: HeldKey): number;
declare function generated<G>(choreography: G): ProtocolOf<G>;

const roles = { reader: one, holder: many };
const head = { roles, session: "Go", within: "1m", sealed: false } as const;
const go = { by: "reader", schema: z.int() } as const;

// The header takes distinct literals that are valid names, and not reserved.
choreography("k", { ...head, keys: ["a", "cold-vault-2", "a2345678901234567890123456789012"] });
expectError(choreography("k", { ...head, keys: ["a23456789012345678901234567890123"] }));
expectError(choreography("k", { ...head, keys: ["sig"] }));
expectError(choreography("k", { ...head, keys: ["vault", "dkd"] }));
expectError(choreography("k", { ...head, keys: ["link"] }));
expectError(choreography("k", { ...head, keys: [""] }));
expectError(choreography("k", { ...head, keys: ["2fa"] }));
expectError(choreography("k", { ...head, keys: ["coldVault"] }));
expectError(choreography("k", { ...head, keys: ["cold_vault"] }));
expectError(choreography("k", { ...head, keys: ["a", "b", "a"] }));
expectError(choreography("k", { ...head, keys: [] }));
expectError(choreography("k", { ...head, keys: "vault" }));
expectError(choreography("k", { ...head, keys: { vault: true } }));
expectError(choreography("k", { ...head, keys: [1] }));
expectError(choreography("k", { ...head, keys: [String(1)] }));
expectError(choreography("k", { ...head, keys: ["vault"].slice() }));

// A context has exactly the declared keys.
const plain = choreography("k", head);
const keyed = choreography("k", { ...head, keys: ["vault", "cold-vault"] });
keyed.local("Go", {
  at: "holder",
  action: ({ keys }) => {
    expectType<{ readonly vault: HeldKey; readonly "cold-vault": HeldKey }>(keys);
    expectType<Agreed<PublicPackage>>(keys.vault.publicPackage);
    expectAssignable<SharedKey>(keys.vault);
    expectType<boolean>(keys.vault.isHolder("phone"));
  },
});
expectError(keyed.local("Go", { at: "holder", action: ({ keys }) => keys.cellar }));
expectError(plain.local("Go", { at: "holder", action: ({ keys }) => keys }));
expectError(plain.local("Go", { at: everyone, action: ({ keys }) => keys }));

// Only a role's own action has the share.
expectError(keyed.local("Go", { at: "holder", action: ({ keys }) => shared(keys.vault, 1) }));
expectError(keyed.local("Go", { at: everyone, action: ({ keys }) => keys.vault.share }));
expectError(keyed.local("Go", { at: everyone, action: ({ keys }) => held(keys.vault) }));
expectError(keyed.broadcast("Go", { by: "holder", only: ({ keys }) => `${keys.vault.share}` }));
expectError(keyed.broadcast("Go", { ...go, until: ({ keys }) => new Date(`${keys.vault.share}`) }));
expectError(
  keyed.broadcast("Go", { ...go, accept: (_, { keys }) => (void keys.vault.share, accepted) }),
);

const inner = choreography("inner", {
  ...head,
  keys: ["vault"],
  device: type<number>(),
  rerun: true,
})
  .local("Go", { at: everyone, action: ({ keys }) => [expectType<"vault">(nameIn(keys))] })
  .returns("nothing");
declare function nameIn<Keys>(keys: Keys): keyof Keys;

choreography("all", {
  roles,
  session: "Go . Part* . Sum . Open . One . Deal* . Nap . Inner . { Yes | No }",
  keys: ["vault", "spare"],
  params: z.object({ n: z.int() }),
  within: ({ keys, params }) => shared(keys.vault, params.n),
  sealed: false,
})
  .broadcast("Go", {
    ...go,
    payload: ({ keys }) => held(keys.vault),
    undo: ({ keys }) => held(keys.vault),
    accept: (_, { keys }) => shared(keys.vault, accepted),
    until: ({ keys }) => shared(keys.vault, new Date(0)),
  })
  .collect("Part", {
    by: "holder",
    schema: z.int(),
    payload: ({ keys }) => held(keys.vault),
    accept: (_, { keys }) => shared(keys.vault, accepted),
    atLeast: ({ keys }) => shared(keys.vault, keys.vault.publicPackage.threshold),
    within: ({ keys }) => shared(keys.vault, 5),
  })
  .local("Sum", {
    at: everyone,
    combines: "Part",
    action: ({ keys, Part }) => shared(keys.vault, keys.vault.lagrange("a", Part)),
  })
  .local("Open", {
    at: everyone,
    combines: "Part",
    unblinds: true,
    action: ({ keys, self }) => shared(keys.vault, self),
  })
  .send("One", {
    by: "holder",
    to: "holder",
    only: ({ keys }) => shared(keys.vault, "a"),
    toOnly: ({ keys }) => shared(keys.vault, "b"),
    schema: z.int(),
    payload: ({ keys }) => held(keys.vault),
    accept: (_, { keys }) => shared(keys.vault, accepted),
  })
  .distribute("Deal", {
    by: "holder",
    to: "holder",
    schema: z.int(),
    payload: ({ keys }) => held(keys.vault),
    undo: ({ keys }) => held(keys.vault),
    accept: (_, { keys }) => shared(keys.vault, accepted),
    atLeast: ({ keys }) => shared(keys.vault, 2),
  })
  .wait("Nap", { at: everyone, epochs: ({ keys }) => shared(keys.vault, 1) })
  .call("Inner", {
    choreography: inner,
    roles: { reader: "reader", holder: "holder" },
    params: ({ keys }) => shared(keys.vault, {}),
    inputs: { reader: ({ keys }) => held(keys.spare), holder: ({ keys }) => held(keys.vault) },
  })
  .choice("Yes | No", {
    by: everyone,
    decide: ({ keys }) => shared(keys.vault, "Yes"),
    branches: {
      Yes: (b) => b.broadcast("Yes", { ...go, payload: ({ keys }) => held(keys.vault) }),
      No: (b) => b.broadcast("No", { by: "reader" }),
    },
  })
  .returns("nothing");

// Loops and races keep the difference.
const session = "rec Loop { first ( Bid || Due ) . { More . Loop | Stop } }";
choreography("nested", { roles, session, keys: ["vault"], within: "1m" })
  .rec("Loop", { atMost: ({ keys }) => shared(keys.vault, 3) }, (loop) =>
    loop
      .parallel(
        "Bid || Due",
        {
          Bid: (b) =>
            b.broadcast("Bid", {
              ...go,
              payload: ({ keys, turn }) => held(keys.vault) + turn,
              accept: (_, { keys, turn }) => (shared(keys.vault, turn) ? accepted : accepted),
            }),
          Due: (b) => b.wait("Due", { at: "reader", epochs: ({ keys }) => shared(keys.vault, 1) }),
        },
        { first: "reader" },
      )
      .choice("More | Stop", {
        by: "reader",
        decide: ({ keys }) => (held(keys.vault) > 0 ? "More" : "Stop"),
        branches: {
          More: (b) => b.broadcast("More", { by: "reader" }).again("Loop"),
          Stop: (b) => b.broadcast("Stop", { by: "reader" }),
        },
      }),
  )
  .returns("nothing");

// Passed actions have the share. A passed accept and a prompt do not.
const contract = keyed.broadcast("Go", go).returns("Go");
const protocol = generated(contract);
expectAssignable<RoleActions<typeof protocol, "reader">>({ Go: ({ keys }) => held(keys.vault) });
expectAssignable<RoleActions<typeof protocol, "holder">>({
  Go: { accept: (_, { keys }) => shared(keys.vault, accepted) },
});
declare const prompt: PromptOf<typeof protocol, "reader">;
expectType<1>(shared(prompt.context.keys.vault, 1));
expectType<string>(prompt.context.self);
declare const empty: PromptOf<ProtocolOf<typeof greeting>, "reader">;
const greeting = keyed.broadcast("Go", { by: "reader" }).returns("nothing");
expectType<1>(shared(empty.context.keys.vault, 1));

// A caller declares every key of its callee.
const players = { reader: "reader", holder: "holder" } as const;
const call = { choreography: contract, roles: players, params: () => ({}) };
const fewer = choreography("k", { ...head, keys: ["vault"] });
keyed.call("Go", call);
expectError(fewer.call("Go", call));
expectError(plain.call("Go", call));
expectError(plain.acquire("Go", { ...call, lock: "door" }));

// An action of several versions reads a key directly only if all of them declare it.
type Reads<Key extends string> = { Go: (context: { keys: Record<Key, HeldKey> }) => number };
const added = withVersions(protocol, generated(fewer.broadcast("Go", go).returns("Go")));
declare const readsVault: Reads<"vault">;
declare const readsCold: Reads<"cold-vault">;
expectAssignable<RoleActions<typeof added, "reader">>(readsVault);
expectNotAssignable<RoleActions<typeof added, "reader">>(readsCold);
expectAssignable<RoleActions<typeof added, "reader">>({
  Go: ({ keys }) => ("cold-vault" in keys ? held(keys["cold-vault"]) : 0),
});
const first = withVersions(protocol, generated(plain.broadcast("Go", go).returns("Go")));
expectNotAssignable<RoleActions<typeof first, "reader">>(readsVault);
expectAssignable<RoleActions<typeof first, "reader">>({
  Go: ({ keys }) => (keys && "vault" in keys ? held(keys.vault) : 0),
});
declare const asked: PromptOf<typeof first, "reader">;
expectError(asked.context.keys?.vault.share);

// A passed accept also runs in a version with inline code, whose type does not list its keys.
const inline = generated(plain.broadcast("Go", { ...go, payload: () => 1 }).returns("Go"));
const mixed = withVersions(protocol, inline);
declare function checks(payload: unknown, context: { keys: { vault: SharedKey } }): Verdict;
expectAssignable<RoleActions<typeof protocol, "holder">>({ Go: { accept: checks } });
expectNotAssignable<RoleActions<typeof mixed, "holder">>({ Go: { accept: checks } });
