/** The manual's links resolve, and its reference pages match the code. */
import { existsSync, readFileSync, readdirSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, it } from "vitest";
import { diagnostics } from "../../dsl/check/diagnostics.ts";
import { REASONS } from "../../dsl/errors/reasons.ts";
import manifest from "../../package.json" with { type: "json" };
import { answers } from "../../runtime/interpreter/interpreter.ts";
import { rules } from "../../runtime/monitor/rules.ts";
import { sourceFolders } from "../tidy/source.ts";

const manual: readonly string[] = readdirSync("docs", { recursive: true, encoding: "utf8" })
  .filter((name) => name.endsWith(".md"))
  .map((name) => join("docs", name));
const pages = ["README.md", "CHANGELOG.md", "CONTRIBUTING.md", "examples/README.md", ...manual];

function prose(page: string): string {
  return readFileSync(page, "utf8").replaceAll(/^```.*?^```/gms, "");
}

function captures(text: string, pattern: RegExp): readonly string[] {
  return [...text.matchAll(pattern)].map(([, capture = ""]) => capture);
}

/** Heading anchors as GitHub derives them. */
function anchors(page: string): readonly string[] {
  return captures(prose(page), /^#+ (.*)$/gm).map((heading) =>
    heading
      .toLowerCase()
      .replaceAll(/[^\p{L}\d _-]/gu, "")
      .replaceAll(" ", "-"),
  );
}

