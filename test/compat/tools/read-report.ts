/** Reads API reports: the current one, which `npm run check` compares with the build, and those of the releases. */
import { readFileSync } from "node:fs";

export interface ReportedExport {
  /** A key of `exports` in package.json, such as `./server`. */
  readonly entry: string;
  readonly name: string;
  readonly tier: string;
  /** Its members and the options of its calls, such as `open` and `open(1).onError`, except those marked `@internal`. */
  readonly members: readonly string[];
}

const MEMBER =
  /^ {2}(\w*\(\d+\)\.)?(?:(?:static|abstract|get|set) )*(\w+)\??(?::|<|\((?!\d*\)[.(]))/gm;

function membersIn(details: string): readonly string[] {
  const internal = new Set([...details.matchAll(/^ {2}internal (.*)$/gm)].map(([, path]) => path));
  const paths = [...details.matchAll(MEMBER)].map(([, call = "", name = ""]) => call + name);
  return [...new Set(paths)].filter(
    (path) => !internal.has(path) && !internal.has(path.split("(")[0]),
  );
}

export function reportedExports(
  report: string = readFileSync("test/compat/api-report.txt", "utf8"),
): readonly ReportedExport[] {
  return report
    .replaceAll("\r\n", "\n")
    .split(/^# /m)
    .flatMap((section) => {
      const [entry = ""] = section.split("\n");
      return [...section.matchAll(/^(?:type|value) (\w+)\n {2}tier (\w+)\n((?: {2}.*\n)*)/gm)].map(
        ([, name = "", tier = "", details = ""]) => ({
          entry,
          name,
          tier,
          members: membersIn(details),
        }),
      );
    });
}
