/**
 * Finds the choreographies that a source exports by calling a fragment (a function that returns a
 * choreography). Such a file need not contain the word `choreography`, so a plain text search would
 * miss it.
 */
import { Project } from "ts-morph";
import type { ProtocolError } from "../../dsl/errors/errors.ts";
import { exportedInstance } from "../read/instances.ts";
import { attempt } from "../read/steps.ts";

/** Matches `export const bids = commitReveal(`, and captures the first identifier of the callee. */
const exportedCall = /^export\s+const\s+[\w$]+[^=;]*=\s*([\w$]+)(?:\.[\w$]+)?\s*[<(]/gm;

/**
 * Libraries that export no fragments. Most exported calls are to them, so ruling them out avoids
 * parsing the file.
 */
const libraries = /^(?:aura-choreography|zod|valibot|arktype|react|node:\w+)(?:\/|$)/;

/**
 * Returns the protocol names of the fragment calls that a file exports. A call that the generator
 * cannot expand gives `""`, so that the file is still compiled and its error reported.
 */
export function instanceNames(path: string, text: string): readonly string[] {
  const mayBeFragment = (name: string): boolean => {
    const imports = text.matchAll(/^import\s([^;]*?)\sfrom\s*["']([^"']+)/gm);
    const found = [...imports].find(([, names = ""]) => names.split(/[^\w$]+/).includes(name));
    return found ? !libraries.test(found[2] ?? "") : /\bchoreography\b/.test(text);
  };
  const callees = [...text.matchAll(exportedCall)].map(([, name = ""]) => name);
  if (!/\.[cm]?tsx?$/.test(path) || !callees.some(mayBeFragment)) return [];
  const refused: ProtocolError[] = [];
  const names = new Project({ skipLoadingLibFiles: true })
    .createSourceFile(path, text, { overwrite: true })
    .getVariableDeclarations()
    .flatMap((each) => attempt(refused, () => exportedInstance(each))?.name ?? []);
  return [...names, ...refused.map(() => "")];
}
