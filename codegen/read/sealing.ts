/** Reads the option `sealed` of a step, which falls back on the header's. */
import { sealingOf } from "../../dsl/model/sealing.ts";
import type { Sealing } from "../../dsl/model/sealing.ts";
import type { Options } from "./calls.ts";
import type { Defaults } from "./contract.ts";
import { refuse } from "./source.ts";

export function readSealing(verb: string, options: Options, { sealed }: Defaults): Sealing {
  const own = options.has("sealed") ? options.boolean("sealed") : undefined;
  if (own === true && options.has("choreography")) {
    const todo = "Write sealed: true in the header of the called choreography, or on its steps";
    throw refuse(options.value("sealed"), "a call cannot seal its messages", todo, "AURA1020");
  }
  return sealingOf(verb, options.names, own, sealed);
}