/** The code-formatted names in the first column of a page's tables. */
function rowNames(text: string): readonly string[] {
  return captures(text, /^\| `([^`]+)` \|/gm).toSorted();
}

function section(page: string, heading: string): string {
  return (
    prose(page)
      .split(/^## /m)
      .find((part) => part.startsWith(heading)) ?? ""
  );
}

const links = pages.flatMap((page) =>
  captures(prose(page), /\]\((?!https?:)([^)\s]+)\)/g).map((link) => {
    const [path = "", anchor] = link.split("#");
    return { page, file: path === "" ? page : join(dirname(page), path), anchor };
  }),
);

it("every relative link leads to an existing file and heading", () => {
  const broken = links.filter(
    ({ file, anchor }) =>
      !existsSync(file) || (anchor !== undefined && !anchors(file).includes(anchor)),
  );
  expect(broken).toEqual([]);
});

it("every page is linked from another page", () => {
  const linked = new Set(links.filter(({ page, file }) => page !== file).map(({ file }) => file));
  expect(manual.filter((page) => !linked.has(page))).toEqual([]);
});

it("docs/reference/errors.md lists exactly the error codes", () => {
  const [union = ""] = captures(
    readFileSync("dsl/errors/errors.ts", "utf8"),
    /type ProtocolErrorCode =(.*?";)/gs,
  );
  const codes = captures(union, /\| "(\w+)"/g);
  expect(codes).toContain("Timeout");
  expect(rowNames(section("docs/reference/errors.md", "Error codes"))).toEqual(codes.toSorted());
});

it("docs/reference/errors.md lists exactly the monitor's violations", () => {
  expect(rowNames(section("docs/reference/errors.md", "Monitor violations"))).toEqual(
    Object.keys(rules).toSorted(),
  );
});

it("docs/reference/rules/README.md lists exactly the rules", () => {
  const listed = captures(prose("docs/reference/rules/README.md"), /^\| \[(AURA\d+)\]/gm);
  expect(listed).toEqual(Object.keys(diagnostics).toSorted());
});

it("docs/reference/api.md lists exactly the entry points", () => {
  const entries = Object.keys(manifest.exports)
    .filter((path) => path !== "./package.json")
    .map((path) => manifest.name + path.slice(1));
  const listed = rowNames(prose("docs/reference/api.md")).filter((name) =>
    name.startsWith(manifest.name),
  );
  expect(listed).toEqual(entries.toSorted());
});

it("docs/reference/runtime.md lists each instruction with its result", () => {
  const text = section("docs/reference/runtime.md", "Instructions");
  const rows = [...text.matchAll(/^\| `(\w+)` \|.*\| `(\w+)`[^|]*\|$/gm)];
  expect(Object.fromEntries(rows.map(([, kind, result]) => [kind, result]))).toEqual(answers);
});

it("docs/reference/runtime.md lists exactly the wake conditions and the keys of a filter", () => {
  const listed = (heading: string) => rowNames(section("docs/reference/runtime.md", heading));
  const [kinds = ""] = captures(readFileSync("runtime/task.ts", "utf8"), /readonly kind: (.*);/g);
  expect(listed("Wake conditions")).toEqual(captures(kinds, /"(\w+)"/g).toSorted());
  const keys = captures(readFileSync("runtime/ledger/filter.ts", "utf8"), /^ {2}readonly (\w+)/gm);
  expect(listed("Event filters")).toEqual(keys.toSorted());
});

it("docs/reference/testing.md quotes a scenario that is run", () => {
  const scenario = readFileSync("examples/scenarios/dkd-corrupt.toml", "utf8");
  expect(readFileSync("docs/reference/testing.md", "utf8")).toContain(scenario);
});

it("lists every reason of an error", () => {
  expect(rowNames(section("docs/reference/errors.md", "Reasons"))).toEqual(REASONS.toSorted());
});

it("the manual links only to files that the package has", () => {
  const shipped = new Set(["README.md", "LICENSE", ...manifest.files]);
  expect(
    links.filter(
      ({ page, file }) => page !== "CONTRIBUTING.md" && !shipped.has(file.split("/")[0] ?? ""),
    ),
  ).toEqual([]);
});

it("every page that an error, a doc comment or a lesson names exists, with its heading", () => {
  const named = sourceFolders
    .flatMap((folder) =>
      readdirSync(folder, { recursive: true, encoding: "utf8" }).map((name) => join(folder, name)),
    )
    .filter((file) => /\.(?:tsx?|md)$/.test(file) && !file.includes("node_modules"))
    .flatMap((file) => captures(readFileSync(file, "utf8"), /\b(docs\/[\w/-]+\.md(?:#[\w-]+)?)/g));
  expect(named).toContain("docs/operate/upgrading.md#format-0");
  const broken = named.filter((link) => {
    const [page = "", anchor] = link.split("#");
    return !existsSync(page) || (anchor !== undefined && !anchors(page).includes(anchor));
  });
  expect(broken).toEqual([]);
});

it("the manual names no release by a commit hash", () => {
  const hash = /\b(?=[a-f]*\d)(?=\d*[a-f])[\da-f]{7,10}\b/;
  expect("released as 9e6a3fd05").toMatch(hash);
  expect(pages.flatMap((page) => hash.exec(prose(page)) ?? [])).toEqual([]);
});

it("CONTRIBUTING.md describes exactly the subfolders of dsl/, codegen/ and cli/", () => {
  const folders = ["dsl", "codegen", "cli"].flatMap((top) =>
    readdirSync(top, { withFileTypes: true })
      .filter((entry) => entry.isDirectory())
      .map(({ name }) => `${top}/${name}/`),
  );
  const firstCells = captures(section("CONTRIBUTING.md", "Layout"), /^\| ([^|]+)\|/gm).join("");
  const listed = captures(firstCells, /`((?:dsl|codegen|cli)\/[\w-]+\/)`/g);
  expect(listed.toSorted()).toEqual(folders.toSorted());
});

it("every source file that CONTRIBUTING.md names by a partial path exists", () => {
  const files = [...sourceFolders, "test"].flatMap((folder) =>
    readdirSync(folder, { recursive: true, encoding: "utf8" }).map((name) => `/${folder}/${name}`),
  );
  files.push(...readdirSync(".").map((name) => `/${name}`));
  const named = captures(prose("CONTRIBUTING.md"), /`(\w[\w/{},-]*\.ts)`/g).flatMap((path) => {
    const [before = "", choices = "", after = ""] = path.split(/[{}]/);
    return choices.split(",").map((choice) => before + choice + after);
  });
  expect(named).toContain("finish/veto.ts");
  expect(named.filter((path) => !files.some((file) => file.endsWith(`/${path}`)))).toEqual([]);
});
