/** Versions that one handler cannot serve, and actions that do not serve all versions. */
import { z } from "zod";
import { choreography, one, type } from "../../../dsl/index.ts";
import type { ProtocolOf, RoleActions } from "../../../dsl/index.ts";
import { withVersions } from "../../../runtime/index.ts";

const head = { roles: { a: one, b: one }, session: "Say", within: "10s", sealed: false } as const;
const open = { by: "a", to: "b", schema: z.string() } as const;
const say = { ...open, payload: () => "" } as const;
const passing = choreography("v", head).send("Say", open).returns("nothing");
const plain = choreography("v", head).send("Say", say).returns("nothing");
const needy = choreography("v", { ...head, params: z.object({ n: z.int() }) }).send("Say", say).returns("nothing");
const wider = choreography("v", { ...head, roles: { a: one, b: one, c: one } }).send("Say", say).returns("nothing");
const telling = choreography("v", head).send("Say", say).returns("Say");
const counting = choreography("v", head).send("Say", { ...open, schema: z.int() }).returns("nothing");
const keyed = choreography("v", { ...head, device: type<{ key: string }>(), rerun: true }).send("Say", say).returns("nothing");
const numbered = choreography("v", { ...head, device: type<{ key: number }>(), rerun: true }).send("Say", say).returns("nothing");
const longer = choreography("v", { ...head, session: "Pick . Say" }).local("Pick", { at: "a", result: type<string>() }).send("Say", open).returns("nothing");
declare function generated<G>(choreography: G): ProtocolOf<G>;
interface Counting extends ProtocolOf<typeof counting> {}
declare const earlier: Counting;

withVersions(generated(needy), generated(plain)); // mistake
withVersions(generated(wider), generated(plain)); // mistake
withVersions(generated(plain), generated(telling)); // mistake
withVersions(generated(keyed), generated(numbered)); // mistake
withVersions(generated(passing), earlier); // mistake

const both = withVersions(generated(longer), generated(passing));
export const few: RoleActions<typeof both, "a"> = { Say: () => "" }; // mistake
export const sure: RoleActions<typeof both, "a"> = { Pick: () => "", Say: ({ Pick }) => Pick.trim() }; // mistake
