/**
 * Prints a protocol's outlines: the scripts of all roles without their functions. A device uses
 * them to track the other roles' steps.
 */
import { posix } from "node:path";
import type { ProjectedBody, ProjectedNode } from "../../dsl/projection/local.ts";
import { streamsOf } from "../../dsl/projection/streams.ts";
import { recursionsOf } from "../../dsl/projection/iterations.ts";
import type { SourceChoreography } from "../read/choreography.ts";
import { passedActionCode } from "../read/contract.ts";
import type { CalleeScripts, ImportedName, SourceCode } from "../read/source.ts";
import { actionFields, calleeRoles, hasPrivateCode } from "./role-code.ts";
import type { Role } from "./role-code.ts";
import { outlinesFile } from "../files/script-names.ts";
import { quoted } from "../read/option-text.ts";
import { withCopies } from "./copies.ts";
import { printDates } from "./dates.ts";
import { stepsByLabel } from "./describe.ts";
import {
  capitalized,
  freeName,
  nameScripts,
  importsOfUserCode,
  printRelocatedImports,
  typeImport,
} from "./imports.ts";
import { calleeScriptsIn, writeBody } from "./instructions.ts";
import type { NameOfScript } from "./instructions.ts";
import { indented, printValue } from "./layout.ts";
import type { Written } from "./layout.ts";
import { writeRecursions, writeStreams } from "./recursions.ts";
import { firstLine, keysLines, printName, versionLines } from "./script.ts";

/**
 * The fields that an outline replaces by a placeholder. A device calls these functions only in its
 * own role's script. From the other roles' scripts it reads just events, deadlines and counts.
 */
const functionFields: ReadonlySet<string> = new Set([...actionFields, "only", "toOnly", "params"]);

/** Returns the text of the module that exports `outlines`, an object with one outline per role. */
export function printOutlines(choreography: SourceChoreography, roles: readonly Role[]): string {
  const { global, exportName, languageModule, params } = choreography;
  const choreographyAlias = capitalized(`${exportName}Choreography`);
  const outlined = roles.map((role) => ({ ...role, body: outlineOf(role.body, choreography) }));
  const userImports = outlined.flatMap((role) => importsOfUserCode(role, params));
  const used = new Set(userImports.map(({ local }) => local));
  const sharedName = freeName("shared", "head", used);
  const outlinesName = freeName("role", "outlines", used);
  const callees = nameCallees(choreography, outlined, [...used, sharedName, outlinesName]);
  const fields = outlined.map(
    (role) => [role.role, writeOutline(role, sharedName, callees.nameOf)] as const,
  );
  const type = `Outlines<${quoted(choreography.instance?.declaredName ?? global.name)}, ${roles.map(({ role }) => quoted(role)).join(" | ")}>`;
  const value = printValue({ fields }, "", 0);
  // Functions that compute a timeout or a count stay in an outline. `AmountsOf` gives their
  // parameters a type.
  const hasFunction = /=>|\bfunction\b/.test(value);
  const dates = printDates(
    global,
    ` satisfies ScriptOf<typeof ${choreographyAlias}, ${quoted(roles[0]?.role ?? "")}>["dates"]`,
  );
  const imports = [
    ...callees.names,
    typeImport("Outlines", languageModule),
    ...(hasFunction ? [typeImport("AmountsOf", languageModule)] : []),
    ...(dates.length === 0 ? [] : [typeImport("ScriptOf", languageModule)]),
    ...(hasFunction || dates.length > 0 ? [typeImport(exportName, "", choreographyAlias)] : []),
  ];
  const copies = withCopies(userImports, choreography, [
    sharedName,
    outlinesName,
    ...imports.map(({ local }) => local),
  ]);
  const typed = hasFunction
    ? `${value} as const satisfies AmountsOf<typeof ${choreographyAlias}>`
    : value;
  return [
    firstLine(choreography),
    "",
    printRelocatedImports([...copies.names, ...imports], choreography),
    "",
    ...copies.lines,
    `const ${sharedName} = {`,
    `  protocol: ${printName(choreography)},`,
    ...versionLines(choreography),
    ...(params === undefined ? [] : [`  params: ${indented(params.text, "  ")},`]),
    ...keysLines(global),
    `  abort: ${indented(global.abort.text, "  ")},`,
    ...dates,
    "  outline: true,",
    "} as const;",
    "",
    `/** Each role's steps in ${global.name}, without its code. Devices use them to check their peers. */`,
    `${outlinesName === "outlines" ? "export " : ""}const ${outlinesName}: ${type} = ${typed};`,
    ...(outlinesName === "outlines" ? [] : [`export { ${outlinesName} as outlines };`]),
    "",
  ].join("\n");
}

