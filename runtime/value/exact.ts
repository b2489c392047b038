/**
 * Describes a value as completely as JavaScript allows, for comparison with another device's value.
 * Unlike `canonicalText`, the description covers the order of Maps and Sets, the sign of zero and
 * all own properties, and reports hidden state. It runs only those getters of an instance that
 * return a private field, because other getters could change the value or read a clock.
 *
 * A description is a string: `{ b: [1], a: -0 }` gives `{"a":-0,"b":[1]}`. A part that cannot be
 * inspected, such as a function, gives `?`, and a cycle gives `^` with its distance to the object
 * that it repeats.
 *
 * Records on the ledger hash these texts, so they must not depend on class names or source code,
 * which bundlers change.
 */
import {
  hasTag,
  isArrayBuffer,
  isBytes,
  isDate,
  isError,
  isForeign,
  isMap,
  isNativePromise,
  isObjectPrototype,
  isRegExp,
  isSet,
} from "../../dsl/support/built-ins.ts";
import { toHex } from "../crypto/hash.ts";
import { isPlainObject } from "./plain.ts";
import { isSecret } from "./secret.ts";

export interface Description {
  readonly text: string;
  /**
   * A description of the state behind `toJSON` methods. It is separate from `text`, because it may
   * hold a device's settings or caches.
   */
  readonly detail: string;
  /**
   * True if `canonicalText` covers the whole value, which then has no Map, Set, instance of an
   * application's class, function, symbol or negative zero.
   */
  readonly isPlain: boolean;
  /**
   * True if the value holds no function, private field or other state that its description omits.
   */
  readonly isComplete: boolean;
}

/** The fields of a `Description` besides `text`, which are updated while that text is built. */
type Notes = { -readonly [Key in Exclude<keyof Description, "text">]: Description[Key] };

/**
 * When a value is described, relative to a shared computation: a step that every role runs and
 * whose results the devices compare. A role's private changes to a class instance must not make
 * those results differ, so an instance normally keeps its first description.
 *
 * - `recall`: outside such a step. A known instance is not inspected again.
 * - `before`: just before the step. The instance keeps its description, and its present state is
 *   noted.
 * - `after`: just after the step. The instance gets a new description if its state differs from the
 *   noted one.
 */
type Moment = "recall" | "before" | "after";

/**
 * The maximum number of instances to describe, because one may be a handle that reaches most of the
 * heap.
 */
const MAX_INSTANCES = 10_000;
const MAX_DEPTH = 200;

/** The properties in which JavaScript engines record where an error was thrown. */
const TRACE = /^(?:stack|fileName|sourceURL|(?:line|column)(?:Number)?)$/;

/** The remembered state of one class instance. */
interface InstanceRecord {
  /**
   * The instance's description for comparison with other devices: the first, or the one after the
   * last change by a shared computation.
   */
  readonly first: Description;
  /**
   * The class instance's description (text and detail) when it was last inspected, used to detect
   * mutation.
   */
  readonly latest: string;
  /** True if the role's own code has mutated the class instance. */
  readonly isTouched: boolean;
}

/**
 * Describes the values of one role. Class instances cannot be copied or frozen, so it remembers
 * each instance's first description.
 */
export class Describer {
  /** True once this describer has met a class instance in a value. */
  hasInstances = false;
  /**
   * True if a shared computation returned an instance that this role had mutated, so that the
   * computation's own changes may have been missed.
   */
  hasTouched = false;
  readonly #instances = new WeakMap<object, InstanceRecord>();
  readonly #ancestors: object[] = [];
  #moment: Moment = "recall";
  #instancesLeft = 0;

