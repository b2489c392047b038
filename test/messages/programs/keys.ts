/** Wrong names in `keys`, keys that are not declared, and shares outside a role's own action. */
import { z } from "zod";
import { accepted, choreography, everyone, many, one } from "../../../dsl/index.ts";
import type { HeldKey, PromptOf, ProtocolOf, RoleActions } from "../../../dsl/index.ts";
import { withVersions } from "../../../runtime/index.ts";

const head = { roles: { reader: one, holder: many }, session: "Go . Part*", within: "1m", sealed: false } as const;
const go = { by: "reader", schema: z.int() } as const;
const part = { by: "holder", schema: z.int(), atLeast: "all" } as const;
declare const names: string[];
declare function sign(key: HeldKey): number;
declare function generated<G>(choreography: G): ProtocolOf<G>;

choreography("k", { ...head, keys: ["vault", "sig"] }).broadcast("Go", { ...go, payload: ({ keys }) => sign(keys.vault) }); // mistake
choreography("k", { ...head, keys: ["Vault"] }); // mistake
choreography("k", { ...head, keys: ["vault", "vault"] }); // mistake
choreography("k", { ...head, keys: "vault" }).broadcast("Go", { ...go, payload: ({ keys }) => sign(keys.vault) }); // mistake
choreography("k", { ...head, keys: { vault: true } }).broadcast("Go", { ...go, payload: ({ keys }) => sign(keys.vault) }); // mistake
choreography("k", { ...head, keys: [] }); // mistake
choreography("k", { ...head, keys: names }); // mistake

const plain = choreography("k", head);
const keyed = choreography("k", { ...head, keys: ["vault"] });
plain.broadcast("Go", { ...go, payload: ({ keys }) => sign(keys.vault) }); // mistake
keyed.broadcast("Go", { ...go, payload: ({ keys }) => sign(keys.cellar) }); // mistake

keyed.local("Go", { at: everyone, action: ({ keys }) => keys.vault.share }); // mistake
keyed.local("Go", { at: everyone, action: ({ keys: { vault: { share } } }) => share }); // mistake
keyed.local("Go", { at: everyone, action: ({ keys }) => sign(keys.vault) }); // mistake
keyed.broadcast("Go", { by: "holder", only: ({ keys }) => String(keys.vault.share) }); // mistake
keyed.broadcast("Go", { ...go, until: ({ keys }) => new Date(keys.vault.share.length) }); // mistake
keyed.broadcast("Go", { ...go, accept: (_, { keys }) => (keys.vault.share ? accepted : accepted) }); // mistake
keyed.broadcast("Go", go).collect("Part", { ...part, atLeast: ({ keys }) => keys.vault.share.length }); // mistake

const contract = keyed.broadcast("Go", go).collect("Part", part).returns("Go");
const protocol = generated(contract);
export const holder: RoleActions<typeof protocol, "holder"> = {
  Go: { accept: (_, { keys }) => (keys.vault.share ? accepted : accepted) }, // mistake
  Part: ({ keys }) => sign(keys.vault),
};
export const shown = ({ context }: PromptOf<typeof protocol, "holder">) => context.keys.vault.share; // mistake

plain.call("Go", { choreography: contract, roles: { reader: "reader", holder: "holder" }, params: () => ({}) }); // mistake

const both = withVersions(protocol, generated(plain.broadcast("Go", go).collect("Part", part).returns("Go")));
export const either: RoleActions<typeof both, "holder"> = { Part: ({ keys }) => sign(keys.vault) }; // mistake
