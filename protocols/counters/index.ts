/** The counter protocol, which issues unique sequence numbers. */
import { counter } from "./generated/count.counter.ts";
import { voter } from "./generated/count.voter.ts";
import { count as generatedCount } from "./generated/count.protocol.ts";

export { count } from "./choreography.ts";
export { countParams } from "./context.ts";
export type { CountParams, CountedValues } from "./context.ts";
export * from "./events.ts";

/** The local scripts of the counter protocol, by role. */
export const countScripts = Object.freeze({ counter, voter });

/** The generated protocol of the choreography `count`, which a device starts or joins. @tier advanced */
export const countProtocol: typeof generatedCount = generatedCount;
