/** Observes which facts a user function reads from its context, through any helper. */
import { boundedCache } from "../../bounded-cache.ts";
import type { Facts } from "../../interpreter/instruction.ts";

const READ = Symbol("read");

interface Watched {
  readonly [READ]: { read(label: string): unknown };
}

/** By label. A new getter for each context would make V8 keep the context in a slow form, and for long. */
const getters = boundedCache<() => unknown>(1024);

/**
 * A copy of `context` that calls `onRead` when one of `labels` is read, directly or from `last`.
 *
 * @param withAbsent whether finding that the context lacks a label is a read too
 */
export function watchReads(
  context: Facts,
  labels: ReadonlySet<string>,
  onRead: (label: string) => void,
  withAbsent = false,
): Facts {
  if (labels.size === 0) return context;
  const watched = watchedCopy(context, labels, onRead, withAbsent);
  const { last } = context;
  if (typeof last === "object") {
    // `last` omits absent values, and finding a value absent is a read too.
    const value = Object.freeze(watchedCopy({ ...last }, labels, onRead, true));
    Object.defineProperty(watched, "last", { value });
  }
  return Object.freeze(watched);
}

function watchedCopy(
  facts: Facts,
  labels: ReadonlySet<string>,
  onRead: (label: string) => void,
  withAbsent: boolean,
): Facts {
  const [copy, names] = [{}, new Set<string>()];
  const watch = (label: string, enumerable: boolean): void => {
    names.add(label);
    const get = getters.getOrMake(label, () => getterOf(label));
    Object.defineProperty(copy, label, { get, enumerable, configurable: true });
  };
  // Copying descriptors leaves lazy getters such as `signal` unread.
  for (const key of Reflect.ownKeys(facts)) {
    if (typeof key === "string" && labels.has(key)) watch(key, true);
    else if (key !== READ)
      Object.defineProperty(copy, key, {
        ...Reflect.getOwnPropertyDescriptor(facts, key),
        configurable: true,
      });
  }
  if (withAbsent) for (const label of labels) if (!names.has(label)) watch(label, false);
  // The facts may be a watched copy too, whose getters this one then has.
  const read = (label: string): unknown => {
    if (names.has(label)) onRead(label);
    return facts[label];
  };
  return Object.defineProperty(copy, READ, { value: { read } });
}

function getterOf(label: string): () => unknown {
  return function (this: Watched): unknown {
    return this[READ].read(label);
  };
}
