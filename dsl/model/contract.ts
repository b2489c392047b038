/** What stands in a contract's steps for the code that it leaves out. */
import { ProtocolError } from "../errors/errors.ts";

/** Used by generated scripts: marks a step whose function the role passes at run time, in `actions`. */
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

/** By a field, so that it also holds for the marker of another copy of this package, and for its source text. */
export function isPassed(code: unknown): boolean {
  const isObject = typeof code === "function" || (typeof code === "object" && code !== null);
  return isObject && "isPassed" in code;
}

/** The name of the event that a device writes on abort, unless the head declares one. */
export const standardAbort = "Abort";
