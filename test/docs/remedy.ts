/** The pair of programs of a rule, made from `docs/reference/rules/`: one that breaks it, and one mended. */
import { readFileSync } from "node:fs";

/** A program, or a command line, before and after. */
export interface Remedy {
  readonly wrong: string;
  readonly right: string;
}

export type Edit = readonly [from: string, to: string];

export function remedyOf(code: string): Remedy {
  return { wrong: program(linesOf(code, "+")), right: program(linesOf(code, "-")) };
}

/** Returns the program that breaks the rule, with the first occurrence of each edit's text replaced. */
export function editedExample(code: string, edits: readonly Edit[]): string {
  const edited = edits.reduce(
    (text, [from, to]) => {
      if (!text.includes(from)) throw new Error(`the example of ${code} does not have: ${from}`);
      return text.replace(from, () => to);
    },
    linesOf(code, "+"),
  );
  return program(edited);
}

function linesOf(code: string, without: "+" | "-"): string {
  return readFileSync(`docs/reference/rules/${code}.diff`, "utf8")
    .split("\n")
    .filter((line) => !line.startsWith(without))
    .map((line) => line.slice(2))
    .join("\n");
}

/** What stands around the lines of a remedy, and what `…` in them stands for. */
const parts = `
import { accepted, choreography, event, everyone, many, one, type } from "aura-choreography/dsl";
import { abortPayload, record, text } from "aura-choreography/runtime/schema";

export const Asked = event("Asked", record({ text: text() }), "device");
export const Said = event("Said", record({ text: text() }), "device");
export const Abandoned = event("Abandoned", abortPayload, "device");
export const ask = () => ({ text: "" });
export const act = () => 1;
export const decide = (): never => { throw new Error("undecided"); };
export const best = (all: readonly { readonly payload: { readonly text: string } }[]) =>
  all.map(({ payload }) => payload).reduce((a, b) => (a.text > b.text ? a : b));

export const audit = choreography("audit", {
  roles: { leader: one, helper: many },
  session: "Found",
  params: type<object>(),
  abort: Abandoned,
}).broadcast("Found", { by: "leader", event: Said, payload: ask, within: 5 }).returns("Found");
export const unlock = choreography("unlock", {
  roles: { leader: one, helper: many },
  session: "Freed",
  params: type<object>(),
  abort: Abandoned,
}).broadcast("Freed", { by: "leader", event: Said, payload: ask, within: 5 }).returns("nothing");
export const isFair = () => accepted;
export const unused = everyone;
`;

const sent = { event: "Asked", payload: "ask", within: "5" };
const called = {
  choreography: "audit",
  roles: '{ leader: "chair", helper: "voter" }',
  params: "() => ({})",
};

/** The options that `…` stands for, where they are not written beside it. */
const options: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  choreography: {
    roles: "{ chair: one, clerk: one, voter: many }",
    params: "type<object>()",
    abort: "Abandoned",
    sealed: "false",
  },
  broadcast: sent,
  send: sent,
  collect: sent,
  distribute: sent,
  local: { action: "act" },
  choice: { decide: "decide" },
  call: called,
  acquire: called,
  release: { ...called, choreography: "unlock" },
};

function program(lines: string): string {
  if (/^(?:global|aura) /.test(lines)) return lines;
  const many = Array.from({ length: 9999 }, (_, index) => `Answer${index}`).join(" . ");
  const whole = lines.startsWith("export") ? lines : framed(lines);
  return `${parts}\n${filled(whole.replace("A1 . A2 . … . A9999", many))}`;
}

/** The lines before the first step are options of the head. */
function framed(lines: string): string {
  const steps = lines.search(/^\./m);
  const head = lines.slice(0, steps).trim().replaceAll("\n", ", ");
  const end = lines.includes(".returns(") ? "" : '.returns("nothing")';
  return `export const poll = choreography("poll", { ${head}, … })\n${lines.slice(steps)}${end};\n`;
}

function filled(text: string): string {
  return text.replaceAll(/(\w+)\(("[^"]*", \{[^…\n]*)…([^\n]*)/g, filledOptions);
}

/** Fills one `…`, and those after it on its line. */
function filledOptions(_: string, verb: string, before: string, after: string): string {
  const missing = Object.entries(options[verb] ?? {})
    .filter(([name]) => !before.includes(`${name}:`))
    .map(([name, value]) => `${name}: ${value}`);
  return `${verb}(${before}${missing.join(", ")}${filled(after)}`;
}
