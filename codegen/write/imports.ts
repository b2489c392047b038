/** The names of a generated script: its own role's imports and no others, none of them twice. */
import { posix } from "node:path";
import { ProtocolError } from "../../dsl/index.ts";
import { recursionsOf } from "../../dsl/projection/iterations.ts";
import { isBuiltIn } from "../reach/resolve.ts";
import type { SourceChoreography } from "../read/choreography.ts";
import { moduleExtension } from "../read/extension.ts";
import { protocolsModule } from "../read/modules.ts";
import { ownEvents } from "../read/own-events.ts";
import { generatedFolder, valuesModule } from "../read/source.ts";
import type { CalleeScripts, ImportedName, ProjectedRole } from "../read/source.ts";
import { namesInDates } from "./dates.ts";
import { namesOf } from "./instructions.ts";
import type { NameOfScript } from "./instructions.ts";
import { fitsLine } from "./layout.ts";
import { commonJsNames, scriptFile, valuesFile } from "../files/script-names.ts";

/** The names that every generated script imports from the language. */
export const scriptTypes = ["ActionsOf", "ChangeIn", "ScriptOf", "Unchanged"] as const;

/** The name of the type that projection gives a script. */
export const expected = "ExpectedScriptType";

/** The name of the type that fails to compile if the script differs from its expected type. */
export const verdict = "ScriptIsUpToDate";

/** Maps the names that releases up to 0.3 gave these two types to their current names. */
export const earlierTypeNames: ReadonlyMap<string, string> = new Map([
  ["ScriptOfToday", expected],
  ["ScriptIsOfToday", verdict],
]);

/** The names of types that no constant of a script may have. */
export const typesOfScript: readonly string[] = [...scriptTypes, expected, verdict];

/** Import statements for `names` and for the script's own types, ordered by module. */
export function printImports(
  names: readonly ImportedName[],
  choreography: SourceChoreography,
): string {
  const { exportName, languageModule } = choreography;
  const types = new Map([
    [JSON.stringify(relocate(languageModule)), new Set<string>(scriptTypes)],
    [JSON.stringify(sourceModule(choreography)), new Set([exportName])],
  ]);
  return printPlaced(names, choreography, types);
}

/** Import statements for `names`, whose modules are as the choreography's file names them. */
export function printPlaced(
  names: readonly ImportedName[],
  choreography: SourceChoreography,
  types?: Map<string, Set<string>>,
): string {
  const { file, global } = choreography;
  const own = sourceModule(choreography);
  const events = ownEvents(global);
  const beside = `./${global.name}.events${moduleExtension(file)}`;
  const placed = names.map((name) => {
    if (name.module !== "") return { ...name, module: relocate(name.module) };
    return { ...name, module: !name.typeOnly && events.has(name.imported) ? beside : own };
  });
  return printNames(placed, types);
}

export function typeName(imported: string, module: string, local = imported): ImportedName {
  return { local, imported, module, attributes: "", typeOnly: true };
}

/** The same for `names` alone, whose modules are as this file names them, beside the `types` of each. */
export function printNames(
  names: readonly ImportedName[],
  types = new Map<string, Set<string>>(),
): string {
  const values = new Map<string, Set<string>>();
  const namespaces = new Set<string>();
  for (const name of oncePerName(names)) {
    const module = JSON.stringify(name.module);
    // A type has no attributes: they tell the loader of a value.
    const from = name.typeOnly ? module : `${module} ${name.attributes}`.trimEnd();
    if (name.imported === "*" || name.imported === "default") {
      namespaces.add(printNamespace(name, from));
    } else {
      addTo(name.typeOnly ? types : values, from, specifier(name));
    }
  }
  return [...[...namespaces].sort(), ...printGroup(values, false), ...printGroup(types, true)].join(
    "\n",
  );
}

/** The module that exports the choreography, or only its type if it is an instance that no file exports. */
export function sourceModule({ file, instance }: SourceChoreography): string {
  if (instance?.type === undefined) return ownModule(file);
  return relocate(valuesModule(instance, valuesFile(instance.name, 0)));
}

/** The choreography's own file, as its project lets the folder of generated scripts name it. */
export function ownModule(file: string): string {
  const source = `../${posix.basename(file)}`;
  return moduleExtension(file) === ".ts" ? source : source.replace(/\.([cm]?)tsx?$/, ".$1js");
}

/** What is a value in one place and a type in another is imported as a value. */
function oncePerName(names: readonly ImportedName[]): readonly ImportedName[] {
  const types = names.filter((name) => name.typeOnly);
  const values = names.filter((name) => !name.typeOnly);
  return [...new Map([...types, ...values].map((name) => [name.local, name])).values()];
}

function printGroup(modules: ReadonlyMap<string, ReadonlySet<string>>, typeOnly: boolean) {
  return [...modules.keys()]
    .sort()
    .map((from) => printImport([...(modules.get(from) ?? [])].sort(), from, typeOnly));
}

function printNamespace(name: ImportedName, from: string): string {
  const keyword = name.typeOnly ? "import type " : "import ";
  const binding = name.imported === "*" ? `* as ${name.local}` : name.local;
  return `${keyword}${binding} from ${from};`;
}

function specifier(name: ImportedName): string {
  return name.imported === name.local ? name.local : `${name.imported} as ${name.local}`;
}

function addTo(groups: Map<string, Set<string>>, module: string, item: string): void {
  const group = groups.get(module) ?? new Set<string>();
  groups.set(module, group.add(item));
}

