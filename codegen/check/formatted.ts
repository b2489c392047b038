/** Recognises generated files that a formatter has rewritten, which regenerating fixes only until its next run. */
import { readText } from "../files/text-file.ts";
import { withResolvableImports } from "../project/turbopack.ts";

/**
 * @param generated the text that each generated file should have, by path
 * @param named shortens a file's path
 */
export function formatterWarnings(
  generated: ReadonlyMap<string, string>,
  named: (path: string) => string,
): readonly string[] {
  const [path] =
    [...generated].find(([file, text]) => {
      const found = readText(file);
      if (typeof found !== "string" || found === text) return false;
      return [text, withResolvableImports(file, text)].some(
        (each) => found !== each && bare(found) === bare(each),
      );
    }) ?? [];
  if (path === undefined) return [];
  return [
    `${named(path)} seems to differ only in formatting. ` +
      "Exclude generated/ from your formatter, for example in .prettierignore; then run aura generate.",
  ];
}

function bare(text: string): string {
  return text.replaceAll(/[\s"',;()]/g, "");
}
