/**
 * Finds the events that are declared in a choreography's own file. The generator copies them to a
 * separate file, so that importing a script does not load the whole choreography.
 */
import { Node } from "ts-morph";
import type { SourceFile, VariableDeclaration } from "ts-morph";
import { ProtocolError } from "../../dsl/index.ts";
import type { GlobalType } from "../../dsl/model/global.ts";
import { instanceAround } from "./instances.ts";
import { languageOf } from "./modules.ts";
import { exportNameOf, expressionOf, readCode } from "./source.ts";
import type { SourceCode } from "./source.ts";

/** The source of each `event(…)` call, by the name under which the file exports it. */
export type OwnEvents = ReadonlyMap<string, SourceCode>;

const none: OwnEvents = new Map();
const ownEventsCache = new WeakMap<SourceFile, OwnEvents>();

/**
 * Returns the event declarations in the choreography's file that can be copied elsewhere. The file
 * is found through the abort event, which every choreography has. The result is empty for a
 * choreography that was expanded from a fragment (a function that returns one).
 */
export function ownEvents({ abort }: Pick<GlobalType<SourceCode>, "abort">): OwnEvents {
  const file = expressionOf(abort)?.getSourceFile();
  if (file === undefined || instanceAround(file) !== undefined) return none;
  const known = ownEventsCache.get(file);
  if (known !== undefined) return known;
  const events = new Map(file.getVariableDeclarations().flatMap(copiableEventIn));
  ownEventsCache.set(file, events);
  return events;
}

function copiableEventIn(
  declaration: VariableDeclaration,
): readonly (readonly [string, SourceCode])[] {
  const initializer = declaration.getInitializer();
  const name = exportNameOf(declaration);
  if (!Node.isCallExpression(initializer) || name === undefined) return [];
  const language = languageOf(declaration.getSourceFile());
  if (language?.nameOf(initializer.getExpression()) !== "event") return [];
  try {
    const code = readCode(initializer);
    // An event that uses other names from this file (their `module` is `""`) is not copied, since
    // it would have to import the file anyway.
    return code.names.some(({ module }) => module === "") ? [] : [[name, code]];
  } catch (error) {
    if (error instanceof ProtocolError) return [];
    throw error;
  }
}
