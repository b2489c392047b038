/** `aura explain`: prints an AURA rule, the reason for it and an example fix. */
import { fileURLToPath } from "node:url";
import type { AddCommand } from "../../codegen/command.ts";
import { readSource } from "../../codegen/files/text-file.ts";
import { diagnostics, isDiagnosticCode } from "../../dsl/check/diagnostics.ts";
import type { Diagnostic, DiagnosticCode } from "../../dsl/check/diagnostics.ts";
import { ProtocolError } from "../../dsl/index.ts";

/** The column at which explanations are wrapped. */
const width = 80;

export const addExplain: AddCommand = (program, host) => {
  program
    .command("explain")
    .argument("<code>", "the rule's code, as aura check prints it: AURA1001")
    .action((code: string) => explanationLines(code).forEach((line) => host.out(line)));
};

function explanationLines(code: string): readonly string[] {
  const name = code.trim().toUpperCase();
  if (!isDiagnosticCode(name)) {
    throw new ProtocolError({
      code: "InvalidInput",
      what: `there is no rule ${code}`,
      todo: `Name one that aura check prints, such as ${nearestCode(name)}`,
    });
  }
  const { rule, title, explanation }: Diagnostic = diagnostics[name];
  const remedy = exampleFixOf(name);
  const heading = remedy.some((line) => line.includes("…"))
    ? "Example fix (… stands for the other options):"
    : "Example fix:";
  return [`${name} (${rule}): ${title}`, "", ...wrapLines(explanation), "", heading, "", ...remedy];
}

/**
 * Reads a rule's example fix from the docs: the diff that corrects a program which breaks the rule.
 */
function exampleFixOf(name: DiagnosticCode): readonly string[] {
  const root = import.meta.url.endsWith(".js") ? "../../.." : "../..";
  const remedy = new URL(`${root}/docs/reference/rules/${name}.diff`, import.meta.url);
  return readSource(fileURLToPath(remedy)).trimEnd().split("\n");
}

/**
 * Returns the rule code that is numerically closest to the digits in `name`, to suggest after a
 * typo.
 */
function nearestCode(name: string): string {
  const number = (code: string) => Number(code.replaceAll(/\D/g, "").slice(0, 9));
  const wanted = number(name);
  const ranked = Object.keys(diagnostics).toSorted(
    (a, b) => Math.abs(number(a) - wanted) - Math.abs(number(b) - wanted),
  );
  return ranked[0] ?? "";
}

function wrapLines(text: string): readonly string[] {
  const lines: string[] = [];
  for (const word of text.split(" ")) {
    const last = lines.at(-1);
    if (last === undefined || last.length + word.length >= width) lines.push(word);
    else lines[lines.length - 1] = `${last} ${word}`;
  }
  return lines;
}
