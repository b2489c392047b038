/**
 * Reads choreographies from source text, without running it: each exported `const` whose value is a
 * chain that starts with `choreography(…)`, or a call of a fragment (a function that returns such a
 * chain).
 */
import { Node, SyntaxKind, VariableDeclarationKind } from "ts-morph";
import type { CallExpression, SourceFile } from "ts-morph";
import type { SourceLocation } from "../../dsl/errors/errors.ts";
import { allSteps } from "../../dsl/model/global.ts";
import type { ProtocolError } from "../../dsl/index.ts";
import { present } from "../../dsl/support/defined-fields.ts";
import { isInFragment } from "../fragments/fragment.ts";
import { graphOf } from "../reach/graph.ts";
import { callsAfter } from "./calls.ts";
import { isEnd, readEnd, readHeader } from "./header.ts";
import { exportedInstance, instanceAround, ownerFileOf } from "./instances.ts";
import type { Instance } from "./instances.ts";
import { languageAt, languageOf, opener } from "./modules.ts";
import type { Language } from "./modules.ts";
import { exportNameOf, placeOfNode, refuse } from "./source.ts";
import type { PlacedChoreography, SourceCode } from "./source.ts";
import { attempt, defaultsOf, readSteps } from "./steps.ts";

/** A choreography that was read from a TypeScript file. */
export interface SourceChoreography extends PlacedChoreography {
  /** The name under which the file exports the choreography. */
  readonly exportName: string;
  readonly file: string;
  /** The module that the file imports the language from. */
  readonly languageModule: string;
  /** The schema of the choreography's params, if it has one. */
  readonly params?: SourceCode;
  readonly hasUncheckedParams: boolean;
  /** The header's option: whether a role that resumes calls the actions that have answered again. */
  readonly rerun?: boolean;
  /** Set if the choreography is the result of calling a fragment. */
  readonly instance?: Instance;
}

/**
 * Reads all choreographies of `file`. Those that cannot be read are skipped, and their errors are
 * added to `refused`.
 */
export function readChoreographies(
  file: SourceFile,
  refused: ProtocolError[],
): readonly SourceChoreography[] {
  const language = languageOf(file);
  const written = (language ? file.getDescendantsOfKind(SyntaxKind.CallExpression) : [])
    .filter((call) => language?.nameOf(call.getExpression()) === opener)
    .filter((call) => !isInFragment(call.compilerNode, graphOf(file)));
  const instances = file
    .getVariableDeclarations()
    .flatMap((each) => attempt(refused, () => exportedInstance(each))?.opening ?? []);
  // A worklist: unexported callees are added to the set while it is iterated.
  const openings = new Set([...written, ...instances]);
  return Array.from(openings, (opening) => {
    const read = attempt(refused, () => readChoreography(opening, languageAt(opening), refused));
    for (const { opening: next } of read ? unexportedCallees(read) : []) openings.add(next);
    return read ?? [];
  }).flat();
}

const calleeFiles = new WeakMap<
  SourceChoreography,
  Map<SourceFile, readonly SourceChoreography[]>
>();

/**
 * Reads the choreography `name` of `file`, which `caller` calls. A caller reads each file once: the
 * file may be its own, so reading it for each call would take quadratic time.
 */
export function readCalled(
  caller: SourceChoreography,
  file: SourceFile,
  name: string,
): SourceChoreography | undefined {
  const files = calleeFiles.get(caller) ?? new Map<SourceFile, readonly SourceChoreography[]>();
  const all = files.get(file) ?? readChoreographies(file, []);
  calleeFiles.set(caller, files.set(file, all));
  return all.find(({ global }) => global.name === name);
}

/**
 * Returns the fragment calls that this choreography runs as sub-protocols and that no file exports.
 * Only such calls have a `type`. Their scripts are generated along with this choreography's.
 */
function unexportedCallees({ global }: SourceChoreography): readonly Instance[] {
  return allSteps(global.steps)
    .flatMap((step) => ("choreography" in step ? (step.choreography.scripts?.instance ?? []) : []))
    .filter(({ type }) => type !== undefined);
}

function readChoreography(
  opening: CallExpression,
  language: Language,
  refused: ProtocolError[],
): SourceChoreography | undefined {
  const calls = callsAfter(opening);
  const last = calls.at(-1);
  if (last === undefined || !isEnd(last)) {
    throw refuse(opening, "the chain of steps does not end in returns(…)", CHAIN_ADVICE);
  }
  const exportName = exportNameOfChain(opening, last);
  const before = refused.length;
  const places = new Map<object, SourceLocation>();
  const defaults = defaultsOf(opening, language);
  const header = attempt(refused, () => readHeader(opening, language));
  const reading = { language, defaults, refused, places, openings: new Set([opening]) };
  const steps = readSteps(calls.slice(0, -1), reading);
  const end = attempt(refused, () => readEnd(last));
  if (header === undefined || end === undefined || refused.length > before) return undefined;
  return {
    exportName,
    file: ownerFileOf(opening).getFilePath(),
    ...present({ instance: instanceAround(opening) }),
    languageModule: language.module,
    global: { ...header.global, steps, ...end.result },
    places,
    headerPlace: placeOfNode(opening),
    sessionPlace: header.sessionPlace,
    ...(header.params === undefined ? {} : { params: header.params }),
    hasUncheckedParams: header.hasUncheckedParams,
    ...(header.rerun === undefined ? {} : { rerun: header.rerun }),
    endPlace: end.endPlace,
  };
}

const CHAIN_ADVICE =
  "Write the choreography as one chain, export const name = choreography(…) … .returns(…)";

/** The name under which the file exports the constant whose value is the chain up to `last`. */
function exportNameOfChain(opening: CallExpression, last: CallExpression): string {
  const declaration = last.getParent();
  const statement = Node.isVariableDeclaration(declaration)
    ? declaration.getVariableStatement()
    : undefined;
  if (
    !Node.isVariableDeclaration(declaration) ||
    statement?.getDeclarationKind() !== VariableDeclarationKind.Const
  ) {
    throw refuse(opening, "the chain of steps is not the value of a constant", CHAIN_ADVICE);
  }
  const name = exportNameOf(declaration);
  if (name !== undefined && name !== "default") return name;
  throw refuse(declaration, `'${declaration.getName()}' is not exported by name`, CHAIN_ADVICE);
}
