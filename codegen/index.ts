/**
 * The entry point of the generator, which reads choreographies from source, checks and projects
 * them, and writes their scripts.
 */
export { generate } from "./generate.ts";
export type { GenerateOptions, GenerateReport } from "./generate.ts";
