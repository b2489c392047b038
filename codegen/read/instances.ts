/**
 * Builds the instances of fragments. A fragment is a function that returns a choreography, and an
 * instance is one call of it. Each is expanded into an in-memory source file, and is then read like
 * any other choreography. The fragment's parameters and constants become top-level declarations
 * there, which the generated modules repeat.
 */
import { Node } from "ts-morph";
import type { CallExpression, Expression, SourceFile, ts } from "ts-morph";
import type { TopLevelName } from "../fragments/copier.ts";
import { termOf } from "../fragments/evaluate.ts";
import type { Frame } from "../fragments/evaluate.ts";
import { expand, frameOf, framesTo, unexportedInstance } from "../fragments/expand.ts";
import type { Expansion, InstanceNaming } from "../fragments/expand.ts";
import type { Imported, Site } from "../fragments/imports.ts";
import { exportedNameOf } from "../fragments/names.ts";
import { pieceFor, setOrigin, textOf } from "../fragments/origin.ts";
import { graphOf } from "../reach/graph.ts";
import { valuesFile } from "../files/script-names.ts";
import { moduleExtension } from "./extension.ts";

export interface Instance extends Expansion {
  /**
   * The user's file that exports the instance or, if none does, the file of the choreography that
   * calls it. The instance's scripts are generated beside that file.
   */
  readonly owner: SourceFile;
  /** The `choreography(…)` call in the expanded source. */
  readonly opening: CallExpression;
  /**
   * The arguments of the calls that produce this choreography from its fragment (a function that
   * returns a choreography).
   */
  readonly arguments: readonly ts.Node[];
  /**
   * Maps each of the fragment's parameters and constants to the generated file that declares it,
   * without the extension.
   */
  readonly files: ReadonlyMap<string, string>;
}

const expansions = new WeakMap<SourceFile, Instance>();
const instanceCache = new WeakMap<object, Map<string, Instance>>();

/** Returns the instance whose expanded source contains `node`, if any. */
export function instanceAround(node: Node): Instance | undefined {
  return expansions.get(node.getSourceFile());
}

/** Returns the file beside which the scripts of the choreography around `node` are generated. */
export function ownerFileOf(node: Node): SourceFile {
  return instanceAround(node)?.owner ?? node.getSourceFile();
}

/**
 * Returns the fragment instance that the exported constant `declaration` holds, if it holds one.
 * @throws ProtocolError `NotProjectable` if its fragment cannot be expanded
 */
export function exportedInstance(declaration: Node | undefined): Instance | undefined {
  const value = Node.isVariableDeclaration(declaration) ? declaration.getInitializer() : undefined;
  if (!Node.isVariableDeclaration(declaration) || value === undefined) return undefined;
  const owner = declaration.getSourceFile();
  const constant = exportedNameOf(owner.compilerNode, declaration.getName());
  if (constant === undefined || constant === "default" || expansions.has(owner)) return undefined;
  const frame = frameOf(termOf(value.compilerNode, undefined), siteOf(owner));
  return (
    frame &&
    getOrCreateInstance(value, frame, { constant, suffix: constant, isExported: true }, owner)
  );
}

/**
 * Returns the fragment instance in a step's `choreography` option, unless a file exports that
 * instance.
 * @throws ProtocolError as {@link exportedInstance}
 */
export function calledInstance(option: Expression): Instance | undefined {
  const enclosingInstance = instanceAround(option);
  const owner = ownerFileOf(option);
  const frame = enclosingInstance
    ? enclosingInstance.callees.get(option.getText())
    : unexportedInstance(termOf(option.compilerNode, undefined), siteOf(owner));
  if (frame === undefined) return undefined;
  const step = option.getFirstAncestor(Node.isCallExpression);
  const chain = option.getAncestors().findLast(Node.isCallExpression);
  const [label, caller] = [step, chain && firstCallOf(chain)].map((call) =>
    call?.getArguments()[0]?.getText().slice(1, -1),
  );
  const naming = { constant: `called${label}`, suffix: `${caller}-${label}`, isExported: false };
  return getOrCreateInstance(enclosingInstance ?? owner, frame, naming, owner);
}

function firstCallOf(chain: CallExpression): CallExpression {
  const callee = chain.getExpression();
  const before = Node.isPropertyAccessExpression(callee) ? callee.getExpression() : undefined;
  return Node.isCallExpression(before) ? firstCallOf(before) : chain;
}

function siteOf(owner: SourceFile): Site {
  const file = owner.compilerNode;
  return {
    graph: graphOf(owner),
    file,
    get extension() {
      return moduleExtension(file.fileName);
    },
  };
}

/**
 * Returns the cached instance for the fragment call `frame`, and expands it on first use.
 * `cacheOwner` is the syntax node, file or enclosing instance under which it is cached. `naming`
 * gives its constant's name and the suffix of its protocol's name.
 */
function getOrCreateInstance(
  cacheOwner: object,
  frame: Frame,
  naming: InstanceNaming,
  owner: SourceFile,
): Instance {
  const ofPlace = instanceCache.get(cacheOwner) ?? new Map<string, Instance>();
  const key = `${naming.suffix} ${frame.call.pos}`;
  const instance = ofPlace.get(key) ?? createInstance(frame, naming, owner);
  instanceCache.set(cacheOwner, ofPlace.set(key, instance));
  return instance;
}

/**
 * Expands the fragment call `frame` into a new in-memory source file, with a source map back to the
 * user's code.
 */
function createInstance(frame: Frame, naming: InstanceNaming, owner: SourceFile): Instance {
  const expansion = expand(frame, naming, siteOf(owner));
  const { names, chain } = expansion;
  const text = (words: string) => pieceFor(frame.call, words);
  const pieces = [
    ...names.flatMap(({ local, from }) => (from ? text(`${importOf(local, from)}\n`) : [])),
    ...names.flatMap(({ from, declaration }) => (from ? [] : [...declaration, text("\n")])),
    text(`export const ${naming.constant} = `),
  ];
  const start = textOf(pieces).length;
  pieces.push(...chain, text(";\n"));
  const project = owner.getProject();
  const path = `${owner.getFilePath()}.${project.getSourceFiles().length}.instance.ts`;
  const file = project.createSourceFile(path, textOf(pieces));
  setOrigin(file.compilerNode, pieces);
  const opening = file.getDescendantAtPos(start)?.getFirstAncestor(Node.isCallExpression);
  if (opening === undefined) throw new TypeError("an expansion has no chain");
  const callArguments = framesTo(frame).flatMap(({ call }) => call.arguments);
  const instance = {
    ...expansion,
    owner,
    opening,
    arguments: callArguments,
    files: assignValueFiles(expansion),
  };
  expansions.set(file, instance);
  return instance;
}

function importOf(local: string, { imported, module, attributes }: Imported): string {
  const binding = imported === "*" ? `* as ${local}` : `{ ${imported} as ${local} }`;
  return `import ${imported === "default" ? local : binding} from ${JSON.stringify(module)} ${attributes};`;
}

/**
 * Assigns each of an instance's declarations to a generated file. A constant that only a single
 * role's code uses gets its own file, so that other roles' bundles exclude it. All others share
 * file number 0.
 */
function assignValueFiles({ name, names, shared }: Expansion): ReadonlyMap<string, string> {
  const declared = names.filter(({ from }) => from === undefined);
  const needsOwnFile = (each: TopLevelName): boolean =>
    !shared.has(each) && !/^export (?:type|interface) /.test(textOf(each.declaration));
  const own = declared.filter(needsOwnFile);
  return new Map(declared.map((each) => [each.local, valuesFile(name, own.indexOf(each) + 1)]));
}
