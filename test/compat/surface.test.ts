/** No released export, member, option, command or flag goes missing. `npm run check` compares the report with the build. */
import { readFileSync, readdirSync } from "node:fs";
import { expect, it } from "vitest";
import { hasMember, reportedExports } from "./tools/read-report.ts";

function read(path: string): string {
  return readFileSync(new URL(path, import.meta.url), "utf8").replaceAll("\r\n", "\n");
}

/** Each entry point and command, and each of their names as `./dsl: value event`. */
function namesIn(path: string): readonly string[] {
  return read(path)
    .split(/^# /m)
    .slice(1)
    .flatMap((section) => {
      const [title = "", ...lines] = section.split("\n");
      return [
        title,
        ...lines.filter((line) => /^\S/.test(line)).map((line) => `${title}: ${line}`),
      ];
    });
}

const current = new Set(namesIn("api-report.txt"));
const goneSince = (file: string, names: ReadonlySet<string> = current): readonly string[] =>
  namesIn(`released/${file}`).filter((name) => !names.has(name));
const releases = readdirSync(new URL("released", import.meta.url));

it.each(releases.filter((file) => file !== "format-0.txt"))("keeps everything in %s", (file) => {
  expect(goneSince(file)).toEqual([]);
});

it.each([
  ["./server: value serve", "0.2.0-16e47223.txt", "format-1.txt"],
  [".: value ask", "0.2.0-2e2f6e88.txt", "0.2.0-16e47223.txt"],
])("notices the removal of %s, which is new in %s", (name, release, previous) => {
  const remaining = new Set([...current].filter((each) => each !== name));
  expect(goneSince(release, remaining)).toEqual([name]);
  expect(goneSince(previous, remaining)).toEqual([]);
});

/** The missing members and options, as `./server: serve (2).store`. Reports have tiers, and so these, from 0.4.0 on. */
function membersGoneSince(file: string, report: string): readonly string[] {
  const all = reportedExports(report);
  return reportedExports(read(`released/${file}`)).flatMap(({ entry, name, tier, members }) => {
    const now = all.find((each) => each.entry === entry && each.name === name);
    // Of an internal export, users rely only on the options of its calls, such as those of a chain's verbs.
    return members
      .filter((member) => tier !== "internal" || member.includes("("))
      .filter((member) => now === undefined || !hasMember(now, member, all))
      .map((member) => `${entry}: ${name} ${member}`);
  });
}

it("keeps every released member and option", () => {
  const report = read("api-report.txt");
  expect(releases.flatMap((file) => membersGoneSince(file, report))).toEqual([]);
});

it.each([
  ["authenticate", "./server: serve (2).authenticate"],
  ["onFailure", "./server: serve (2).onFailure"],
  ["previousKeys", "./server: serve (2).previousKeys"],
  ["onPrompt", "./server: serve (2).onPrompt"],
  ["cachedBytes", "./server: ServeLimits cachedBytes"],
  ["credential", "./client: connect (2).credential"],
  ["inputs", "./client: connect (2).inputs"],
  ["actions", "./testing: Fleet start(2).actions"],
  ["confirmWithin", "./testing: Fleet start(2).confirmWithin"],
  ["streamIterations", "./testing: Fleet play(2).streamIterations"],
  ["ifOpen", ".: Home open(1).ifOpen"],
  ["passphrase", ".: Home open(1).passphrase"],
  ["host", ".: OpenHomeOptions listen.host"],
  ["runs", "./testing: Fleet start().runs"],
  ["interrupts", "./dsl/types: Chain send(2).interrupts"],
  ["vetoedBy", "./dsl/types: Chain wait(2).vetoedBy"],
])("notices the removal of the option %s, as %s", (option, member) => {
  const without = read("api-report.txt").replaceAll(
    new RegExp(`^ .*\\b${option}\\??:.*\\n`, "gm"),
    "",
  );
  expect(membersGoneSince("0.4.0-be7c8907.txt", without)).toContain(member);
});

it("finds an option in a type that a later release exports", () => {
  const report = read("api-report.txt")
    .replaceAll("  listen.host: string;", "  listen is Address")
    .replace("# ./server\n", "# ./server\ntype Address\n  tier everyday\n  host: string;\n");
  expect(report).toContain("listen is Address");
  expect(membersGoneSince("0.4.0-be7c8907.txt", report)).toEqual([]);
});

it("lists exactly the missing format 0 names in docs/operate/upgrading-early.md, each with a replacement", () => {
  const table =
    read("../../docs/operate/upgrading-early.md").split("### Removed names")[1]?.split("\n#")[0] ??
    "";
  const rows = [
    ...table.matchAll(/^\| `(\w+)` +\| `(?:aura-choreography\/)?([\w/]+)` +\| .*`.+`/gm),
  ];
  const gone = goneSince("format-0.txt").map((name) => name.replace(/ (?:type|value) /, " "));
  expect(new Set(rows.map(([, name, entry]) => `./${entry}: ${name}`))).toEqual(new Set(gone));
});
