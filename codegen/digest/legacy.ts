/**
 * A digest is a choreography's version hash. The legacy digest is the one that script format 1
 * used: a hash of source tokens, limited to the choreography's folder. Scripts record it beside the
 * current digest, so that sessions which began under format 1 are still recognized. Its algorithm
 * must not change.
 *
 * A script is the generated program of one role, and format 1 is the form in which version 0.1
 * wrote them. This file computes the legacy digest, and decides whether regenerated scripts may
 * still record it (`carriedLegacyDigest`).
 */
import { posix } from "node:path";
import { Node, ts } from "ts-morph";
import type { ArrowFunction, FunctionDeclaration, FunctionExpression } from "ts-morph";
import { allSteps, calleesIn } from "../../dsl/model/global.ts";
import { impliedEvents } from "../read/contract.ts";
import type { GlobalType } from "../../dsl/model/global.ts";
import { isBuiltIn } from "../reach/resolve.ts";
import type { SourceChoreography } from "../read/choreography.ts";
import { meaningOf } from "../read/reach.ts";
import { expressionOf, generatedFolder, identifiersIn } from "../read/source.ts";
import type { SourceCode } from "../read/source.ts";
import { sourceOf } from "../read/option-text.ts";
import { compilerHost } from "../files/compiler-host.ts";
import { scriptFile } from "../files/script-names.ts";
import { digestOf } from "./digest.ts";
import { hashOf, structureOf } from "./structure.ts";

/** The current and the legacy digest that an existing script records. */
interface Digests {
  readonly digest: string | undefined;
  readonly legacy: string | undefined;
}

/** The legacy data to write into a choreography's new scripts. */
interface LegacyDigestOutput {
  /** The legacy digest, or `undefined` if the scripts must not accept format 1 sessions. */
  readonly legacy: string | undefined;
  /**
   * A comment line for the script, set during an *incomplete* build: one in which the digest cannot
   * cover some import, as when a package is not installed. The line saves both digests of the last
   * complete build, so that a later complete build can restore the legacy digest.
   */
  readonly remembered?: string | undefined;
}

/** Starts the comment in a script that keeps its earlier digests while an import does not resolve. */
export const rememberedMark = "// Before an import stopped resolving:";
const outputCache = new WeakMap<SourceChoreography, LegacyDigestOutput>();

/**
 * Returns the legacy digest to write into scripts. It is normally carried over from the existing
 * scripts, because the legacy hash is unreliable: it can change with mere formatting, and it misses
 * changes to helper functions. So the recorded value is kept while the current digest is unchanged,
 * and dropped after a change that only the current digest detects. Built-in protocols and instances
 * of fragments get none.
 */
export function carriedLegacyDigest(choreography: SourceChoreography): LegacyDigestOutput {
  if (!hasFormat1(choreography)) return { legacy: undefined };
  const next = outputCache.get(choreography) ?? computeLegacyOutput(choreography);
  outputCache.set(choreography, next);
  return next;
}

/**
 * Gives `choreography` the legacy digest that it had earlier with the same current digest. A watcher
 * also generates from passing states, such as a half-written file or another branch, and each of
 * those would otherwise drop the legacy digest for good.
 * @param seen the legacy digests by file and current digest; this call adds to it
 */
export function restoreLegacyDigest(
  choreography: SourceChoreography,
  seen: Map<string, string>,
): void {
  if (!hasFormat1(choreography)) return;
  const before = digestsInExistingScript(choreography);
  if (before.legacy !== undefined) seen.set(`${choreography.file} ${before.digest}`, before.legacy);
  const key = `${choreography.file} ${digestOf(choreography).digest}`;
  const output = carriedLegacyDigest(choreography);
  const legacy = seen.get(key) ?? output.legacy;
  if (legacy === undefined) return;
  seen.set(key, legacy);
  outputCache.set(choreography, { ...output, legacy });
}

function hasFormat1({ file, instance, global }: SourceChoreography): boolean {
  return !isBuiltIn(file) && instance === undefined && !usesFeatureAfterFormat1(global);
}

/**
 * Returns whether the choreography uses a feature that format 1 lacked, so that it can have no
 * format 1 sessions.
 */
function usesFeatureAfterFormat1(global: GlobalType<SourceCode>): boolean {
  return (
    global.keys !== undefined ||
    impliedEvents(global).length > 0 ||
    calleesIn(global.steps).some((callee) => "declaredName" in callee) ||
    allSteps(global.steps).some(
      (step) => "isHeadWithin" in step || "each" in step || "inputs" in step,
    )
  );
}

/**
 * Applies `nextLegacyDigest` to the existing scripts. An unreadable import changes the current
 * digest although the protocol is the same, which would drop the legacy digest for good. Such a
 * build therefore also saves the earlier digests in a comment.
 */
