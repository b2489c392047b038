/** Names of Scribble, made into names and labels of a choreography. */
import { capitalized, typesOfScript } from "../write/imports.ts";

/** What a written choreography imports from the language. */
export const languageNames = ["choreography", "event", "one", "type"];

/** What the schemas of its payloads are made of, as the runtime exports it. */
export const schemaNames = [
  ...["abortPayload", "anything", "boolean", "bytes", "integer", "list", "nothing", "number"],
  ...["record", "table", "text"],
];

/** Capitalized names that it uses otherwise. */
export const takenTypes = [
  "Answers",
  "Uint8Array",
  "Infinity",
  "NaN",
  "Object",
  "Promise",
  ...typesOfScript,
];

/** Gives each name at most once: a second `title` is `title2`. */
export interface NameGiver {
  give(wanted: string): string;
}

export function nameGiver(taken: Iterable<string>): NameGiver {
  const given = new Set(taken);
  return {
    give: (wanted) => {
      const name = firstFree(wanted, (candidate) => !given.has(candidate));
      given.add(name);
      return name;
    },
  };
}

/** The first of `wanted`, `wanted2`, `wanted3` … that `fits`. */
export function firstFree(wanted: string, fits: (candidate: string) => boolean): string {
  if (fits(wanted)) return wanted;
  // After a digit, the number would read as one with it.
  const stem = /\d$/.test(wanted) ? `${wanted}_` : wanted;
  for (let number = 2; ; number += 1) {
    if (fits(`${stem}${number}`)) return `${stem}${number}`;
  }
}

/** A step's label: `title` is `Title`, `250` is `M250`. */
export function labelFrom(name: string): string {
  const word = lastSegment(name);
  return /^[A-Za-z]/.test(word) ? capitalized(word) : `M${word}`;
}

/** A name in camel case: `Buyer_1` is `buyer1`, `SELLER` is `seller`, `2` is `r2`. */
export function camelCaseFrom(name: string): string {
  const [first = "", ...others] = wordsOf(name).map((word) => word.toLowerCase());
  const joined = [first, ...others.map(capitalized)].join("");
  return /^[a-z]/.test(joined) ? joined : `r${joined}`;
}

/** Words of lower case, joined by dashes: `TwoBuyer` is `two-buyer`. */
export function protocolNameFrom(name: string): string {
  const dashed = wordsOf(name).join("-").toLowerCase();
  return /^[a-z]/.test(dashed) ? dashed : `p${dashed}`;
}

/** `TwoBuyer_v2` is "Two", "Buyer", "v2"; `HTTPServer` is "HTTP", "Server". */
function wordsOf(name: string): readonly string[] {
  return (
    lastSegment(name).match(/[A-Z]+(?![a-z])[0-9]*|[A-Z][a-z]*[0-9]*|[a-z]+[0-9]*|[0-9]+/g) ?? []
  );
}

/** The name without its module and without the primes that NuScr lets in. */
function lastSegment(name: string): string {
  return name.slice(name.lastIndexOf(".") + 1).replaceAll(/[^A-Za-z0-9_]/g, "");
}

export function uncapitalized(word: string): string {
  return `${word.charAt(0).toLowerCase()}${word.slice(1)}`;
}

/** The labels used so far on the way to a step. */
export type Path = Set<string>;

interface MessageIdentity {
  readonly name: string;
  readonly by: string;
  readonly to: string;
  /** All receivers, of which `to` is one. */
  readonly all: readonly string[];
}

export interface LabelGiver {
  message(message: MessageIdentity, path: Path): string;
  loop(name: string, path: Path): string;
  /** The label of a recursion that is not there. */
  unbound(name: string): string;
}

/** `wanted` are the labels that messages have by their own names: no other one gets them. */
export function labelGiver(wanted: readonly string[]): LabelGiver {
  const owners = new Map<string, string>();
  const groups = new Map<string, number>();
  const groupOf = (receivers: readonly string[]) => {
    const key = receivers.join(" ");
    const group = groups.get(key) ?? groups.size;
    groups.set(key, group);
    return group;
  };
  const own = new Set(wanted);
  const give = (base: string, isMessage: boolean, identity: readonly unknown[], path: Path) => {
    const key = JSON.stringify(identity);
    const label = firstFree(base, (candidate) => {
      if (path.has(candidate)) return false;
      const owner = owners.get(candidate);
      if (owner !== undefined) return owner === key;
      return !own.has(candidate) || (isMessage && candidate === base);
    });
    owners.set(label, key);
    path.add(label);
    return label;
  };
  const loop = (name: string, path: Path) => give(labelFrom(name), false, ["rec", name], path);
  return {
    loop,
    message: ({ name, by, to, all }, path) =>
      give(labelFrom(name), true, ["message", name, by, to, groupOf(all)], path),
    unbound: (name) => loop(name, new Set()),
  };
}
