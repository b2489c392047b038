/** Makes the arguments of callbacks safe to log. */
import { isPlainObject } from "./plain.ts";

export const INSPECT = Symbol.for("nodejs.util.inspect.custom");

/** A session's `origin` and an invitation's `earlier` hold the params too, and a run's `~progress` its values. */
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
  "answer",
  "~progress",
];

/**
 * A copy that prints without these fields, of its own or of its `session`. Its JSON and its copies are whole, because
 * applications store them.
 */
export function loggable<Value extends object>(
  value: Value,
  names: readonly string[] = PRIVATE,
): Value {
  return redacted({ ...value }, names);
}

/** As `loggable`, without a copy: for an object with getters. */
export function redacted<Value extends object>(
  value: Value,
  names: readonly string[] = PRIVATE,
): Value {
  return Object.defineProperty(value, INSPECT, { value: () => masked(value, names) });
}

/** For a callback that may be a logger, which can serialise or merge the fields. The private ones can only be read by name. */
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
