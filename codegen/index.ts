/** The compiler: choreographies read from source, checked, projected, written as local scripts. */
export { generate } from "./generate.ts";
export type { GenerateOptions, GenerateOutcome, GenerateReport } from "./generate.ts";

export * from "./deprecated.ts";
