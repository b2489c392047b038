/**
 * Reads the choreography that a `call`, `acquire` or `release` step runs, from that callee's own
 * source: its roles, steps and result, and the location of its scripts. A chain is the expression
 * `choreography(…).verb(…)….returns(…)`, and its opening is the first call.
 */
import { posix } from "node:path";
import { Node, SyntaxKind } from "ts-morph";
import type { CallExpression, Expression } from "ts-morph";
import type { Callee } from "../../dsl/model/global.ts";
import { present } from "../../dsl/support/defined-fields.ts";
import { Options, argument, callsAfter } from "./calls.ts";
import { moduleExtension } from "./extension.ts";
import { isEnd, protocolNameOf, readEnd, readKeys, readRoles } from "./header.ts";
import { calledInstance, exportedInstance, instanceAround, ownerFileOf } from "./instances.ts";
import type { Instance } from "./instances.ts";
import {
  exportedDeclaration,
  languageAt,
  languageOf,
  moduleFile,
  opener,
  protocolsFile,
  protocolsModule,
} from "./modules.ts";
import type { Language } from "./modules.ts";
import { declarationOf, exportNameOf, generatedFolder, refuse } from "./source.ts";
import type { CalleeScripts } from "./source.ts";

export interface SourceCallee {
  /**
   * The callee's type. `declaredName` is set if a fragment (a function that returns a choreography)
   * produced it, and is the name written in that fragment.
   */
  readonly callee: Callee & { readonly declaredName?: string };
  readonly scripts: CalleeScripts;
}

/** A callee's `choreography(…)` call, with its file's imports of the language. */
interface FoundChain {
  readonly opening: CallExpression;
  readonly language: Language;
  /** The extension that the caller's file uses in import specifiers. */
  readonly extension: string;
  /** For a built-in choreography, the name under which this package exports its protocol. */
  readonly protocol?: string;
}

const CALLEE_ADVICE =
  "Import a choreography from the module that exports it, and write its name here";

/** Reads the steps of the chain that starts at the `choreography(…)` call `opening`. */
type ReadChain = (opening: CallExpression, language: Language) => Callee["steps"];

/** Reads the choreography that `expression` names. */
export function readCallee(expression: Expression, readChain: ReadChain): SourceCallee {
  const found = findChain(expression);
  if (typeof found === "string") throw refuse(expression, found, CALLEE_ADVICE);
  const { opening, language, ...rest } = found;
  const last = callsAfter(opening).at(-1);
  const name = protocolNameOf(opening);
  const instance = instanceAround(opening);
  const callee = {
    name,
    ...present({ declaredName: instance?.declaredName }),
    roles: readRoles(new Options(argument(opening, 1)), language),
    ...readKeys(new Options(argument(opening, 1))),
    ...(last === undefined ? {} : readEnd(last).result),
    steps: readChain(opening, language),
  };
  const from = posix.dirname(expression.getSourceFile().getFilePath());
  const folder = posix.relative(from, posix.dirname(opening.getSourceFile().getFilePath()));
  return {
    callee,
    scripts: {
      name,
      roles: Object.keys(callee.roles),
      file: ownerFileOf(opening).getFilePath(),
      folder: posix.join(folder, generatedFolder),
      ...rest,
      ...present({ instance }),
    },
  };
}

/**
 * Finds the chain that the expression `name` refers to, or returns the error message if there is
 * none.
 */
function findChain(name: Expression): FoundChain | string {
  const instance = calledInstance(name);
  if (instance !== undefined)
    return chainOfInstance(instance, moduleExtension(name.getSourceFile().getFilePath()));
  if (!Node.isIdentifier(name)) return "the choreography is not given by its name";
  const declaration = declarationOf(name);
  const module = declaration?.getFirstAncestorByKind(SyntaxKind.ImportDeclaration);
  if (declaration === undefined || module === undefined) {
    const extension = moduleExtension(name.getSourceFile().getFilePath());
    return chainOf(declaration, extension) ?? `'${name.getText()}' is not an exported choreography`;
  }
  const specifier = module.getModuleSpecifierValue();
  const isBuiltInModule = specifier === protocolsModule;
  const from = name.getSourceFile();
  const file = isBuiltInModule ? protocolsFile(from) : moduleFile(from, specifier);
  if (file === undefined)
    return `there is no source of "${specifier}" beside this file (the generator needs a relative path to its TypeScript file)`;
  const imported = Node.isImportSpecifier(declaration) ? declaration.getName() : undefined;
  const variable = imported === undefined ? undefined : exportedDeclaration(file, imported);
  const extension = specifier.endsWith(".js") ? ".js" : moduleExtension(from.getFilePath());
  const chain = chainOf(variable, extension);
  if (chain === undefined) return `"${specifier}" exports no choreography '${imported ?? "*"}'`;
  return isBuiltInModule ? { ...chain, protocol: `${imported}Protocol` } : chain;
}

/** The chain that is the value of the exported constant `declaration`. */
function chainOf(declaration: Node | undefined, extension: string): FoundChain | undefined {
  if (!Node.isVariableDeclaration(declaration)) return undefined;
  const instance = exportedInstance(declaration);
  if (instance !== undefined) return chainOfInstance(instance, extension);
  const language = languageOf(declaration.getSourceFile());
  if (language === undefined || exportNameOf(declaration) === undefined) return undefined;
  const opening = openingOf(declaration.getInitializer(), language);
  const last = opening === undefined ? undefined : callsAfter(opening).at(-1);
  if (opening === undefined || last === undefined || !isEnd(last)) return undefined;
  return { opening, language, extension };
}

function chainOfInstance({ opening }: Instance, extension: string): FoundChain {
  return { opening, language: languageAt(opening), extension };
}

function openingOf(chain: Node | undefined, language: Language): CallExpression | undefined {
  let link = chain;
  while (Node.isCallExpression(link)) {
    const callee = link.getExpression();
    if (language.nameOf(callee) === opener) return link;
    link = Node.isPropertyAccessExpression(callee) ? callee.getExpression() : undefined;
  }
  return undefined;
}
