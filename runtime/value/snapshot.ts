/**
 * Serialises plain data for a device's own storage. Unlike the wire form it is exact rather than canonical: the order of
 * keys, `undefined`, `NaN` and `-0` survive, so code sees the same value after a restart.
 */
import { isBytes, isDate, isMap, isSet } from "../../dsl/support/built-ins.ts";
import { fromHex, toHex } from "../crypto/hash.ts";
import { TOO_DEEP, Unencodable, isPlainObject, kindOf, nodeBuffer } from "./plain.ts";
import type { Path } from "./plain.ts";
import { conceal, isSecret } from "./secret.ts";

/** JSON in which every array starts with a tag. */
type Tree = null | boolean | string | readonly [string, ...Tree[]];

const MAX_DEPTH = 200;

/**
 * Serialises a value exactly, or returns an `Unencodable` if it is not plain data.
 * @param withCollections if true, Maps and Sets count as plain data
 */
export function snapshotOf(value: unknown, withCollections = true): string | Unencodable {
  const path: PropertyKey[] = [];
  const at = (part: unknown, key: PropertyKey): Tree => {
    if (path.push(key) > MAX_DEPTH) throw new Unencodable(path, TOO_DEEP);
    const tree = treeOf(part);
    path.pop();
    return tree;
  };
  const treeOf = (part: unknown): Tree => {
    if (Array.isArray(part)) return ["array", ...Array.from(part, at)];
    if (isPlainObject(part))
      return ["object", ...Object.keys(part).flatMap((key) => [key, at(part[key], key)])];
    if (isSecret(part)) {
      const { length } = path;
      try {
        return ["secret", treeOf(part.reveal())];
      } catch {
        // Cut the path at the secret, because the keys inside it are secret too.
        throw new Unencodable(path.slice(0, length), "a secret that is not plain data");
      }
    }
    if (withCollections && isSet(part)) return ["set", ...Array.from(part, at)];
    if (withCollections && isMap(part)) return ["map", ...[...part].flat().map(at)];
    return scalarOf(part, path);
  };
  try {
    return JSON.stringify(treeOf(value));
  } catch (error) {
    return error instanceof Unencodable ? error : new Unencodable(path, "not readable");
  }
}

function scalarOf(value: unknown, path: Path): Tree {
  if (value === null || typeof value === "boolean" || typeof value === "string") return value;
  if (value === undefined) return ["undefined"];
  if (typeof value === "number") return ["number", Object.is(value, -0) ? "-0" : `${value}`];
  if (typeof value === "bigint") return ["bigint", `${value}`];
  if (isDate(value)) return ["date", `${value.getTime()}`];
  if (!isBytes(value)) throw new Unencodable(path, kindOf(value));
  return [nodeBuffer?.isBuffer(value) === true ? "buffer" : "bytes", toHex(value)];
}

/** Decodes a snapshot into a fresh, mutable value. */
export function restore(snapshot: string): unknown {
  return valueOf(JSON.parse(snapshot));
}

function valueOf(tree: unknown): unknown {
  if (!Array.isArray(tree)) return tree;
  const [tag, ...parts] = tree.map(valueOf);
  const text = typeof parts[0] === "string" ? parts[0] : "";
  switch (tag) {
    case "array":
      return parts;
    case "object":
      return Object.fromEntries(pairsOf(parts));
    case "map":
      return new Map(pairsOf(parts));
    case "set":
      return new Set(parts);
    case "secret":
      return conceal(parts[0]);
    case "number":
      return Number(text);
    case "bigint":
      return BigInt(text);
    case "date":
      return new Date(Number(text));
    case "bytes":
      return fromHex(text);
    case "buffer":
      return nodeBuffer?.from(text, "hex") ?? fromHex(text);
    default:
      return undefined;
  }
}

function pairsOf(parts: readonly unknown[]): readonly (readonly [unknown, unknown])[] {
  return parts.flatMap((key, at) => (at % 2 === 0 ? [[key, parts[at + 1]] as const] : []));
}
