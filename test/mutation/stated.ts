/**
 * What a choreography states outside a step. A mutant must contradict such a statement to be wrong: the short session
 * type `A . B` names no role, so the only place that says who sends `A` is the step itself.
 */
import { readFileSync, readdirSync } from "node:fs";
import { dirname, join } from "node:path";
import type { Chain, Step } from "./chain.ts";
import { textAt } from "./change.ts";

function annotationOf(chain: Chain, { label }: Step): string | undefined {
  const [first = ""] = label.split(" ");
  return new RegExp(`\\b${first}[*?]*\\{[^}]*`).exec(textAt(chain, chain.session))?.[0];
}

/** Whether the session type has the step in the long form, which fixes its author, count and event. */
export function isAnnotated(chain: Chain, step: Step): boolean {
  return annotationOf(chain, step) !== undefined;
}

export function namesReceiver(chain: Chain, step: Step): boolean {
  return /→|->/.test(annotationOf(chain, step) ?? "");
}

const COMMENT_OR_STRING = /\/\*[^]*?\*\/|\/\/.*|"[^"\n]*"/g;

/**
 * Whether a function needs the step's value. A condition does not, because it takes `undefined` for false. Imported
 * functions declare what they read in the file's folder.
 */
export function isNeeded(chain: Chain, { label }: Step): boolean {
  const has = (pattern: string, text: string): boolean =>
    new RegExp(pattern).test(text.replaceAll(COMMENT_OR_STRING, ""));
  const steps = chain.steps.map(({ span }) => textAt(chain, span)).join("");
  if (has(`\\b${label}\\b(?!:)`, steps)) return !has(`\\b${label} \\? `, steps);
  const folder = dirname(chain.path);
  return readdirSync(folder, { recursive: true, encoding: "utf8" })
    .filter((name) => name.endsWith(".ts") && !name.includes("generated"))
    .some((name) => has(`readonly ${label}\\??:`, readFileSync(join(folder, name), "utf8")));
}
