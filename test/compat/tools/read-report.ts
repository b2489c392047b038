/** Reads the exports from the current API report, which `npm run check` compares with the build. */
import { readFileSync } from "node:fs";

export interface ReportedExport {
  /** A key of `exports` in package.json, such as `./server`. */
  readonly entry: string;
  readonly name: string;
  readonly tier: string;
}

export function reportedExports(): readonly ReportedExport[] {
  return readFileSync("test/compat/api-report.txt", "utf8")
    .replaceAll("\r\n", "\n")
    .split(/^# /m)
    .flatMap((section) => {
      const [entry = ""] = section.split("\n");
      return [...section.matchAll(/^(?:type|value) (\w+)\n {2}tier (\w+)$/gm)].map(
        ([, name = "", tier = ""]) => ({ entry, name, tier }),
      );
    });
}
