/**
 * State and class identity that all copies of this package in one process share. Next.js, for
 * example, loads one copy for route handlers and another for pages.
 */

/**
 * Returns the process-wide value stored under `name`, which is `initial` on the first call.
 * @param name needs a new number whenever the value's type changes, because a copy can be of
 * another version
 */
export function acrossCopies<Value>(name: `${string}.${number}`, initial: Value): Value;
export function acrossCopies(name: string, initial: unknown): unknown {
  const key = Symbol.for(`aura-choreography.${name}`);
  if (!(key in globalThis)) Reflect.defineProperty(globalThis, key, { value: initial });
  const shared: unknown = Reflect.get(globalThis, key);
  return shared ?? initial;
}

/** Lets `instanceof` accept the instances of this class's other copies. Subclasses keep the usual test. */
export function recogniseCopies(owner: { readonly prototype: object }, name: string): void {
  const mark = Symbol.for(`aura-choreography.${name}`);
  Object.defineProperty(owner.prototype, mark, { value: true });
  Object.defineProperty(owner, Symbol.hasInstance, {
    value(this: unknown, value: unknown): boolean {
      if (this !== owner) return Function.prototype[Symbol.hasInstance].call(this, value);
      return typeof value === "object" && value !== null && mark in value;
    },
  });
}
