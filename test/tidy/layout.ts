/** Checks of the folder structure: cycles between folders, and the order of the session's stages. */
import { posix } from "node:path";
import { ts } from "ts-morph";
import { importsOf } from "./imports.ts";
import { findingAt } from "./source.ts";
import type { Finding, Source } from "./source.ts";

const SESSION = "runtime/session/";

/** The folders of `runtime/session`. Each may import only those after it. */
const stages = [
  "parties",
  "open",
  "host",
  "run",
  "undo",
  "finish",
  "calls",
  "receive",
  "actions",
  "keys",
  "send",
  "sealing",
  "observe",
  "history",
  "role",
  "journal",
];

const formatTests = new Set(["format", "legacyDigest", "formatOf", "supportsFormat"]);

function edgesOf(source: Source) {
  return importsOf(source)
    .filter(({ specifier }) => specifier.startsWith("."))
    .map(({ node, specifier }) => ({
      source,
      node,
      target: posix.join(posix.dirname(source.path), specifier),
    }));
}

/** The entries of the nearest common folder that contain the two files. */
function siblings(from: string, to: string) {
  const [one, other] = [from.split("/"), to.split("/")];
  const depth = one.findIndex((part, at) => part !== other[at]) + 1;
  return { from: one.slice(0, depth).join("/"), to: other.slice(0, depth).join("/") };
}

/**
 * Imports on a cycle through a folder, types counted. A folder counts with everything below it, so two folders form a
 * cycle even if no two of their files do. Cycles among the files of one folder count only in `hosts` and
 * `runtime/session`.
 */
export function folderCycles(sources: readonly Source[]): readonly Finding[] {
  const edges = sources
    .flatMap(edgesOf)
    .map((edge) => ({ ...edge, ...siblings(edge.source.path, edge.target) }));
  const next = new Map<string, Set<string>>();
  for (const { from, to } of edges) next.set(from, (next.get(from) ?? new Set<string>()).add(to));
  const leadsTo = (start: string, goal: string): boolean => {
    const reached = new Set([start]);
    for (const each of reached) for (const one of next.get(each) ?? []) reached.add(one);
    return reached.has(goal);
  };
  return edges
    .filter(
      ({ from, to }) =>
        from.startsWith("hosts/") ||
        from.startsWith(SESSION) ||
        !from.endsWith(".ts") ||
        !to.endsWith(".ts"),
    )
    .filter(({ from, to }) => leadsTo(to, from))
    .map(({ source, node, from, to }) =>
      findingAt(
        source,
        node,
        `${from} imports ${to}, which leads back to it`,
        "Move the shared code below both, or pass it in",
      ),
    );
}

/** The other folders of `hosts` that each may import. */
const hostImports: Readonly<Record<string, readonly string[]>> = {
  automerge: ["device", "wire"],
  client: ["wire"],
  device: ["wire"],
  relay: ["database", "wire"],
  server: ["database", "wire"],
};

/** Imports of one host's code by another. */
export function mixedHosts(source: Source): readonly Finding[] {
  const hostOf = (path: string) => /^hosts\/(\w+)\//.exec(path)?.[1];
  const own = hostOf(source.path);
  if (own === undefined) return [];
  const allowed = new Set([own, ...(hostImports[own] ?? [])]);
  return edgesOf(source)
    .filter(({ target }) => !allowed.has(hostOf(target) ?? own))
    .map(({ node, target }) =>
      findingAt(source, node, `it imports ${target}`, "Move shared code to wire/ or database/"),
    );
}

/** Files outside a stage, imports against the order of the stages, and imports of the facade. */
export function wrongStages(source: Source): readonly Finding[] {
  if (!source.path.startsWith(SESSION)) return [];
  const rank = (path: string): number => stages.indexOf(path.split("/")[2] ?? "");
  if (rank(source.path) < 0)
    return [
      {
        place: `${source.path}:1`,
        what: "it is in no stage",
        todo: `Move it to one of ${stages.join(", ")}`,
      },
    ];
  return edgesOf(source).flatMap(({ node, target }) => {
    if (target === `${SESSION}run/context.ts`)
      return [findingAt(source, node, "it imports the context", "Take a RoleEnv")];
    if (!target.startsWith(SESSION) || rank(target) >= rank(source.path)) return [];
    return [
      findingAt(
        source,
        node,
        `it imports ${target}, of an earlier stage`,
        "Have run/stages.ts pass it in",
      ),
    ];
  });
}

/** Code in a session's stages that tests a format. */
export function formatRulesInStages(source: Source): readonly Finding[] {
  if (!source.path.startsWith(SESSION)) return [];
  const todo = "Add a rule to ScriptRules";
  return source.nodes
    .filter((node) => ts.isIdentifier(node))
    .filter(({ text }) => formatTests.has(text) || /format[01]/i.test(text))
    .filter((node) => !ts.isPropertyAssignment(node.parent) || node.parent.name !== node)
    .map((node) => findingAt(source, node, `it uses ${node.text}`, todo));
}

/** Classes whose name another class has too. */
export function sharedClassNames(sources: readonly Source[]): readonly Finding[] {
  const classes = sources.flatMap((source) =>
    source.nodes
      .filter((node) => ts.isClassDeclaration(node))
      .map((node) => ({ source, node, name: node.name?.text })),
  );
  return classes
    .filter((one) => classes.some((other) => other !== one && other.name === one.name))
    .map(({ source, node, name }) =>
      findingAt(source, node, `another class is named ${name}`, "Name what sets it apart"),
    );
}
