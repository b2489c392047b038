/**
 * The only source of values for the code in `run/on-demand.ts`. If that code imported the runtime's modules, a bundler
 * would split them into shared chunks, which costs every page more than the code itself. So browser bundles replace this
 * module (see package.json) with one that imports nothing, and is given its values when it is loaded.
 */
export * from "./exports.ts";

/** Only the browser's version needs them. */
export const provide: (values: object) => void = () => undefined;
