/**
 * Finds the `Repo` that uses an adapter. automerge-repo gives a network adapter no reference to it.
 * However, a `Repo` calls the adapter's `send` from within an event of its synchronizer, which is
 * an eventemitter3 emitter with the field `repo`. So `emit` is wrapped until that first call, only
 * to note the emitter, and is then restored.
 */
import type { Repo } from "@automerge/automerge-repo/slim";
import { EventEmitter } from "eventemitter3";
import { getOrMake } from "../../../runtime/get-or-make.ts";

export type RepoHandles = Pick<Repo, "handles">;

type Method = (this: unknown, ...args: readonly unknown[]) => unknown;

interface Wrapping {
  readonly original: Method;
  readonly noting: Method;
  readonly searches: Set<object>;
}

/** The wrapper of `emit` for each copy of eventemitter3, by its prototype. */
const wrappings = new WeakMap<object, Wrapping>();
let sender: RepoHandles | undefined;

/**
 * Starts a search, and returns the function that ends it. Called within an adapter's `send`, that
 * function returns the sending `Repo`, if it was found.
 * @param announce emits the adapter's `peer-candidate`
 */
export function searchForRepo(announce: () => void): () => RepoHandles | undefined {
  const prototype = emitterPrototypeIn(announce) ?? EventEmitter.prototype;
  const emit = ownValue(prototype, "emit");
  if (!isMethod(emit)) return () => undefined;
  const { original, noting, searches } = getOrMake(wrappings, prototype, () => wrap(emit));
  const replace = (from: Method, to: Method): void => {
    // `Reflect.set` does not throw if the application has frozen the prototype.
    if (searches.size === 0 && ownValue(prototype, "emit") === from)
      Reflect.set(prototype, "emit", to);
  };
  const search = {};
  replace(original, noting);
  searches.add(search);
  return () => {
    searches.delete(search);
    replace(noting, original);
    return sender;
  };
}

function wrap(original: Method): Wrapping {
  const noting: Method = function (...args) {
    const outer = sender;
    const repo = args[0] === "message" ? ownValue(this, "repo") : undefined;
    if (hasHandles(repo)) sender = repo;
    try {
      return Reflect.apply(original, this, args);
    } finally {
      sender = outer;
    }
  };
  return { original, noting, searches: new Set() };
}

/**
 * Runs `announce`, and returns the prototype of the copy of eventemitter3 that the `Repo` uses. An
 * import cannot give it, since the application may have its own automerge-repo. The `Repo` learns of
 * a peer in an async listener, which eventemitter3 invokes with `call` and the emitter. So `call` is
 * shadowed on async functions, only until `announce` returns.
 */
function emitterPrototypeIn(announce: () => void): object | undefined {
  const asyncFunctions = Reflect.getPrototypeOf(async () => undefined) ?? {};
  let emitter: unknown;
  function call(this: Method, self: unknown, ...args: readonly unknown[]): unknown {
    if (Array.isArray(ownValue(self, "adapters"))) emitter ??= self;
    return Reflect.apply(this, self, args);
  }
  // If a compiler has lowered async functions, this prototype is that of all functions.
  const isShadowed =
    !Object.hasOwn(asyncFunctions, "call") &&
    Reflect.defineProperty(asyncFunctions, "call", { value: call, configurable: true });
  try {
    announce();
  } finally {
    if (isShadowed) Reflect.deleteProperty(asyncFunctions, "call");
  }
  for (let at = emitter; isObject(at); at = Object.getPrototypeOf(at))
    if (at !== emitter && isMethod(ownValue(at, "emit"))) return at;
  return undefined;
}

/** Reads an own data property, so that no getter runs. */
function ownValue(target: unknown, name: string): unknown {
  return isObject(target) ? Object.getOwnPropertyDescriptor(target, name)?.value : undefined;
}

function hasHandles(repo: unknown): repo is RepoHandles {
  return isObject(repo) && "handles" in repo;
}

function isMethod(value: unknown): value is Method {
  return typeof value === "function";
}

function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null;
}