function computeLegacyOutput(choreography: SourceChoreography): LegacyDigestOutput {
  const { digest, unread } = digestOf(choreography);
  const { complete, ...before } = digestsInExistingScript(choreography);
  const computedLegacy = legacyDigestOf(choreography.global);
  if (unread.length === 0) {
    // All imports were read. If the source is the one whose digests were saved, compare with those,
    // as if the incomplete builds had not happened.
    const matchesSavedDigests = complete?.digest === digest || complete?.digest === computedLegacy;
    return {
      legacy: nextLegacyDigest(matchesSavedDigests ? complete : before, digest, computedLegacy),
    };
  }
  const lastCompleteBuild = complete ?? before;
  // A format 1 script records the legacy hash as its only digest.
  const legacy =
    lastCompleteBuild.digest === computedLegacy ? computedLegacy : lastCompleteBuild.legacy;
  const mustSaveDigests = legacy !== undefined && lastCompleteBuild.digest !== digest;
  return {
    legacy: nextLegacyDigest(before, digest, computedLegacy),
    remembered: mustSaveDigests
      ? `${rememberedMark} ${lastCompleteBuild.digest} ${legacy}`
      : undefined,
  };
}

/**
 * Chooses the legacy digest to write. `before` holds the digests in the existing scripts, and
 * `digest` and `legacy` were just computed from the source. The first case that applies decides:
 * - The current digest is unchanged: keep the recorded legacy digest.
 * - There are no scripts, or they are format 1 scripts of this source: use `legacy`.
 * - The scripts have no legacy digest: write none.
 * - Only the current digest changed: write none, since a stored session may have run different code
 *   under the same legacy digest.
 * - Both digests changed: use `legacy`.
 */
function nextLegacyDigest(before: Digests, digest: string, legacy: string): string | undefined {
  if (before.digest === digest) return before.legacy;
  if (before.digest === undefined || before.digest === legacy) return legacy;
  return before.legacy === undefined || before.legacy === legacy ? undefined : legacy;
}

/**
 * Reads the digests from the first role's existing script. `complete` holds the digests of the last
 * build in which all imports resolved, if the script has saved them in a comment.
 */
function digestsInExistingScript({
  file,
  global,
}: SourceChoreography): Digests & { readonly complete: Digests | undefined } {
  const roles = Object.keys(global.roles);
  const name = `${scriptFile(global.name, roles[0] ?? "", roles)}.ts`;
  const script =
    compilerHost.readFile(posix.join(posix.dirname(file), generatedFolder, name)) ?? "";
  const [, digest, legacy] = new RegExp(`${rememberedMark} (\\w{64}) (\\w{64})`).exec(script) ?? [];
  return {
    complete: digest === undefined ? undefined : { digest, legacy },
    digest: /\bdigest["']?:\s*["'](\w{64})/.exec(script)?.[1],
    legacy: /\blegacyDigest["']?:\s*["'](\w{64})/.exec(script)?.[1],
  };
}

/** Computes the format 1 digest from the source as it is, ignoring existing scripts. */
function legacyDigestOf(global: GlobalType<SourceCode>): string {
  return hashOf(
    structureOf(global, {
      event: (event) => [event.text, ...eventTokens(event)],
      action: functionTokens,
      option: sourceOf,
      callee: (name) => name,
    }),
  );
}

/**
 * Returns the tokens of a function, without the code that it uses, or `""` if it is declared
 * outside the folder.
 */
function functionTokens(code: SourceCode): string {
  const found = functionAt(expressionOf(code), posix.dirname(code.place.file));
  return found === undefined ? "" : tokensOf(found);
}

/**
 * Returns the tokens of an event's declaration, and of the declarations in the folder that it
 * refers to. A function that a schema names is included without the code that it uses.
 */
function eventTokens(code: SourceCode): readonly string[] {
  const folder = posix.dirname(code.place.file);
  const expression = expressionOf(code);
  const found = new Set<Node>(expression === undefined ? [] : [expression]);
  for (const node of found) {
    if (functionAt(node, folder) !== undefined && node !== expression) continue;
    for (const name of identifiersIn(node)) {
      const meaning = meaningOf(name, folder);
      if (meaning?.kind === "own" && !meaning.declaration.getAncestors().includes(node)) {
        found.add(meaning.declaration);
      }
    }
  }
  return [...found].filter((node) => node !== expression).map(tokensOf);
}

function tokensOf(node: Node): string {
  const scanner = ts.createScanner(ts.ScriptTarget.Latest, true);
  scanner.setText(node.getText());
  const tokens: string[] = [];
  while (scanner.scan() !== ts.SyntaxKind.EndOfFileToken) tokens.push(scanner.getTokenText());
  // Ignore trailing commas, which are only formatting.
  return tokens.join(" ").replaceAll(/ , (?=[)\]}])/g, " ");
}

type AnyFunction = ArrowFunction | FunctionExpression | FunctionDeclaration;

/** Returns the function that `node` is or refers to. */
function functionAt(node: Node | undefined, folder: string): AnyFunction | undefined {
  if (node === undefined) return undefined;
  if (Node.isArrowFunction(node) || Node.isFunctionExpression(node)) return node;
  if (Node.isFunctionDeclaration(node)) return node;
  if (Node.isVariableDeclaration(node)) return functionAt(node.getInitializer(), folder);
  const name = Node.isPropertyAccessExpression(node) ? node.getExpression() : node;
  if (!Node.isIdentifier(name)) return undefined;
  const meaning = meaningOf(name, folder);
  return meaning?.kind === "own" && meaning.declaration !== node
    ? functionAt(meaning.declaration, folder)
    : undefined;
}
