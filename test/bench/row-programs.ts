/** Projects whose contract repeats one construct, each with its generated modules and an application that uses them. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { generate } from "../../codegen/index.ts";
import { writeUserProject } from "./user-project.ts";

/** One repetition of a construct. */
interface Repetition {
  readonly session: string;
  readonly verbs: string;
  /** The entries of `actions` for the roles `a` and `b`. */
  readonly a: string;
  readonly b: string;
  /** A message of `a` whose payload is a number. */
  readonly message: string;
}

function told(label: string, by: string, more = ""): string {
  return `.broadcast("${label}", { by: "${by}", schema: z.int()${more} })`;
}

/** An action that reads the session's first message, so that the compiler must look through all that follows it. */
function action(label: string): string {
  return `${label}: ({ Start }) => Start + 1,`;
}

function blocks(i: number, kind: "first " | ""): Repetition {
  return {
    session: `${kind}( Left${i} || Right${i} )`,
    verbs: `.parallel("Left${i} || Right${i}", {
    Left${i}: (b) => b${told(`Left${i}`, "a")},
    Right${i}: (b) => b${told(`Right${i}`, "b")},
  }${kind === "" ? "" : ', { first: "a" }'})`,
    a: action(`Left${i}`),
    b: action(`Right${i}`),
    message: `Left${i}`,
  };
}

const repetitions = {
  messages: (i) => ({
    session: `Ask${i} . Reply${i}`,
    verbs: told(`Ask${i}`, "a") + told(`Reply${i}`, "b"),
    a: action(`Ask${i}`),
    b: action(`Reply${i}`),
    message: `Ask${i}`,
  }),
  choices: (i) => ({
    session: `{ Yes${i} | No${i} }`,
    verbs: `.choice("Yes${i} | No${i}", { by: "a", branches: {
    Yes${i}: (b) => b${told(`Yes${i}`, "a")},
    No${i}: (b) => b.broadcast("No${i}", { by: "a" }),
  } })`,
    a: `"Yes${i} | No${i}": ({ Start }) => (Start > 0 ? "Yes${i}" : "No${i}"), ${action(`Yes${i}`)}`,
    b: "",
    message: `Yes${i}`,
  }),
  // Both branches define the reply, so it is not optional after the choice.
  joins: (i) => ({
    session: `{ Yes${i} . Reply${i} | No${i} . Reply${i} }`,
    verbs: `.choice("Yes${i} | No${i}", { by: "a", branches: {
    Yes${i}: (b) => b${told(`Yes${i}`, "a")}${told(`Reply${i}`, "b")},
    No${i}: (b) => b.broadcast("No${i}", { by: "a" })${told(`Reply${i}`, "b")},
  } })`,
    a: `"Yes${i} | No${i}": () => "Yes${i}", Yes${i}: ({ ${i === 0 ? "Start" : `Reply${i - 1}`}: n }) => n + 1,`,
    b: action(`Reply${i}`),
    message: `Yes${i}`,
  }),
  races: (i) => blocks(i, "first "),
  parallels: (i) => blocks(i, ""),
  loops: (i) => ({
    session: `rec Loop${i} { { More${i} . Loop${i} | Done${i} } }`,
    verbs: `.rec("Loop${i}", { atMost: 3 }, (loop) => loop.choice("More${i} | Done${i}", { by: "a", branches: {
    More${i}: (b) => b${told(`More${i}`, "a")}.again("Loop${i}"),
    Done${i}: (b) => b.broadcast("Done${i}", { by: "a" }),
  } }))`,
    a: `"More${i} | Done${i}": ({ turn }) => (turn < 1 ? "More${i}" : "Done${i}"), ${action(`More${i}`)}`,
    b: "",
    message: `More${i}`,
  }),
  optionals: (i) => ({
    session: `Note${i}?`,
    verbs: told(`Note${i}`, "a", ', onTimeout: "absent"'),
    a: action(`Note${i}`),
    b: "",
    message: `Note${i}`,
  }),
  calls: (i) => ({
    session: `Call${i}`,
    verbs: `.call("Call${i}", { choreography: callee, roles: { asker: "a", helper: "b" }, params: () => ({}) })`,
    a: `Call${i}: { Ask: () => 1 },`,
    b: `Call${i}: { Reply: ({ Ask }) => Ask + 1 },`,
    message: `Call${i}.Ask`,
  }),
} satisfies Readonly<Record<string, (i: number) => Repetition>>;

export type Construct = keyof typeof repetitions;

export const constructs: readonly Construct[] = Object.keys(repetitions).filter(
  (name): name is Construct => name in repetitions,
);

const callee = `export const callee = choreography("callee", { roles: { asker: one, helper: one }, session: "Ask . Reply", within: "1m" })
  ${told("Ask", "asker")}${told("Reply", "helper")}.returns("Reply");`;

function contractOf(construct: Construct, all: readonly Repetition[]): string {
  const session = ["Start", ...all.map((each) => each.session), "End"].join(" . ");
  return `import { choreography, one } from "aura-choreography/dsl";
import * as z from "zod";
${construct === "calls" ? callee : ""}
export const row = choreography("row", { roles: { a: one, b: one }, session: "${session}", within: "1m" })
  ${told("Start", "b")}
  ${all.map((each) => each.verbs).join("\n  ")}
  ${told("End", "b")}
  .returns("End");
`;
}

function applicationOf(all: readonly Repetition[]): string {
  const message = all.at(-1)?.message ?? "";
  return `import { connect } from "aura-choreography/client";
import type { RoleActions } from "aura-choreography/dsl";
import { serve } from "aura-choreography/server";
import { fleet } from "aura-choreography/testing";
import { row } from "./generated/row.protocol.js";

const a: RoleActions<typeof row, "a"> = {
  ${all.map((each) => each.a).join("\n  ")}
};
const b: RoleActions<typeof row, "b"> = {
  Start: () => 1,
  ${all.map((each) => each.b).join("\n  ")}
  ${action("End")}
};

export async function play(): Promise<unknown> {
  return (await fleet("ann", "bob").play(row, { participants: { a: "ann", b: "bob" }, actions: { a, b } })).result;
}

export async function host(): Promise<number | undefined> {
  serve(row, { role: "b", actions: { b } });
  const run = connect(row, { url: "", role: "a", actions: { a } });
  for await (const prompt of run.prompts()) if (prompt.step === "${message}") await prompt.answer(1);
  for await (const entry of run.history()) if (entry.step === "${message}") return entry.value;
  return run.result;
}
`;
}

/**
 * Writes a project with `count` repetitions of `construct` below `folder`, which `inUserFolder` has made, and
 * generates its modules. Returns the project's path. Its `main.ts` exports `play`, which runs one session.
 */
export function writeRow(folder: string, construct: Construct, count: number): string {
  const project = join(folder, `${construct}-${count}`);
  const all = Array.from({ length: count }, (_, i) => repetitions[construct](i));
  writeUserProject(project);
  writeFileSync(join(project, "row.ts"), contractOf(construct, all));
  const [refusal] = generate({ cwd: project, files: ["row.ts"] }).refused;
  if (refusal !== undefined) throw refusal;
  writeFileSync(join(project, "main.ts"), applicationOf(all));
  return project;
}
