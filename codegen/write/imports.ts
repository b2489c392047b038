/**
 * Prints the imports of generated modules, and chooses local names that do not collide. A script
 * imports only the names that its own role needs.
 */
import { posix } from "node:path";
import { ProtocolError } from "../../dsl/index.ts";
import { recursionsOf } from "../../dsl/projection/iterations.ts";
import { streamsOf } from "../../dsl/projection/streams.ts";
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
import { namesInStreams } from "./recursions.ts";
import { commonJsNames, scriptFile, valuesFile } from "../files/script-names.ts";

/** The names that every generated script imports from the language. */
export const scriptTypes = ["ActionsOf", "ChangeIn", "ScriptOf", "Unchanged"] as const;

/** The name of the type that projection gives a script. */
export const expectedTypeName = "ExpectedScriptType";

/** The name of the type that fails to compile if the script differs from its expected type. */
export const checkTypeName = "ScriptIsUpToDate";

/**
 * The type names that every script imports or declares, and that user code in it must not reuse.
 */
export const typesOfScript: readonly string[] = [...scriptTypes, expectedTypeName, checkTypeName];

/**
 * Prints the imports of a script: `names`, and the types that every script needs, ordered by
 * module.
 */
export function printImports(
  names: readonly ImportedName[],
  choreography: SourceChoreography,
): string {
  const { exportName, languageModule } = choreography;
  const types = new Map([
    [JSON.stringify(relocate(languageModule)), new Set<string>(scriptTypes)],
    [JSON.stringify(sourceModule(choreography)), new Set([exportName])],
  ]);
  return printRelocatedImports(names, choreography, types);
}

/**
 * Prints import statements for `names`, whose specifiers are relative to the choreography's file.
 * An event that this file declares is imported from its copy in the generated events file. `types`
 * holds further type imports by module.
 */
