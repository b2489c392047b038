/** A payload has its schema's input type, and must have an encoding. */
import { choreography, event, one, type } from "../../../dsl/index.ts";
import type { PayloadSchema } from "../../../dsl/types.ts";
import { AbortDkdSession as abort } from "../../../protocols/dkd/events.ts";

declare function schema<Output, Input = Output>(): PayloadSchema<Output, Input>;

const Price = event("Price", schema<number, string>(), "device");
const Tags = event("Tags", schema<{ tags: Set<string> }>(), "device");
const open = choreography("values", { roles: { a: one, b: one }, session: "Say", params: type<object>(), abort });
const tags = new Set<string>();

open.broadcast("Say", { by: "a", event: Price, payload: () => "5", within: 1, once: true });
open.broadcast("Say", { by: "a", event: Price, payload: () => 500, within: 1 }); // mistake
open.broadcast("Say", { by: "a", event: Tags, payload: () => ({ tags }), within: 1 }); // mistake
open.local("Say", { at: "a", action: () => 1, once: false }); // mistake
