/** Reads a Scribble file as choreographies. */
import { ProtocolError } from "../../dsl/index.ts";
import { notationOf } from "./notation.ts";
import type { PlacedChoreography } from "../read/source.ts";
import type { DeclaredChoice, DeclaredEvent } from "./to-global.ts";
import { rolesOf } from "./call.ts";
import { capitalized, reservedWords } from "../write/imports.ts";
import { commonJsNames } from "../files/script-names.ts";
import {
  camelCaseFrom,
  firstFree,
  languageNames,
  protocolNameFrom,
  schemaNames,
  takenTypes,
} from "./names.ts";
import { parseScribble } from "./parse.ts";
import type { GlobalProtocol, ScribbleModule } from "./syntax.ts";
import { rotateLoops } from "./rotate.ts";
import { stepsOf } from "./to-global.ts";
import { unfold } from "./unfold.ts";

/** A choreography read from Scribble. */
export interface ImportedChoreography extends PlacedChoreography {
  /** The protocol's name in the Scribble file. */
  readonly protocol: string;
  /** The name of the choreography's constant: `twoBuyer`. */
  readonly exportName: string;
  readonly events: readonly DeclaredEvent[];
  readonly choices: readonly DeclaredChoice[];
}

/**
 * Converts a Scribble file to choreographies, one for each global protocol that is not `aux`.
 * @param text the Scribble source
 * @param file the file's name, for source positions
 * @param protocol the name of the only protocol to convert, which may be `aux`
 * @throws ProtocolError `InvalidInput`, with the position, for invalid or unsupported Scribble
 */
export function readScribble(
  text: string,
  file: string,
  protocol?: string,
): readonly ImportedChoreography[] {
  const module = parseScribble(text, file);
  const wanted = module.protocols.filter(({ name, aux }) =>
    protocol === undefined ? !aux : name.text === protocol,
  );
  if (wanted.length > 0) return wanted.map((root) => importProtocol(module, root));
  throw new ProtocolError({
    code: "InvalidInput",
    what:
      protocol === undefined
        ? "the file has no global protocol that is not aux"
        : `the file has no global protocol '${protocol}'`,
    todo:
      protocol === undefined || module.protocols.length === 0
        ? "Declare one: 'global protocol Name(role A, role B) { … }'"
        : `Name one of these: ${module.protocols.map(({ name }) => name.text).join(", ")}`,
    where: { source: { file, line: 1, column: 1 } },
  });
}

function importProtocol(module: ScribbleModule, root: GlobalProtocol): ImportedChoreography {
  const roles = rolesOf(root);
  const { steps, places, events, choices } = stepsOf(rotateLoops(unfold(module, root, roles)));
  const name = protocolNameFrom(root.name.text);
  const constant = constantName(root.name.text, new Set(roles.values()));
  const taken = new Set([...takenTypes, ...events.map((event) => event.name)]);
  const abortName = firstFree(`Abort${capitalized(constant)}`, (each) => !taken.has(each));
  const { place } = root.name;
  return {
    protocol: root.name.text,
    exportName: constant,
    global: {
      name,
      roles: Object.fromEntries([...roles.values()].map((role) => [role, "one"])),
      session: notationOf(steps),
      abort: { text: abortName, names: [], place },
      steps,
    },
    places,
    events,
    choices,
    headerPlace: place,
    endPlace: root.end,
  };
}

/**
 * Returns a name for the choreography's constant that collides with no role, reserved word or
 * import of the written file.
 */
function constantName(name: string, roles: ReadonlySet<string>): string {
  const constant = camelCaseFrom(name);
  const taken = new Set([
    ...roles,
    ...reservedWords,
    ...commonJsNames,
    ...languageNames,
    ...schemaNames,
  ]);
  return taken.has(constant)
    ? firstFree(`${constant}Protocol`, (each) => !taken.has(each))
    : constant;
}