/** A module as the folder of generated scripts, one level down, names it. */
export function relocate(module: string): string {
  if (!module.startsWith(".")) return module;
  const moved = posix.join("..", module);
  const beside = `../${generatedFolder}/`;
  return moved.startsWith(beside) ? `./${moved.slice(beside.length)}` : moved;
}

/** `import { a, b } from "m";`, with one name a line where it is too long. */
export function printImport(names: readonly string[], from: string, typeOnly: boolean): string {
  const keyword = typeOnly ? "import type " : "import ";
  const line = `${keyword}{ ${names.join(", ")} } from ${from};`;
  if (fitsLine(line)) return line;
  return [`${keyword}{`, ...names.map((name) => `  ${name},`), `} from ${from};`].join("\n");
}

/** What the script of a role takes from elsewhere. */
export function ownNames(
  { choreography, body }: ProjectedRole<SourceChoreography>,
  params: SourceChoreography["params"],
): readonly ImportedName[] {
  const { global } = choreography;
  const bounds = recursionsOf(global, body).flatMap(({ atMost }) =>
    typeof atMost === "object" ? atMost.names : [],
  );
  return [
    ...global.abort.names,
    ...namesOf(body),
    ...bounds,
    ...namesInDates(global),
    ...(params?.names ?? []),
  ];
}

/** The schema by which a script parses its params. Built-in protocols only validate theirs. */
export function scriptParams({ file, params }: SourceChoreography): SourceChoreography["params"] {
  return isBuiltIn(file) ? undefined : params;
}

/**
 * A script's constant has the role's name, and beside it stand the types that it satisfies: none of
 * them may be the name of an import.
 *
 * @throws ProtocolError `NotProjectable` where one is
 */
export function refuseClashes(script: ProjectedRole<SourceChoreography>): void {
  const { choreography, role } = script;
  const { global, exportName, headPlace, languageModule } = choreography;
  const where = { protocol: global.name, role, source: headPlace };
  const clash = (what: string, todo = "Rename one of the two") =>
    new ProtocolError({ code: "NotProjectable", what, todo, where });
  if (reservedWords.has(role)) {
    throw clash(`the role '${role}' is a reserved word in JavaScript`, "Rename the role");
  }
  if (role === exportName) {
    throw clash(`'${role}' is the name of a role and of the choreography`);
  }
  const names = ownNames(script, scriptParams(script.choreography));
  for (const { local, module } of names) {
    if (names.some((other) => other.local === local && other.module !== module)) {
      throw clash(`'${local}' is the event of a pin, and something else in an action`);
    }
    if (local === role) {
      throw clash(`'${role}' is the name of a role and of something that its actions use`);
    }
    const isOwnType = typesOfScript.includes(local) && module !== languageModule;
    if (isOwnType || (local === exportName && module !== "")) {
      throw clash(`'${local}' is a name of every script and of something that its actions use`);
    }
  }
}

/** Words that no constant of a module can be named. */
export const reservedWords: ReadonlySet<string> = new Set(
  (
    "arguments await break case catch class const continue debugger default delete do else enum " +
    "eval export extends false finally for function globalThis if implements import in instanceof " +
    "interface let new null package private protected public return static super switch this " +
    "throw true try typeof undefined var void while with yield"
  ).split(" "),
);

export interface ScriptNames {
  readonly names: readonly ImportedName[];
  readonly nameOf: NameOfScript;
}

/**
 * Names each script of `runs` like its role; where that is one of `taken`, or the name of another
 * script, like its choreography and its role: `voter`, else `lockingVoter`. This package exports the
 * scripts of its own protocols with these alone: `takeLockProtocol.scripts.voter`.
 */
export function nameScripts(
  runs: readonly { readonly scripts: CalleeScripts; readonly role: string }[],
  taken: readonly string[],
): ScriptNames {
  const used = new Set([...taken, ...commonJsNames]);
  const found = new Map<string, ImportedName>();
  const keyOf = (scripts: CalleeScripts, role: string) =>
    scripts.protocol ?? moduleOf(scripts, role);
  for (const { scripts, role } of runs) {
    const key = keyOf(scripts, role);
    if (found.has(key)) continue;
    const { protocol: imported = role } = scripts;
    const local = freeName(scripts.name, imported, used);
    used.add(local);
    const module = moduleOf(scripts, role);
    found.set(key, { local, imported, module, attributes: "", typeOnly: false });
  }
  return {
    names: [...found.values()],
    nameOf: (scripts, role) => {
      const local = found.get(keyOf(scripts, role))?.local ?? role;
      return scripts.protocol === undefined ? local : `${local}.scripts.${role}`;
    },
  };
}

export function moduleOf(
  { folder, name, roles, extension, protocol }: CalleeScripts,
  role: string,
): string {
  if (protocol !== undefined) return protocolsModule;
  const module = `${folder}/${scriptFile(name, role, roles)}${extension}`;
  return module.startsWith(".") ? module : `./${module}`;
}

export function freeName(choreography: string, role: string, used: ReadonlySet<string>): string {
  if (!used.has(role)) return role;
  const words = [...choreography.split(/[-_]/), role].map(capitalized).join("");
  const whole = words.charAt(0).toLowerCase() + words.slice(1);
  let name = whole;
  for (let number = 2; used.has(name); number += 1) name = `${whole}${number}`;
  return name;
}

export function capitalized(word: string): string {
  return `${word.charAt(0).toUpperCase()}${word.slice(1)}`;
}
