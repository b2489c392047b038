/**
 * Computes the digest of a choreography, the hash that identifies its version. Devices share a
 * session only if their digests are equal.
 */
import { graphOf } from "../reach/graph.ts";
import type { FollowedImport } from "../reach/graph.ts";
import { isBuiltIn } from "../reach/resolve.ts";
import { readCalled } from "../read/choreography.ts";
import type { SourceChoreography } from "../read/choreography.ts";
import type { Instance } from "../read/instances.ts";
import { expressionOf } from "../read/source.ts";
import type { SourceCode } from "../read/source.ts";
import { builtInDigestOf } from "./built-in.ts";
import { CanonicalCode } from "./canonical.ts";
import type { Tree } from "./canonical.ts";
import { hashOf, structureOf } from "./structure.ts";
import type { UnreadImport } from "./unread.ts";

/** A choreography's digest, with the sources that it was computed from. */
export interface Digested {
  /** The SHA-256 digest, in hex. */
  readonly digest: string;
  /** The files with declarations that the digest covers. */
  readonly files: readonly string[];
  /** The imports whose code the digest should cover, but which could not be read. */
  readonly unread: readonly UnreadImport[];
  /** The imports through which the digest reached its code. */
  readonly imports: readonly FollowedImport[];
}

const digestCache = new WeakMap<SourceChoreography, Digested>();

/**
 * Returns the digest of a choreography. It covers the steps, the schemas, the functions that every
 * device runs, the user code that these reach, and the choreographies that it calls. It excludes a
 * single role's actions and checks, so that fixing one needs no new version.
 */
export function digestOf(choreography: SourceChoreography): Digested {
  const digested = digestCache.get(choreography) ?? computeDigest(choreography, []);
  digestCache.set(choreography, digested);
  return digested;
}

/**
 * Computes a digest without the cache. `callers` lists the choreographies that are being hashed
 * further up the stack, as `path#name`, to stop at a recursive call.
 */
function computeDigest(choreography: SourceChoreography, callers: readonly string[]): Digested {
  const { global, params, file, instance } = choreography;
  if (isBuiltIn(file))
    return { digest: builtInDigestOf(global), files: [], unread: [], imports: [] };
  // Every choreography has an abort event, and its syntax node leads to the source file.
  const source = expressionOf(global.abort)?.getSourceFile();
  if (source === undefined) throw new TypeError("a choreography was not read from TypeScript");
  const canonical = new CanonicalCode(graphOf(source));
  const files: string[] = [];
  const unread: UnreadImport[] = [];
  const imports: FollowedImport[] = [];
  const treeOf = (code: SourceCode): Tree => canonical.treeOf(expressionOf(code)?.compilerNode);
  const calleeDigest = (name: string, path = file): Tree => {
    const place = `${path}#${name}`;
    // A built-in callee counts by name only, so that upgrading this package does not change a
    // user's digest. So does a recursive call.
    if (isBuiltIn(path) || callers.includes(place)) return name;
    const callee = readCalled(choreography, source.getProject().getSourceFileOrThrow(path), name);
    const digested = callee && computeDigest(callee, [...callers, place]);
    files.push(...(digested?.files ?? []));
    unread.push(...(digested?.unread ?? []));
    imports.push(...(digested?.imports ?? []));
    return digested?.digest ?? name;
  };
  const structure = structureOf(global, {
    event: treeOf,
    action: treeOf,
    option: (value) => (typeof value === "object" ? treeOf(value) : [typeof value, String(value)]),
    callee: calleeDigest,
  });
  const fragmentArguments = instance && canonicalArguments(instance);
  const digest = hashOf([
    "aura/digest/v2",
    structure,
    params && treeOf(params),
    canonical.definitions(),
    ...(fragmentArguments ? [fragmentArguments.trees, fragmentArguments.code.definitions()] : []),
  ]);
  return {
    digest,
    files: [...files, ...canonical.files(), ...(fragmentArguments?.code.files() ?? [])],
    unread: [...unread, ...canonical.unread(), ...(fragmentArguments?.code.unread() ?? [])],
    imports: [...imports, ...canonical.imports(), ...(fragmentArguments?.code.imports() ?? [])],
  };
}

/**
 * Returns the canonical trees of the arguments passed to a fragment (a function that returns a
 * choreography). Even an argument that only one role's code uses is hashed, so that calls with
 * different arguments get different digests.
 */
function canonicalArguments({ owner, arguments: fragmentArguments }: Instance) {
  const code = new CanonicalCode(graphOf(owner));
  return { code, trees: fragmentArguments.map((each) => code.treeOf(each)) };
}
