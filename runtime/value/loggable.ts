/** Makes the arguments of callbacks safe to log. */
import { isPlainObject } from "./plain.ts";

export const INSPECT = Symbol.for("nodejs.util.inspect.custom");

/**
 * The fields to redact from logs. A session's `origin` and an invitation's `earlier` contain the
 * params, and a run's `~progress` contains its values.
 */
const PRIVATE: readonly string[] = [
  "user",
  "users",
  "credential",
  "request",
  "params",
  "origin",
  "earlier",
  "inputs",
  "answer",
  "~progress",
];

/**
 * Returns a copy that hides the named fields, also in its `session`, when Node prints it. Its JSON
 * and its copies stay complete, because applications store them.
 */
export function loggable<Value extends object>(
  value: Value,
  names: readonly string[] = PRIVATE,
): Value {
  return redacted({ ...value }, names);
}

/** Like `loggable`, but modifies the object in place, so that its getters survive. */
export function redacted<Value extends object>(
  value: Value,
  names: readonly string[] = PRIVATE,
): Value {
  return Object.defineProperty(value, INSPECT, { value: () => masked(value, names) });
}

/**
 * Like `loggable`, but also makes the private fields non-enumerable, because a logger may serialise
 * or merge the object.
 */
export function forLoggers<Value extends object>(value: Value): Value {
  const copy = loggable(value);
  for (const name of PRIVATE)
    if (Object.hasOwn(copy, name)) Object.defineProperty(copy, name, { enumerable: false });
  return copy;
}

function masked(value: object, names: readonly string[]): object {
  return Object.fromEntries(
    Object.entries<unknown>({ ...value }).map(([name, field]) => {
      if (name === "session" && isPlainObject(field)) return [name, masked(field, names)];
      return [name, field !== undefined && names.includes(name) ? "[redacted]" : field];
    }),
  );
}
