/** The digest of a choreography: devices run a session together only if theirs are equal. */
import { graphOf } from "../reach/graph.ts";
import { isBuiltIn } from "../reach/resolve.ts";
import { readChoreographies } from "../read/choreography.ts";
import type { SourceChoreography } from "../read/choreography.ts";
import type { Instance } from "../read/instances.ts";
import { expressionOf } from "../read/source.ts";
import type { SourceCode } from "../read/source.ts";
import { builtInDigestOf } from "./built-in.ts";
import { CanonicalCode } from "./canonical.ts";
import type { Tree } from "./canonical.ts";
import { hashOf, structureOf } from "./structure.ts";
import type { UnreadImport } from "./unread.ts";

export interface Digested {
  /** SHA-256, hex. */
  readonly digest: string;
  /** The files with declarations that the digest covers. */
  readonly files: readonly string[];
  /** The imports whose code it should cover, and does not. */
  readonly unread: readonly UnreadImport[];
}

const known = new WeakMap<SourceChoreography, Digested>();

/**
 * Covers the steps, the schemas, the functions that everyone computes, the user's code that these reach, and the
 * choreographies that it calls. It leaves out one role's actions and checks, so that fixing one needs no new version.
 */
export function digestOf(choreography: SourceChoreography): Digested {
  const digested = known.get(choreography) ?? computeDigest(choreography, []);
  known.set(choreography, digested);
  return digested;
}

function computeDigest(
  { global, params, file, instance }: SourceChoreography,
  callers: readonly string[],
): Digested {
  if (isBuiltIn(file)) return { digest: builtInDigestOf(global), files: [], unread: [] };
  const source = expressionOf(global.abort)?.getSourceFile();
  if (source === undefined) throw new TypeError("a choreography was not read from TypeScript");
  const canonical = new CanonicalCode(graphOf(source));
  const files: string[] = [];
  const unread: UnreadImport[] = [];
  const treeOf = (code: SourceCode): Tree => canonical.treeOf(expressionOf(code)?.compilerNode);
  const calleeOf = (name: string, path = file): Tree => {
    const place = `${path}#${name}`;
    // By name only: upgrading this package does not change a user's digest.
    if (isBuiltIn(path) || callers.includes(place)) return name;
    const found = readChoreographies(source.getProject().getSourceFileOrThrow(path), []);
    const callee = found.find((each) => each.global.name === name);
    const digested = callee && computeDigest(callee, [...callers, place]);
    files.push(...(digested?.files ?? []));
    unread.push(...(digested?.unread ?? []));
    return digested?.digest ?? name;
  };
  const structure = structureOf(global, {
    event: treeOf,
    action: treeOf,
    option: (value) => (typeof value === "object" ? treeOf(value) : [typeof value, String(value)]),
    callee: calleeOf,
  });
  const given = instance && argumentsOf(instance);
  const digest = hashOf([
    "aura/digest/v2",
    structure,
    params && treeOf(params),
    canonical.definitions(),
    ...(given ? [given.trees, given.code.definitions()] : []),
  ]);
  return {
    digest,
    files: [...files, ...canonical.files(), ...(given?.code.files() ?? [])],
    unread: [...unread, ...canonical.unread(), ...(given?.code.unread() ?? [])],
  };
}

/** All arguments count, also one that only a role's code uses: they are what tells instances apart. */
function argumentsOf({ owner, arguments: given }: Instance) {
  const code = new CanonicalCode(graphOf(owner));
  return { code, trees: given.map((each) => code.treeOf(each)) };
}
