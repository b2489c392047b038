/**
 * Detects whether a protocol takes params or inputs, and so needs a trial (simulation fixture) to
 * supply them. This reads the source, because scripts omit declarations that are only types.
 */
import { ts } from "ts-morph";
import { keyOf, nodesIn } from "../../codegen/reach/syntax.ts";
import { readSource } from "../../codegen/files/text-file.ts";
import type { Trial } from "../../runtime/simulator/trial.ts";

/**
 * Returns true unless `file` shows that the protocol takes neither params nor private inputs. They
 * are declared as `params` and `device` in its header, the options of `choreography(name, {…})`.
 */
export function mayNeedTrial(trial: Trial, file: string | undefined): boolean {
  return mayDeclare(trial, file, ["params", "device"]);
}

/** Returns true unless `file` shows that the protocol's header has none of these fields. */
export function mayDeclare(
  { scripts }: Trial,
  file: string | undefined,
  fields: readonly string[],
): boolean {
  if (file === undefined) return true;
  const [script] = Object.values(scripts);
  const source = ts.createSourceFile(file, readSource(file), ts.ScriptTarget.Latest, true);
  return !nodesIn(source).some((node) => {
    const [name, header] = ts.isCallExpression(node) ? node.arguments : [];
    if (name === undefined || !ts.isStringLiteralLike(name) || name.text !== script?.protocol)
      return false;
    if (header === undefined || !ts.isObjectLiteralExpression(header)) return false;
    const keys = new Set(header.properties.map((each) => keyOf(each.name)));
    // A spread has the key `undefined`, and may declare any field.
    return keys.has("session") && ![...fields, undefined].some((key) => keys.has(key));
  });
}