  describe(value: unknown, moment: Moment = "recall"): Description {
    this.#moment = moment;
    this.#instancesLeft = MAX_INSTANCES;
    this.#ancestors.length = 0;
    return buildDescription((notes) => this.#text(value, notes));
  }

  #text(value: unknown, notes: Notes): string {
    if (typeof value === "string") return JSON.stringify(value);
    if (typeof value === "bigint") return `${value}n`;
    if (typeof value === "function") return markHidden(notes);
    if (typeof value === "symbol" || Object.is(value, -0)) notes.isPlain = false;
    if (typeof value !== "object" || value === null)
      return Object.is(value, -0) ? "-0" : String(value);
    if (isBytes(value)) return `h'${toHex(value)}'`;
    if (isDate(value)) return `Date(${value.getTime()})`;
    const above = this.#ancestors.indexOf(value);
    if (above >= 0) return `^${this.#ancestors.length - above}`;
    if (this.#ancestors.length > MAX_DEPTH || this.#instancesLeft < 0) return markHidden(notes);
    this.#ancestors.push(value);
    const text = this.#container(value, notes);
    this.#ancestors.pop();
    return text;
  }

  #container(value: object, notes: Notes): string {
    const list = (items: Iterable<unknown>): string =>
      Array.from(items, (item) => this.#text(item, notes)).join();
    // Deep objects count like instances, since shared parts can have exponentially many paths.
    if (this.#ancestors.length > 16) this.#instancesLeft -= 1;
    if (Array.isArray(value)) return `[${list(value)}]`;
    if (isPlainObject(value)) return this.#fields(value, Reflect.ownKeys(value), notes);
    if (isSecret(value)) return `Secret(${list([value.reveal()])})`;
    notes.isPlain = false;
    if (isMap(value)) return `Map(${list(value)})`;
    if (isSet(value)) return `Set(${list(value)})`;
    const { text, detail, isComplete } = this.#remembered(value);
    notes.detail += detail;
    notes.isComplete &&= isComplete;
    return `<${text}>`;
  }

  #fields(owner: object, keys: readonly (string | symbol)[], notes: Notes): string {
    const sorted = keys.toSorted((a, b) => (String(a) < String(b) ? -1 : 1));
    const fields = sorted.flatMap((key) => {
      const field = tryRead(() => Reflect.get(owner, key));
      return field === undefined ? [] : `${this.#text(key, notes)}:${this.#text(field, notes)}`;
    });
    return `{${fields.join()}}`;
  }

  /**
   * Describes a class instance. It returns the instance's first description, unless a shared
   * computation has changed the instance since.
   */
  #remembered(instance: object): Description {
    const known = this.#instances.get(instance);
    if (known !== undefined && this.#moment === "recall") return known.first;
    this.hasInstances = true;
    this.#instancesLeft -= 1;
    const now = buildDescription((notes) => this.#instance(instance, notes));
    const latest = now.text + now.detail;
    const keepsDescription =
      known !== undefined && (this.#moment === "before" || known.latest === latest);
    const first = keepsDescription ? known.first : now;
    const isTouched = keepsDescription && (known.isTouched || known.latest !== latest);
    this.hasTouched ||= this.#moment === "after" && known?.isTouched === true;
    this.#instances.set(instance, { first, latest, isTouched });
    return first;
  }

  /**
   * Describes a class instance's current state as text: by its `toJSON` if it has one, and
   * otherwise by its fields.
   */
  #instance(instance: object, notes: Notes): string {
    const content = builtInContent(instance);
    if (content !== undefined) return this.#text(content, notes);
    const own = Reflect.ownKeys(instance).filter((key) => !isTrace(instance, key));
    const keys = own.filter(
      (key) => "value" in (Object.getOwnPropertyDescriptor(instance, key) ?? {}),
    );
    const { getters, hasHiddenState } = inspectClass(instance);
    const json = tryRead(() => invoke(instance, "toJSON"));
    const state = buildDescription((inner) => {
      const label = tryRead(() => invoke(instance, "toString"));
      const isEmpty = keys.length + getters.length === 0;
      if (hasHiddenState || isEmpty || keys.length < own.length) markHidden(inner);
      const fields = this.#fields(instance, [...new Set([...keys, ...getters])], inner);
      return this.#text(label, inner) + fields;
    });
    const text = json === undefined ? state.text : this.#text(json, notes);
    notes.detail += json === undefined ? state.detail : state.text + state.detail;
    notes.isComplete &&= json !== undefined || state.isComplete;
    return text;
  }
}

function buildDescription(write: (notes: Notes) => string): Description {
  const notes: Notes = { detail: "", isPlain: true, isComplete: true };
  const text = write(notes);
  return { ...notes, text };
}

/** Notes that a part of the value cannot be described, and returns its placeholder. */
function markHidden(notes: Notes): string {
  notes.isPlain = notes.isComplete = false;
  return "?";
}

/**
 * Returns the whole state of a built-in object whose properties differ between platforms, or
 * `undefined` for other objects.
 */
function builtInContent(instance: object): unknown {
  if (isArrayBuffer(instance)) return new Uint8Array(instance);
  if (isRegExp(instance)) return [String(instance), instance.lastIndex];
  if (hasTag(instance, "URL") || hasTag(instance, "URLSearchParams"))
    return invoke(instance, "toString");
  if (
    [Number, String, Boolean, BigInt, Symbol].some(
      (box) => instance instanceof box || isForeign(instance, box.name),
    )
  )
    return instance.valueOf();
  if (!ArrayBuffer.isView(instance)) return undefined;
  const { buffer, byteOffset, byteLength } = instance;
  const bytes = new Uint8Array(buffer, byteOffset, byteLength);
  return [Reflect.get(instance, Symbol.toStringTag), bytes];
}

/**
 * Checks whether a key is part of an error's stack trace. An engine's own `line` is not enumerable,
 * unlike one that a parser sets.
 */
function isTrace(instance: object, key: string | symbol): boolean {
  if (!isError(instance) || !TRACE.test(String(key))) return false;
  return key === "stack" || !Object.prototype.propertyIsEnumerable.call(instance, key);
}

/**
 * Matches class source that has hidden state: native code, WeakMaps, and the helpers that compilers
 * emit for private fields.
 */
const HIDDEN_STATE_SOURCE = /\[native code\]|[pP]rivate(?:Add|Get|Field)|\.[gs]et\(this[,)]/;

/**
 * Matches a getter that only returns a private field, and captures the field's name. It also
 * matches the compiled forms, so that devices with different builds read the same fields.
 */
const ACCESSOR =
  /\{\s*return\s+(?:this\.#([\w$]+)|[\w$.]+\.get\(this\)|(?:\(0,\s*[\w$.]+\)|[\w$.]+)\(this,\s*[\w$]+(?:,\s*["']f["'])?\));?\s*\}$/;

/**
 * Inspects the source of an instance's classes for getters that return a private field, and for any
 * other private state.
 */
function inspectClass(instance: object): { getters: readonly string[]; hasHiddenState: boolean } {
  const getters: string[] = [];
  const exposedFields: (string | undefined)[] = [];
  let source = "";
  for (let at = Reflect.getPrototypeOf(instance); at !== null; at = Reflect.getPrototypeOf(at)) {
    if (isObjectPrototype(at)) break;
    for (const [name, member] of Object.entries(Object.getOwnPropertyDescriptors(at))) {
      const code = String(Reflect.get(member, "get")).replaceAll(/\/\*[^]*?\*\/|\/\/.*/g, "");
      const match = ACCESSOR.exec(code.slice(code.indexOf("{")));
      if (match?.index !== 0) continue;
      getters.push(name);
      exposedFields.push(match[1]);
    }
    const isErrorClass = isError(instance) && Object.hasOwn(at, "message");
    if (!isErrorClass) source += Object.hasOwn(at, "constructor") ? String(at.constructor) : "";
  }
  const privates = Array.from(source.matchAll(/\.#([\w$]+)\b(?!\()/g), ([, name]) => name);
  return {
    getters,
    hasHiddenState:
      HIDDEN_STATE_SOURCE.test(source) || privates.some((name) => !exposedFields.includes(name)),
  };
}

/**
 * Calls a method of the instance, unless it is inherited from `Object`, whose `toString` gives only
 * a class name.
 */
function invoke(instance: object, name: string): unknown {
  const method: unknown = Reflect.get(instance, name);
  const isOverridden =
    typeof method === "function" && method !== Reflect.get(objectPrototypeOf(instance), name);
  return isOverridden ? Reflect.apply(method, instance, []) : undefined;
}

/** The `Object.prototype` of the value's realm. */
function objectPrototypeOf(value: object): object {
  return isObjectPrototype(value)
    ? value
    : objectPrototypeOf(Reflect.getPrototypeOf(value) ?? Object.prototype);
}

/** Runs a user's getter or method, and swallows an exception or rejection. */
function tryRead(read: () => unknown): unknown {
  try {
    const value = read();
    if (isNativePromise(value)) value.catch(() => undefined);
    return value;
  } catch {
    return undefined;
  }
}
