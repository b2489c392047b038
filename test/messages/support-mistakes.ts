/** Mistakes in `order/support.ts` whose cause both the compiler and the generator must name. Undoing each follows the advice. */
import { readFileSync } from "node:fs";
import type { Mistake } from "./mistakes.ts";

export interface SupportMistake extends Mistake {
  /** Part of the generator's first message, and the line that it names. Absent if the generator reads the program. */
  readonly generator?: { readonly says: string; readonly line: number };
}

interface Row {
  readonly name: string;
  readonly edit: readonly [right: string | RegExp, wrong: string];
  readonly compiler: string;
  readonly generator?: string;
  /** Text on the line of the compiler's error and of the generator's, where that is not the edited line. */
  readonly at?: readonly [compiler: string, generator: string];
}

const only = "only: ({ Owner }) => Owner";
const addOnly = { compiler: "add the option 'only'", generator: "Add only to select one member" };
const outer = {
  compiler: "use that function's own parameter",
  generator: "the builder of an enclosing",
};
const both = (text: string) => ({ compiler: text, generator: text });
const race = both("'first ( A || B )'");
const abortForm = ".abort('abort', { by: ROLE, reason";
const unpaid = '.abort("abort", { by: "desk", reason: "unpaid" })';

const rows: readonly Row[] = [
  {
    name: "only-in-long-form",
    edit: [`"Greet", { by: "agent", ${only}`, '"Greet", { by: "agent"'],
    ...addOnly,
  },
  {
    name: "only-in-send",
    edit: ['"Bill", { by: "desk", to: "agent"', '"Bill", { by: "agent", to: "desk"'],
    ...addOnly,
  },
  {
    name: "only-in-branch",
    edit: [`"Answer", { by: "agent", ${only}`, '"Answer", { by: "agent"'],
    ...addOnly,
  },
  {
    name: "only-in-choice",
    edit: [
      /\| Close", .*\n.*\n.*/,
      '| Close", { by: "agent", branches: {\nAnswer: (b) => b.broadcast("Answer", { by: "agent" }),\nClose: (b) => b.broadcast("Close", { by: "agent" }),',
    ],
    ...addOnly,
  },
  {
    name: "only-for-one",
    edit: ['"Owner", { by: "user"', '"Owner", { by: "user", only: () => "ann"'],
    ...both("but 'user' is a single device"),
  },
  { name: "bar-in-race", edit: ["first ( Pay || Due", "first ( Pay | Due"], ...race },
  { name: "bar-in-parallel", edit: ["first ( Pay || Due", "( Pay | Due"], ...race },
  { name: "race-as-keyword", edit: ["first ( Pay", "race ( Pay"], ...race },
  { name: "capital-first", edit: ["first ( Pay", "First ( Pay"], ...both("a race as 'first (") },
  {
    name: "first-as-verb",
    edit: ['.parallel("Pay', '.first("Pay'],
    ...both("write a race as .parallel("),
  },
  { name: "loop-as-verb", edit: ['.rec("Chat"', '.loop("Chat"'], ...both("write a loop as .rec(") },
  {
    name: "continue-as-verb",
    edit: [".again(", ".continue("],
    ...both("the next iteration with .again("),
  },
  {
    name: "receive-as-verb",
    edit: ['.send("Bill"', '.receive("Bill"'],
    ...both("only the sender's step"),
  },
  {
    name: "abort-without-label",
    edit: [unpaid, unpaid.replace('"abort", ', "")],
    compiler: abortForm,
  },
  { name: "abort-with-reason", edit: [unpaid, '.abort("unpaid")'], ...both(abortForm) },
  {
    name: "undeclared-last",
    edit: [", last: type<{ Sum: number }>()", ""],
    compiler: "to read last, declare it in rec",
    generator: "which 'rec Chat' does not declare",
    at: ['.local("Sum"', '.local("Sum"'],
  },
  { name: "outer-builder-in-branch", edit: ["Done: (b) => b.", "Done: (_) => chat."], ...outer },
  { name: "outer-builder-in-block", edit: ["Call: (b) => b.", "Call: (_) => urgent."], ...outer },
  {
    name: "abort-in-race",
    edit: [/broadcast\(("(?:Urgent|Calm)", \{ by: "user")/g, 'send($1, to: "desk"'],
    compiler: "the race 'Call || Late', whose abort involves every role",
    generator: "only because the race 'Call || Late' has an abort",
    at: [".returns(", '.choice("Urgent'],
  },
  {
    name: "abort-in-race-in-loop",
    edit: [/broadcast\(("(?:More|Done)", \{ by: "user")/g, 'send($1, to: "desk"'],
    compiler: "the race 'Pay || Due', whose abort involves every role",
    generator: "only because the race 'Pay || Due' has an abort",
    at: [".returns(", '.choice("More'],
  },
];

export const supportSource: string = readFileSync("test/messages/order/support.ts", "utf8");

function lineOf(text: string | RegExp): number {
  const [before = ""] = supportSource.split(text);
  return before.split("\n").length;
}

export const supportMistakes: readonly SupportMistake[] = rows.map(
  ({ name, edit: [right, wrong], compiler, generator, at }) => ({
    name: `support-${name}`,
    text: supportSource.replace(right, wrong),
    line: lineOf(at?.[0] ?? right),
    cause: compiler,
    ...(generator !== undefined && {
      generator: { says: generator, line: lineOf(at?.[1] ?? right) },
    }),
  }),
);
