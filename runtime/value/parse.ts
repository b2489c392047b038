/** Runs a Standard Schema validator, which is application code and may misbehave. */
import type { PayloadSchema, SchemaIssue } from "../../dsl/event.ts";
import { fieldName } from "./plain.ts";

export type Parsed =
  | { readonly value: unknown }
  | { readonly issue: string; readonly cause?: unknown };

const MAX_EXPECTED = 100;

/**
 * The schema's output, or its first issue; never throws. The issue names the field but not the validator's message, which
 * may quote a sealed value: an error's text goes on the ledger with the abort.
 *
 * @param schema without one, every value passes
 */
export function parse(schema: PayloadSchema<unknown> | undefined, value: unknown): Parsed {
  if (schema === undefined) return { value };
  try {
    const result = schema["~standard"].validate(value);
    if ("then" in result) {
      // Zod reports an exception as a rejected promise. Unhandled, it would end the process.
      Promise.resolve(result).catch(() => undefined);
      return { issue: "its schema is asynchronous, or threw an exception" };
    }
    if (!result.issues) return { value: result.value };
    const [issue] = result.issues;
    const path = Array.from(issue?.path ?? [], (part) =>
      typeof part === "object" ? part.key : part,
    );
    return { issue: `its schema refuses ${fieldName(path)}${expectedBy(issue)}` };
  } catch (cause) {
    return { issue: "its schema threw an exception", cause };
  }
}

/** What the schema expects, if the validator reports that apart from the value. */
function expectedBy(
  issue: (SchemaIssue & { readonly expected?: unknown; readonly errors?: unknown }) | undefined,
): string {
  // ArkType's description of several errors at once quotes the value.
  const expected = issue?.errors === undefined ? issue?.expected : undefined;
  return typeof expected === "string" ? `, which takes ${expected.slice(0, MAX_EXPECTED)}` : "";
}
