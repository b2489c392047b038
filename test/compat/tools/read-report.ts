/** Reads API reports: the current one, which `npm run check` compares with the build, and those of the releases. */
import { readFileSync } from "node:fs";

export interface ReportedExport {
  /** A key of `exports` in package.json, such as `./server`. */
  readonly entry: string;
  readonly name: string;
  readonly tier: string;
  /** The paths of its members, such as `open` and `open(1).listen.host`, except at or below one marked `@internal`. */
  readonly members: readonly string[];
  /** The paths that continue in the entry of an exported type. */
  readonly links: readonly { readonly path: string; readonly type: string }[];
}

/** A member's line: the path to its parent, its modifiers, its name, and the start of its type or its parameters. */
const MEMBER =
  /^ {2}((?:\w*(?:\(\d*\))*\.)*)(?:(?:static|abstract|get|set) )*(\w+)\??(?::|<|\((?!\d*\)(?:[.(]| is )))/gm;

function membersIn(details: string): readonly string[] {
  const internal = [...details.matchAll(/^ {2}internal (.*)$/gm)].map(([, path]) => path);
  const paths = [...details.matchAll(MEMBER)].map(([, parent = "", name = ""]) => parent + name);
  const isInternal = (path: string): boolean =>
    internal.some((each) => [".", "("].some((end) => `${path}.`.startsWith(each + end)));
  return [...new Set(paths)].filter((path) => !isInternal(path));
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
          links: [...details.matchAll(/^ {2}([\w.()]+) is (\w+)$/gm)].map(
            ([, path = "", type = ""]) => ({ path, type }),
          ),
        }),
      );
    });
}

/** Whether an export has this path, itself or in a type that it links to. So a later release may export an inner type. */
export function hasMember(
  { members, links }: ReportedExport,
  member: string,
  all: readonly ReportedExport[],
): boolean {
  return (
    members.includes(member) ||
    links.some(({ path, type }) => {
      const rest = member.slice(path.length);
      if (!member.startsWith(path) || !/^[.(]/.test(rest)) return false;
      return all.some(
        (each) => each.name === type && hasMember(each, rest.replace(/^\./, ""), all),
      );
    })
  );
}
