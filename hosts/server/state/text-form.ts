/**
 * Reads the text of a user id that is a class instance, such as a database driver's UUID, Long or
 * Decimal. Two users must never get the same text, so a method that masks, truncates or omits a
 * field is rejected.
 */
import { isDate, isError, isObject } from "../../../dsl/support/built-ins.ts";
import { isPlainObject } from "../../../runtime/value/plain.ts";
import { fieldOf } from "../../../runtime/value/schema-node.ts";

/**
 * An instance's text, or the reason why it has none. A `fault` continues the phrase "an instance
 * whose", and never includes a value.
 */
type TextForm = { readonly text?: string; readonly fault?: string };

const METHODS = ["toJSON", "toString", Symbol.toPrimitive] as const;
const NO_TEXT: TextForm = { fault: "toString and toJSON return no id" };
/**
 * A probe value for testing whether a method keeps a whole field. It survives trimming and case
 * changes, but not masking or truncation.
 */
const SAMPLE = "0123456789abcdef0123456789abcdef@example.org";
/**
 * Matches the text that a missing or unprintable value produces, such as `undefined` or
 * `[object Object]`.
 */
const PLACEHOLDER = /\[object |^(?:|undefined|null|NaN|Invalid Date)$/;

/**
 * Returns text that identifies the instance, from its `toJSON`, `toString` or `Symbol.toPrimitive`,
 * or the reason why none can be trusted.
 */
export function textFormOf(instance: object): TextForm {
  if (isError(instance)) return NO_TEXT;
  const exact = exactText(instance);
  if (typeof exact === "string") return { text: exact };
  const forms = METHODS.map((method) => textFromMethod(instance, method));
  const texts = forms.flatMap(({ text }) => text ?? []);
  if (texts.length === 0) return forms.find((form) => form !== NO_TEXT) ?? NO_TEXT;
  // A field that `toJSON` shows but the instance does not own is private state, which cannot be
  // probed. One scalar field is accepted and added to the text.
  const privateFieldTexts = Object.entries(jsonFieldsOf(instance))
    .filter(([key, field]) => !Object.hasOwn(instance, key) && isData(field))
    .map(([, field]) => scalarText(field));
  if (privateFieldTexts.length > 1 || privateFieldTexts.includes(undefined))
    return { fault: "toJSON shows private fields that its text may omit" };
  // Combine all the texts, because any one of them may omit private state.
  const all = [...new Set([...texts, ...privateFieldTexts])];
  return { text: all.length === 1 ? all.join("") : JSON.stringify(all) };
}

/** Returns the exact text of a Date or a BSON id, whose `toString` may lose information. */
function exactText(instance: object): unknown {
  if (isDate(instance)) return tryMethod(instance, "toJSON");
  const hex = tryMethod(instance, "toHexString");
  if (hex !== undefined || fieldOf(instance, "_bsontype") !== "Binary") return hex;
  const base64 = scalarText(tryMethod(instance, "toJSON")) ?? "";
  return base64 === "" ? undefined : `${scalarText(fieldOf(instance, "sub_type"))}:${base64}`;
}

/** Returns the fields of an instance's `toJSON` result, which may expose private state. */
export function jsonFieldsOf(instance: object): Record<string, unknown> {
  const json = tryMethod(instance, "toJSON");
  return isPlainObject(json) ? json : {};
}

/**
 * Returns a method's text if it reflects every public field of the instance. String fields are
 * tested with `SAMPLE`, so that none passes by coincidence.
 */
function textFromMethod(instance: object, method: PropertyKey): TextForm {
  const text = scalarText(tryMethod(instance, method));
  if (text === undefined || PLACEHOLDER.test(text)) return NO_TEXT;
  const watched = watchedCall(instance, method);
  // A method that reads no field returns a constant, so reject it. A method that reads `#private`
  // fields records no reads either, but it throws on the proxy, so its two texts differ.
  if (watched.text === text && watched.read.size === 0) return NO_TEXT;
  const isFieldInText = (key: string, field: unknown): boolean => {
    // An arrow function bypasses the proxy, so compare its text with the field directly.
    if (Object.hasOwn(instance, method) && scalarText(field) === text) return true;
    if (typeof field !== "string") return watched.read.has(key);
    const sampled = watchedCall(instance, method, key).text ?? "";
    // Check the real value too, since a mask may apply only to values in another format than the
    // sample.
    return (
      normalizeText(sampled).includes(SAMPLE) && normalizeText(text).includes(normalizeText(field))
    );
  };
  const omitted = Object.entries(instance).find(
    ([key, field]) => isData(field) && !isFieldInText(key, field),
  );
  return omitted === undefined
    ? { text }
    : { fault: `text may omit all or part of its field ${JSON.stringify(omitted[0])}` };
}

/**
 * Calls the method on a proxy that records reads, ignores writes, and returns `SAMPLE` for the
 * field `replaced`.
 */
function watchedCall(
  instance: object,
  method: PropertyKey,
  replaced?: string,
): { readonly text: string | undefined; readonly read: ReadonlySet<PropertyKey> } {
  const read = new Set<PropertyKey>();
  // The target is a copy, because a proxy cannot replace a frozen field.
  const copy = { ...instance };
  Reflect.setPrototypeOf(copy, Reflect.getPrototypeOf(instance));
  const watched = new Proxy(copy, {
    get: (_, key, receiver): unknown => {
      if (key !== "constructor" && Object.hasOwn(instance, key)) read.add(key);
      return key === replaced ? SAMPLE : Reflect.get(instance, key, receiver);
    },
    set: () => true,
  });
  return { text: scalarText(tryMethod(watched, method)), read };
}

/**
 * Returns true for a field value that could be part of an id. Booleans, functions, symbols and
 * missing values are ignored.
 */
function isData(field: unknown): boolean {
  return isObject(field) || ["string", "number", "bigint"].includes(typeof field);
}

/**
 * Removes the differences that an id class may normalize: case, spaces, hyphens and Unicode forms.
 */
function normalizeText(text: string): string {
  return text.normalize("NFKC").toUpperCase().toLowerCase().replaceAll(/[\s-]/g, "");
}

/**
 * Returns a string, bigint or number as text. A number beyond the safe range is rejected, since it
 * may have been rounded.
 */
function scalarText(value: unknown): string | undefined {
  if (typeof value === "number" && Math.abs(value) <= Number.MAX_SAFE_INTEGER) return `${value}`;
  return typeof value === "string" || typeof value === "bigint" ? `${value}` : undefined;
}

/** Calls a method of the instance, and returns `undefined` if it is missing or throws. */
function tryMethod(instance: object, name: PropertyKey): unknown {
  try {
    const method: unknown = Reflect.get(instance, name);
    const hint = name === Symbol.toPrimitive ? ["string"] : [];
    return typeof method === "function" ? Reflect.apply(method, instance, hint) : undefined;
  } catch {
    return undefined;
  }
}
