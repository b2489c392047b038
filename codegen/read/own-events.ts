/**
 * Events that are declared beside a choreography. They are written again into a file of their own: so a
 * device that imports its script does not get the whole choreography with it.
 */
import { Node } from "ts-morph";
import type { SourceFile, VariableDeclaration } from "ts-morph";
import { ProtocolError } from "../../dsl/index.ts";
import type { GlobalType } from "../../dsl/model/global.ts";
import { instanceAround } from "./instances.ts";
import { languageOf } from "./modules.ts";
import { exportNameOf, expressionOf, readCode } from "./source.ts";
import type { SourceCode } from "./source.ts";

export type OwnEvents = ReadonlyMap<string, SourceCode>;

const none: OwnEvents = new Map();
const found = new WeakMap<SourceFile, OwnEvents>();

/** The declarations of those events of the choreography's own file that can stand elsewhere, by name. */
export function ownEvents({ abort }: Pick<GlobalType<SourceCode>, "abort">): OwnEvents {
  const file = expressionOf(abort)?.getSourceFile();
  if (file === undefined || instanceAround(file) !== undefined) return none;
  const known = found.get(file);
  if (known !== undefined) return known;
  const events = new Map(file.getVariableDeclarations().flatMap(eventIn));
  found.set(file, events);
  return events;
}

function eventIn(declaration: VariableDeclaration): readonly (readonly [string, SourceCode])[] {
  const made = declaration.getInitializer();
  const name = exportNameOf(declaration);
  if (!Node.isCallExpression(made) || name === undefined) return [];
  const language = languageOf(declaration.getSourceFile());
  if (language?.nameOf(made.getExpression()) !== "event") return [];
  try {
    const code = readCode(made);
    // What needs the file all the same is imported from there.
    return code.names.some(({ module }) => module === "") ? [] : [[name, code]];
  } catch (error) {
    if (error instanceof ProtocolError) return [];
    throw error;
  }
}
