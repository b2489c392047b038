/** Counters of relationships. */
import { counter } from "./generated/count.counter.ts";
import { voter } from "./generated/count.voter.ts";

export { count } from "./choreography.ts";
export { count as countProtocol } from "./generated/count.protocol.ts";
export { countParams } from "./context.ts";
export type { CountParams, CountedValues } from "./context.ts";
export * from "./events.ts";

/** The local scripts of counting on, by role. */
export const countScripts = Object.freeze({ counter, voter });
