/**
 * Placeholders for the code that a contract leaves out. A contract is a choreography without the
 * functions that only one role runs; each role passes those at run time.
 */
import { ProtocolError } from "../errors/errors.ts";

/** Used by generated scripts: marks a step whose function the role passes at run time, in `actions`. @tier internal */
export const passedAction: (context: unknown) => never = /* @__PURE__ */ Object.assign(
  (): never => {
    throw new ProtocolError({
      code: "InvalidInput",
      what: "the step has no action",
      todo: "Run the protocol with the role's actions",
    });
  },
  { isPassed: true },
);

/**
 * Returns whether `code` is the `passedAction` placeholder. It tests a field, not identity, so that
 * it also recognizes the generator's source form and other copies of this package.
 */
export function isPassed(code: unknown): boolean {
  const isObject = typeof code === "function" || (typeof code === "object" && code !== null);
  return isObject && "isPassed" in code;
}

/** The name of the event that a device writes on abort, unless the header declares another. */
export const standardAbort = "Abort";
