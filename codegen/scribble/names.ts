/**
 * Converts Scribble names into valid, unique role names and labels of a choreography. The "written
 * file" is the TypeScript file that the import produces.
 */
import { accountEvents } from "../../dsl/model/event.ts";
import { capitalized, typesOfScript } from "../write/imports.ts";

/** The names that the written file imports from the language. */
export const languageNames = ["choreography", "event", "one", "type"];

/** The names of the runtime's schema builders that the written file may import. */
export const schemaNames = [
  ...["abortPayload", "anything", "boolean", "bytes", "integer", "list", "nothing", "number"],
  ...["record", "table", "text"],
];

/**
 * Capitalized names that the written file or its scripts already use, and that an event therefore
 * cannot have.
 */
export const takenTypes = [
  "Answers",
  "Uint8Array",
  "Infinity",
  "NaN",
  "Object",
  "Promise",
  ...typesOfScript,
  ...accountEvents,
];

/**
 * The maximum length of an event's name. It also keeps a script's file name, made of protocol and
 * role, within 255 bytes.
 */
const maxNameLength = 64;

/** Allocates unique names: a second `title` becomes `title2`. */
export interface NameGiver {
  give(wanted: string): string;
}

/**
 * Returns an allocator of unique names that avoids those in `taken`.
 * @param separator inserted between a name that ends in a digit and its numeric suffix
 */
export function nameGiver(taken: Iterable<string>, separator = "_"): NameGiver {
  const given = new Set(taken);
  return {
    give: (wanted) => {
      const name = firstFree(wanted, (candidate) => !given.has(candidate), separator);
      given.add(name);
      return name;
    },
  };
}

/** The first of `name`, `name2`, `name3` … that `fits`, each shortened if it is too long. */
export function firstFree(
  name: string,
  fits: (candidate: string) => boolean,
  separator = "_",
): string {
  const wanted = name.slice(0, maxNameLength);
  if (fits(wanted)) return wanted;
  for (let number = 2; ; number += 1) {
    // After a digit, add a separator so that the suffix does not merge with it.
    const suffix = `${/\d$/.test(wanted) ? separator : ""}${number}`;
    const candidate = wanted.slice(0, maxNameLength - suffix.length) + suffix;
    if (fits(candidate)) return candidate;
  }
}

/** A step's label: `title` is `Title`, `250` is `M250`. */
export function labelFrom(name: string): string {
  const word = lastSegment(name);
  return (/^[A-Za-z]/.test(word) ? capitalized(word) : `M${word}`).slice(0, maxNameLength);
}

/** A name in camel case: `Buyer_1` is `buyer1`, `SELLER` is `seller`, `2` is `r2`. */
export function camelCaseFrom(name: string): string {
  const [first = "", ...others] = wordsOf(name).map((word) => word.toLowerCase());
  const joined = [first, ...others.map(capitalized)].join("");
  return (/^[a-z]/.test(joined) ? joined : `r${joined}`).slice(0, maxNameLength);
}

/** Words of lower case, joined by dashes: `TwoBuyer` is `two-buyer`. */
export function protocolNameFrom(name: string): string {
  const dashed = wordsOf(name).join("-").toLowerCase();
  return (/^[a-z]/.test(dashed) ? dashed : `p${dashed}`).slice(0, maxNameLength).replace(/-$/, "");
}

/**
 * Splits a name into words: `TwoBuyer_v2` gives "Two", "Buyer", "v2", and `HTTPServer` gives
 * "HTTP", "Server".
 */
function wordsOf(name: string): readonly string[] {
  return (
    lastSegment(name).match(/[A-Z]+(?![a-z])[0-9]*|[A-Z][a-z]*[0-9]*|[a-z]+[0-9]*|[0-9]+/g) ?? []
  );
}

/** Strips a name's module prefix, and characters such as the primes that NuScr allows. */
function lastSegment(name: string): string {
  return name.slice(name.lastIndexOf(".") + 1).replaceAll(/[^A-Za-z0-9_]/g, "");
}

export function uncapitalized(word: string): string {
  return `${word.charAt(0).toLowerCase()}${word.slice(1)}`;
}

/** The labels already used on the control-flow path from the protocol's start to a step. */
export type Path = Set<string>;

/**
 * The fields that decide whether messages in two branches are the same: the Scribble name, the
 * sender (`by`) and the receivers.
 */
interface MessageIdentity {
  readonly name: string;
  readonly by: string;
  readonly to: string;
  /** All receivers of the Scribble message, of which `to` is one. */
  readonly all: readonly string[];
}

/**
 * Allocates step labels that are unique on each path. The same message in two branches gets the
 * same label.
 */
export interface LabelGiver {
  message(message: MessageIdentity, path: Path): string;
  /** Returns the label for the Scribble loop `rec name`. */
  loop(name: string, path: Path): string;
  /** Returns a label for the target of a `continue` that has no enclosing `rec`. */
  unbound(name: string): string;
}

/**
 * Returns an allocator of labels that are unique on each control-flow path. It adds each label to
 * the path that it is given. The labels in `wanted` are reserved for the messages of those names,
 * so that a loop or a numbered duplicate does not take one.
 */
export function labelGiver(wanted: readonly string[]): LabelGiver {
  const identityByLabel = new Map<string, string>();
  const receiverListIds = new Map<string, number>();
  const receiverListId = (receivers: readonly string[]) => {
    const key = receivers.join(" ");
    const group = receiverListIds.get(key) ?? receiverListIds.size;
    receiverListIds.set(key, group);
    return group;
  };
  const reservedForMessages = new Set(wanted);
  const give = (base: string, isMessage: boolean, identity: readonly unknown[], path: Path) => {
    const key = JSON.stringify(identity);
    const label = firstFree(base, (candidate) => {
      if (path.has(candidate)) return false;
      const owner = identityByLabel.get(candidate);
      if (owner !== undefined) return owner === key;
      return !reservedForMessages.has(candidate) || (isMessage && candidate === base);
    });
    identityByLabel.set(label, key);
    path.add(label);
    return label;
  };
  const loop = (name: string, path: Path) => give(labelFrom(name), false, ["rec", name], path);
  return {
    loop,
    message: ({ name, by, to, all }, path) =>
      give(labelFrom(name), true, ["message", name, by, to, receiverListId(all)], path),
    unbound: (name) => loop(name, new Set()),
  };
}