export function printRelocatedImports(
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

export function typeImport(imported: string, module: string, local = imported): ImportedName {
  return { local, imported, module, attributes: "", typeOnly: true };
}

/**
 * Prints import statements for `names`, whose specifiers are already relative to the generated
 * file. `types` holds further type imports by module.
 */
export function printNames(
  names: readonly ImportedName[],
  types = new Map<string, Set<string>>(),
): string {
  const values = new Map<string, Set<string>>();
  const namespaces = new Set<string>();
  for (const name of oncePerName(names)) {
    const module = JSON.stringify(name.module);
    // Import attributes only affect how a value is loaded, so a type import omits them.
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

/**
 * Returns the specifier of the module that exports the choreography. If it comes from an unexported
 * call of a fragment (a function that returns a choreography), that is a generated module with only
 * its type.
 */
export function sourceModule({ file, instance }: SourceChoreography): string {
  if (instance?.type === undefined) return choreographyFileSpecifier(file);
  return relocate(valuesModule(instance, valuesFile(instance.name, 0)));
}

/** Returns the specifier with which generated scripts import the choreography's own file. */
export function choreographyFileSpecifier(file: string): string {
  const source = `../${posix.basename(file)}`;
  return moduleExtension(file) === ".ts" ? source : source.replace(/\.([cm]?)tsx?$/, ".$1js");
}

/**
 * Deduplicates `names`. A name that is used both as a value and as a type is imported as a value.
 */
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

/**
 * Rewrites a specifier that is relative to the choreography's file so that it is relative to
 * `generated/`.
 */
export function relocate(module: string): string {
  if (!module.startsWith(".")) return module;
  const moved = posix.join("..", module);
  const beside = `../${generatedFolder}/`;
  return moved.startsWith(beside) ? `./${moved.slice(beside.length)}` : moved;
}

/** Prints `import { a, b } from "m";`, with one name per line if it is too long. */
export function printImport(names: readonly string[], from: string, typeOnly: boolean): string {
  const keyword = typeOnly ? "import type " : "import ";
  const line = `${keyword}{ ${names.join(", ")} } from ${from};`;
  if (fitsLine(line)) return line;
  return [`${keyword}{`, ...names.map((name) => `  ${name},`), `} from ${from};`].join("\n");
}

/**
 * Returns the names that the user code in a role's script needs to import: for its abort event,
 * steps, loops, dates and params schema.
 */
export function importsOfUserCode(
  { choreography, role, body }: ProjectedRole<SourceChoreography>,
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
    ...namesInStreams(streamsOf(global, role), choreography.languageModule),
    ...namesInDates(global),
    ...(params?.names ?? []),
  ];
}

/**
 * Returns the schema with which a script parses its params. The scripts of built-in protocols have
 * none, since their params are only validated.
 */
export function scriptParams({ file, params }: SourceChoreography): SourceChoreography["params"] {
  return isBuiltIn(file) ? undefined : params;
}

/**
 * Checks that a script's imports collide neither with its constant, which is named after the role,
 * nor with the types that it declares.
 * @throws ProtocolError `NotProjectable` if two names collide
 */
export function refuseClashes(script: ProjectedRole<SourceChoreography>): void {
  const { choreography, role } = script;
  const { global, exportName, headerPlace, languageModule } = choreography;
  const where = { protocol: global.name, role, source: headerPlace };
  const clash = (what: string, todo = "Rename one of the two") =>
    new ProtocolError({ code: "NotProjectable", what, todo, where });
  if (reservedWords.has(role)) {
    throw clash(`the role '${role}' is a reserved word in JavaScript`, "Rename the role");
  }
  if (role === exportName) {
    throw clash(`'${role}' is the name of a role and of the choreography`);
  }
  const names = importsOfUserCode(script, scriptParams(script.choreography));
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

/** The words that cannot name a module-level constant. */
export const reservedWords: ReadonlySet<string> = new Set(
  (
    "arguments await break case catch class const continue debugger default delete do else enum " +
    "eval export extends false finally for function globalThis if implements import in instanceof " +
    "interface let new null package private protected public return static super switch this " +
    "throw true try typeof undefined var void while with yield"
  ).split(" "),
);

/** The imports of the callee scripts that one script runs, and the expression for each. */
export interface ScriptNames {
  readonly names: readonly ImportedName[];
  readonly nameOf: NameOfScript;
}

/**
 * Chooses a local name for each script in `calleeScripts`, avoiding the names in `taken`. It is the
 * role's name (`voter`) or, if that is taken, the choreography's and the role's (`lockingVoter`).
 * Built-in scripts are reached through their protocol, as in `takeLockProtocol.scripts.voter`.
 */
export function nameScripts(
  calleeScripts: readonly { readonly scripts: CalleeScripts; readonly role: string }[],
  taken: readonly string[],
): ScriptNames {
  const used = new Set([...taken, ...commonJsNames]);
  const found = new Map<string, ImportedName>();
  const keyOf = (scripts: CalleeScripts, role: string) =>
    scripts.protocol ?? calleeScriptSpecifier(scripts, role);
  for (const { scripts, role } of calleeScripts) {
    const key = keyOf(scripts, role);
    if (found.has(key)) continue;
    const { protocol: imported = role } = scripts;
    const local = freeName(scripts.name, imported, used);
    used.add(local);
    const module = calleeScriptSpecifier(scripts, role);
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

/** Returns the specifier of a callee's script for `role`, relative to the caller's file. */
export function calleeScriptSpecifier(
  { folder, name, roles, extension, protocol }: CalleeScripts,
  role: string,
): string {
  if (protocol !== undefined) return protocolsModule;
  const module = `${folder}/${scriptFile(name, role, roles)}${extension}`;
  return module.startsWith(".") ? module : `./${module}`;
}

/**
 * Returns an identifier that is not in `used`: `role` if that is free, and otherwise `choreography`
 * and `role` joined in camelCase (`lockingVoter`), with a number if needed. Both can be any words.
 */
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
