/**
 * Generates the forged payloads that a simulated Byzantine device sends. Each differs from an
 * honest payload in one field: from `{ amount: 5 }` come `{ amount: 6 }`, `{ amount: 0 }`, and
 * `{ amount: "?" }`, which the schema refuses.
 */
import { isBytes, isDate } from "../../dsl/support/built-ins.ts";
import type { AnyEvent } from "../../dsl/model/event.ts";
import { validatePayload } from "../event/record.ts";

/** One forgery of a payload. */
export interface Forgery {
  /** The kind of change, as described in `kindDescriptions`. */
  readonly kind: Kind;
  /** The forged payload field and the kind of change, such as `element=zeros`. */
  readonly name: string;
  /**
   * A description that completes a sentence whose subject is the device, such as "writes zeros as
   * 'element'".
   */
  readonly does: string;
  /** Returns a copy of a payload with the field changed. */
  readonly forge: (honest: unknown) => unknown;
}

type Path = readonly string[];
type Kind = keyof typeof kindDescriptions;

/** For each kind of forgery, the value that replaces the honest field. */
const kindDescriptions = {
  other: "another value that fits the schema",
  moved: "the same items in another order",
  unfit: "a value that the schema refuses",
  empty: "nothing",
  zeros: "zeros",
} as const;
const kinds = ["other", "moved", "unfit", "empty", "zeros"] as const;

/**
 * Lists the forgeries of `honest`, which is a payload of `event`.
 * @param names the device ids; a field that holds one is forged by putting in another
 */
export function forgeriesOf(
  event: AnyEvent,
  honest: unknown,
  names: readonly string[],
): readonly Forgery[] {
  const fits = (payload: unknown) => "value" in validatePayload(event, payload);
  return fieldsOf(honest).flatMap((path) => {
    const field = path.join(".");
    const changes = candidateChanges(valueAt(honest, path), names);
    return kinds.flatMap((kind): readonly Forgery[] => {
      const change = changes[kind]?.find((each) => {
        const after = withField(honest, path, each);
        return kind === "other" ? fits(after) : kind !== "unfit" || !fits(after);
      });
      if (change === undefined) return [];
      return [
        {
          kind,
          name: `${field === "" ? "payload" : field}=${kind}`,
          does: `writes ${kindDescriptions[kind]} ${field === "" ? "as its payload" : `as '${field}'`}`,
          forge: (payload) => withField(payload, path, change),
        },
      ];
    });
  });
}

type Changes = readonly ((value: unknown) => unknown)[];

/**
 * Returns candidate changes of a value, by kind. The caller takes the first candidate, except that
 * an `other` must pass the schema and an `unfit` must fail it.
 */
function candidateChanges(
  value: unknown,
  names: readonly string[],
): Partial<Record<Kind, Changes>> {
  const unfit = ["?", 7, ["?"]].map((wrong) => () => wrong);
  if (isBytes(value)) {
    const { length } = value;
    const isZero = value.every((byte) => byte === 0);
    return {
      other: length === 0 ? [() => new Uint8Array(32)] : [flipBit],
      unfit,
      ...(length === 0 ? {} : { empty: [() => new Uint8Array()] }),
      ...(isZero ? {} : { zeros: [() => new Uint8Array(length)] }),
    };
  }
  if (Array.isArray(value)) {
    if (value.length === 0) return { unfit };
    return { ...(value.length === 1 ? {} : { moved: [rotateItems] }), unfit, empty: [() => []] };
  }
  if (isDate(value)) return { other: [() => new Date(value.getTime() + 1)], unfit };
  switch (typeof value) {
    case "string": {
      const others = names.filter((name) => names.includes(value) && name !== value);
      const lastCharChanged = `${value.slice(0, -1)}${value.endsWith("0") ? "1" : "0"}`;
      const texts = [...others, `${value}x`, `${value}1`, "yes", "no", lastCharChanged].filter(
        (text) => text !== value,
      );
      return {
        other: texts.map((text) => () => text),
        unfit,
        ...(value === "" ? {} : { empty: [() => ""] }),
      };
    }
    case "number":
      return {
        other: [1, -1].map((step) => () => value + step),
        unfit,
        ...(value === 0 ? {} : { zeros: [() => 0] }),
      };
    case "bigint":
      return { other: [1n, -1n].map((step) => () => value + step), unfit };
    case "boolean":
      // Negate the attacker's own value, which can differ from the value in the honest session.
      return { other: [(own) => own !== true], unfit };
    default:
      return { unfit };
  }
}

function flipBit(value: unknown): unknown {
  if (!isBytes(value)) return value;
  return value.map((byte, index) => (index === 0 ? byte ^ 2 : byte));
}

function rotateItems(value: unknown): unknown {
  const items: readonly unknown[] = Array.isArray(value) ? value : [];
  return [...items.slice(1), ...items.slice(0, 1)];
}

/**
 * Lists the paths to forge: every value that is not a record. In a list, only the last item is
 * visited.
 */
function fieldsOf(value: unknown, path: Path = []): readonly Path[] {
  const inner = entriesOf(value).flatMap(([name, field]) => fieldsOf(field, [...path, name]));
  const isRecord = !Array.isArray(value) && isContainer(value);
  return isRecord ? inner : [path, ...inner];
}

function entriesOf(value: unknown): readonly (readonly [string, unknown])[] {
  if (!isContainer(value)) return [];
  return Array.isArray(value) ? Object.entries(value).slice(-1) : Object.entries(value);
}

function isContainer(value: unknown): value is object {
  return typeof value === "object" && value !== null && !isBytes(value);
}

function valueAt(value: unknown, [name, ...rest]: Path): unknown {
  if (name === undefined) return value;
  const entries: readonly (readonly [string, unknown])[] = isContainer(value)
    ? Object.entries(value)
    : [];
  return valueAt(entries.find(([each]) => each === name)?.[1], rest);
}

function withField(
  value: unknown,
  [name, ...rest]: Path,
  change: (value: unknown) => unknown,
): unknown {
  if (name === undefined) return change(value);
  if (!isContainer(value)) return value;
  const into = (field: unknown) => withField(field, rest, change);
  if (Array.isArray(value)) {
    const items: readonly unknown[] = value;
    return items.map((item, index) => (String(index) === name ? into(item) : item));
  }
  return Object.fromEntries(
    Object.entries(value).map(([each, field]) => [each, each === name ? into(field) : field]),
  );
}
