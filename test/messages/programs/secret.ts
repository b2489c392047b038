/** Secrets outside sealed steps. */
import { z } from "zod";
import { choreography, event, many, one } from "../../../dsl/index.ts";
import { bytes, list, optional, record, secret } from "../../../runtime/schema.ts";

const Key = event("Key", record({ key: secret(bytes(32)) }), "device");
const Keys = record({ keys: optional(list(secret(bytes()))) });
const Pin = z.object({ pin: secret(z.string()) });
const Plain = record({ key: bytes(32) });

const single = choreography("s", { roles: { a: one, b: one }, session: "Key . Next", within: 5 });
single.broadcast("Key", { by: "a", event: Key }); // mistake
single.send("Key", { by: "a", to: "b", schema: Pin }); // mistake

const family = choreography("f", { roles: { a: one, m: many }, session: "Key*", within: 5, sealed: false });
family.collect("Key", { by: "m", schema: Keys, atLeast: 2 }); // mistake
family.distribute("Key", { by: "m", to: "a", event: Key, atLeast: 2 }); // mistake

const told = single.send("Key", { by: "a", to: "b", event: Key, sealed: true });
told.broadcast("Next", { by: "b", schema: Plain, payload: (known) => known.Key }); // mistake
told.broadcast("Next", { by: "b" }).returns("Key"); // mistake

choreography("p", { roles: { a: one }, session: "Key", params: Pin }); // mistake
