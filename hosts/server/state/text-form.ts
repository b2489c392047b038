/** Reads the text of an id that is a class instance, such as a database driver's UUID, Long or Decimal. */
import { isDate, isError, isObject } from "../../../dsl/support/built-ins.ts";
import { isPlainObject } from "../../../runtime/value/plain.ts";
import { fieldOf } from "../../../runtime/value/schema-node.ts";

/** A `fault` completes "an instance whose", and contains no value. */
type TextForm = { readonly text?: string; readonly fault?: string };

const METHODS = ["toJSON", "toString", Symbol.toPrimitive] as const;
const NO_TEXT: TextForm = { fault: "toString and toJSON return no id" };
/** Trimming or changing the case keeps this text. Masking or shortening does not. */
const SAMPLE = "0123456789abcdef0123456789abcdef@example.org";
/** The texts of missing values. */
const PLACEHOLDER = /\[object |^(?:|undefined|null|NaN|Invalid Date)$/;

export function textFormOf(instance: object): TextForm {
  if (isError(instance)) return NO_TEXT;
  const exact = exactText(instance);
  if (typeof exact === "string") return { text: exact };
  const forms = METHODS.map((method) => formBy(instance, method));
  const texts = forms.flatMap(({ text }) => text ?? []);
  if (texts.length === 0) return forms.find((form) => form !== NO_TEXT) ?? NO_TEXT;
  const hidden = Object.entries(jsonFieldsOf(instance))
    .filter(([key, field]) => !Object.hasOwn(instance, key) && isData(field))
    .map(([, field]) => scalarText(field));
  if (hidden.length > 1 || hidden.includes(undefined))
    return { fault: "toJSON shows private fields that its text may omit" };
  // Any one of the texts may omit private state, so all of them count.
  const all = [...new Set([...texts, ...hidden])];
  return { text: all.length === 1 ? all.join("") : JSON.stringify(all) };
}

/** For a Date and BSON's ids, whose `toString` may lose information. */
function exactText(instance: object): unknown {
  if (isDate(instance)) return resultOf(instance, "toJSON");
  const hex = resultOf(instance, "toHexString");
  if (hex !== undefined || fieldOf(instance, "_bsontype") !== "Binary") return hex;
  const base64 = scalarText(resultOf(instance, "toJSON")) ?? "";
  return base64 === "" ? undefined : `${scalarText(fieldOf(instance, "sub_type"))}:${base64}`;
}

/** The fields that an instance's `toJSON` returns. They may be private otherwise. */
export function jsonFieldsOf(instance: object): Record<string, unknown> {
  const json = resultOf(instance, "toJSON");
  return isPlainObject(json) ? json : {};
}

/** A method must use every public field. Strings are tested with a sample, so that no value passes by coincidence. */
function formBy(instance: object, method: PropertyKey): TextForm {
  const text = scalarText(resultOf(instance, method));
  if (text === undefined || PLACEHOLDER.test(text)) return NO_TEXT;
  const watched = watchedCall(instance, method);
  // A constant reads nothing, whereas a method that reads private fields throws on a proxy.
  if (watched.text === text && watched.read.size === 0) return NO_TEXT;
  const isUsed = (key: string, field: unknown): boolean => {
    // An arrow function bypasses the proxy.
    if (Object.hasOwn(instance, method) && scalarText(field) === text) return true;
    if (typeof field !== "string") return watched.read.has(key);
    const sampled = watchedCall(instance, method, key).text ?? "";
    // A mask may apply only to values of another format than the sample.
    return folded(sampled).includes(SAMPLE) && folded(text).includes(folded(field));
  };
  const omitted = Object.entries(instance).find(
    ([key, field]) => isData(field) && !isUsed(key, field),
  );
  return omitted === undefined
    ? { text }
    : { fault: `text may omit all or part of its field ${JSON.stringify(omitted[0])}` };
}

/** Calls the method on a proxy that drops writes, and has `SAMPLE` in the field `replaced`. */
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
  return { text: scalarText(resultOf(watched, method)), read };
}

function isData(field: unknown): boolean {
  return isObject(field) || ["string", "number", "bigint"].includes(typeof field);
}

/** Without what an id class may normalize: case, spaces, hyphens and Unicode forms. */
function folded(text: string): string {
  return text.normalize("NFKC").toUpperCase().toLowerCase().replaceAll(/[\s-]/g, "");
}

/** A larger number may have been rounded. */
function scalarText(value: unknown): string | undefined {
  if (typeof value === "number" && Math.abs(value) <= Number.MAX_SAFE_INTEGER) return `${value}`;
  return typeof value === "string" || typeof value === "bigint" ? `${value}` : undefined;
}

/** Nothing if the method is missing or throws. */
function resultOf(instance: object, name: PropertyKey): unknown {
  try {
    const method: unknown = Reflect.get(instance, name);
    const hint = name === Symbol.toPrimitive ? ["string"] : [];
    return typeof method === "function" ? Reflect.apply(method, instance, hint) : undefined;
  } catch {
    return undefined;
  }
}
