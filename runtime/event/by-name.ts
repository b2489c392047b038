/** A schema for maps whose keys users choose. Valibot's `record` drops the keys `constructor` and `prototype`. */
import * as v from "valibot";

/** Validates each value, and returns the map unchanged. */
export function byName<Value>(
  value: v.GenericSchema<Value>,
): v.GenericSchema<Record<string, Value>> {
  return v.custom<Record<string, Value>>(
    (map) =>
      typeof map === "object" &&
      map !== null &&
      Object.values(map).every((each) => v.is(value, each)),
  );
}
