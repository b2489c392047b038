/**
 * Makes the arguments of callbacks safe to log. The fields stay enumerable and the hooks are not, so an application can
 * still read, spread, clone and compare them.
 */
import { isPlainObject } from "./plain.ts";

const INSPECT = Symbol.for("nodejs.util.inspect.custom");

/** A session's `origin` and an invitation's `earlier` hold the params too. */
const PRIVATE: readonly string[] = [
  "user",
  "users",
  "credential",
  "request",
  "params",
  "origin",
  "earlier",
  "inputs",
  "brought",
];

/**
 * A copy that shows no private field, of its own or of its `session`, when it is printed or turned into JSON. An orphan's
 * JSON keeps its `answer`, which a queue of refunds needs.
 */
export function loggable<Value extends object>(value: Value): Value {
  const copy = printedWithout(value, [...PRIVATE, "answer"]);
  return Object.defineProperty(copy, "toJSON", { value: () => masked(copy, PRIVATE) });
}

/** A copy that prints without these fields. Its JSON is whole. */
export function printedWithout<Value extends object>(
  value: Value,
  names: readonly string[],
): Value {
  const copy = { ...value };
  return Object.defineProperty(copy, INSPECT, { value: () => masked(copy, names) });
}

function masked(value: object, names: readonly string[]): object {
  return Object.fromEntries(
    Object.entries<unknown>({ ...value }).map(([name, field]) => {
      if (name === "session" && isPlainObject(field)) return [name, masked(field, names)];
      return [name, field !== undefined && names.includes(name) ? "[redacted]" : field];
    }),
  );
}
