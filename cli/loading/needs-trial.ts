/** Whether a protocol takes params or inputs. Only its source says so: scripts omit what is declared by a type. */
import { ts } from "ts-morph";
import { keyOf, nodesIn } from "../../codegen/reach/syntax.ts";
import { readSource } from "../../codegen/files/text-file.ts";
import type { Trial } from "../../runtime/simulator/trial.ts";

/** False only if `file` has the protocol's head, and that declares neither `params` nor `device`. */
export function mayNeedTrial({ scripts }: Trial, file: string | undefined): boolean {
  if (file === undefined) return true;
  const [script] = Object.values(scripts);
  const source = ts.createSourceFile(file, readSource(file), ts.ScriptTarget.Latest, true);
  return !nodesIn(source).some((node) => {
    const [name, head] = ts.isCallExpression(node) ? node.arguments : [];
    if (name === undefined || !ts.isStringLiteralLike(name) || name.text !== script?.protocol)
      return false;
    if (head === undefined || !ts.isObjectLiteralExpression(head)) return false;
    const keys = new Set(head.properties.map((each) => keyOf(each.name)));
    // A spread has no key, and can declare either.
    return keys.has("session") && !["params", "device", undefined].some((key) => keys.has(key));
  });
}