/**
 * Converts one role's outline to a printable object.
 * @param sharedName the name of the constant with the fields that all roles share
 */
function writeOutline(
  { choreography: { global }, role, body }: Role,
  sharedName: string,
  nameOf: NameOfScript,
): Written {
  const recursions = writeRecursions(recursionsOf(global, body));
  const streams = writeStreams(streamsOf(global, role));
  return withoutComments({
    fields: [
      [`...${sharedName}`, `...${sharedName}`],
      ["role", quoted(role)],
      ["steps", writeBody(body, stepsByLabel(global.steps), nameOf)],
      ...(recursions.items.length === 0 ? [] : [["recursions", recursions] as const]),
      ...(streams.items.length === 0 ? [] : [["streams", streams] as const]),
    ],
  });
}

/** Returns `body` with each of the role's functions replaced by a placeholder. */
function outlineOf(
  body: ProjectedBody<SourceCode>,
  choreography: SourceChoreography,
): ProjectedBody<SourceCode> {
  const placeholder = passedActionCode(choreography.headerPlace, {
    module: choreography.languageModule,
  });
  const inner = (steps: ProjectedBody<SourceCode>) => outlineOf(steps, choreography);
  const each = (parts: Readonly<Record<string, ProjectedBody<SourceCode>>>) =>
    Object.fromEntries(Object.entries(parts).map(([label, steps]) => [label, inner(steps)]));
  return body.map((original): ProjectedNode<SourceCode> => {
    const removed = Object.keys(original).filter((field) => functionFields.has(field));
    const placeholders = Object.fromEntries(removed.map((field) => [field, placeholder]));
    const node = { ...original, ...placeholders };
    // These only apply to an action, which an outline does not have.
    for (const field of ["retry", "schema"]) Reflect.deleteProperty(node, field);
    if (node.instruction === "Branch") return { ...node, branches: each(node.branches) };
    if (node.instruction === "Fork") return { ...node, blocks: each(node.blocks) };
    return node.instruction === "Loop" ? { ...node, steps: inner(node.steps) } : node;
  });
}

function withoutComments(value: Written): Written {
  if (typeof value === "string" || "names" in value || "values" in value) return value;
  if ("items" in value)
    return { items: value.items.map((item) => ({ value: withoutComments(item.value) })) };
  return { fields: value.fields.map(([name, inner]) => [name, withoutComments(inner)]) };
}

/**
 * Returns the imports that the outlines need for the choreographies that they call (`names`), and a
 * function that gives the expression for each one's script (`nameOf`). A callee with inline actions
 * is imported as outlines too, and any other as full scripts.
 */
function nameCallees(caller: SourceChoreography, roles: readonly Role[], taken: readonly string[]) {
  const runs = roles.flatMap(({ body }) => calleeScriptsIn(body));
  const isOutlined = (scripts: CalleeScripts) => hasPrivateCode(calleeRoles(caller, scripts));
  const original = nameScripts(
    runs.filter(({ scripts }) => !isOutlined(scripts)),
    taken,
  );
  const used = new Set([...taken, ...original.names.map(({ local }) => local)]);
  const outlines = new Map<string, ImportedName>();
  const moduleOf = ({ folder, name, extension }: CalleeScripts): string =>
    `./${posix.join(folder, outlinesFile(name))}${extension}`;
  for (const { scripts } of runs) {
    const module = moduleOf(scripts);
    if (!isOutlined(scripts) || outlines.has(module)) continue;
    const local = freeName(scripts.name, "outlines", used.add("outlines"));
    used.add(local);
    outlines.set(module, { local, imported: "outlines", module, attributes: "", typeOnly: false });
  }
  const nameOf: NameOfScript = (scripts, role) => {
    const name = outlines.get(moduleOf(scripts));
    return name === undefined ? original.nameOf(scripts, role) : `${name.local}.${role}`;
  };
  return { names: [...original.names, ...outlines.values()], nameOf };
}
