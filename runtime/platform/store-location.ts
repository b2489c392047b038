/**
 * Refuses to create a store where its data would be lost: under a name that was built from a missing
 * value, or in a folder that the next build deletes. A store that is already there still opens.
 */
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { warn } from "../warning.ts";
import { fs, requireNodeModule } from "./node-host.ts";

/** Each pattern is matched against one segment of a path. */
const MISSING_VALUES = [
  // JavaScript's text for a value that is no string.
  /^(?:undefined|null)(?=$|\.)|(?<=[-_.])undefined(?=$|\.)/,
  /\[object \w+\]/,
  // A variable that no shell or deployment tool has expanded.
  /^\$[a-z_]\w*|\$[A-Z_][A-Z\d_]*\b|\$\{.*\}|\$\(.*\)|\{\{.*\}\}/,
  /%[A-Z_]{3}[A-Z\d_]*%/,
];

interface Fault {
  readonly code: `AURA_${string}`;
  readonly what: string;
  readonly todo: string;
}

/**
 * Checks the name of a store that is no folder, such as a PostgreSQL schema.
 * @param option the subject of the message, such as "the option store"
 * @throws ProtocolError `InvalidInput`, unless the store `exists`
 */
export function checkStoreName(option: string, name: string, exists: boolean): void {
  const fault = missingValueIn(option, name);
  if (fault !== undefined) refuseOrWarn(fault, exists);
}

/**
 * Checks a folder of the file system, before anything is written to it.
 * @param isStoreFile returns true for the name of an entry that shows an existing store
 * @throws ProtocolError `InvalidInput`, unless the folder has such an entry
 */
export function checkStoreFolder(
  option: string,
  folder: string,
  isStoreFile: (name: string) => boolean,
): void {
  const fault = missingValueIn(option, folder) ?? buildFolderIn(option, folder);
  if (fault !== undefined) refuseOrWarn(fault, entriesOf(folder).some(isStoreFile));
}

function missingValueIn(option: string, location: string): Fault | undefined {
  const [text] = location
    .split(/[\\/]/)
    .flatMap((name) => MISSING_VALUES.flatMap((form) => form.exec(name.trim())?.[0] ?? []));
  if (text === undefined) return undefined;
  return {
    code: "AURA_STORE_MISSING_VALUE",
    what: `${option} contains "${text}", which looks like a missing value or an unexpanded variable`,
    todo: "Set the variable that it is built from, or pass a name without that text",
  };
}

/** A standalone Next.js server changes into `.next`, so a relative path ends up there. */
function buildFolderIn(option: string, folder: string): Fault | undefined {
  const path = requireNodeModule("node:path").resolve(folder);
  if (!path.split(/[\\/]/).includes(".next")) return undefined;
  return {
    code: "AURA_STORE_IN_BUILD",
    what: `${option} is ${path}, inside .next, which the next build deletes`,
    todo: "Pass an absolute path outside .next",
  };
}

function entriesOf(folder: string): readonly string[] {
  try {
    return fs().readdirSync(folder);
  } catch {
    return [];
  }
}

function refuseOrWarn({ code, what, todo }: Fault, exists: boolean): void {
  if (!exists) throw new ProtocolError({ code: "InvalidInput", what, todo });
  warn(`The store opens, but ${what}. ${todo}, and move its data there.`, { code });
}
