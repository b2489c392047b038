/** Scripts that a project needs, of sources that nobody named. */
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { workbench } from "./workbench.ts";
import type { Workbench } from "./workbench.ts";

let bench: Workbench;
beforeEach(() => void (bench = workbench()));
afterEach(() => bench.close());

function contract(name: string, { within = "1h", by = "a", callee = "", from = "." } = {}): string {
  const call = `.call("Inner", { choreography: ${callee}, roles: { a: "a", b: "b" }, params: () => ({}) })`;
  return `import { choreography, one } from "aura-choreography";
${callee && `import { ${callee} } from "${from}/${callee}.ts";`}
export const ${name} = choreography("${name}", { roles: { a: one, b: one }, session: "${callee && "Inner . "}Say", within: "${within}" })
${callee && call}.send("Say", { by: "${by}", to: "b" }).returns("nothing");`;
}

const quiet = { code: 0, errors: [] };

describe("a callee", () => {
  beforeEach(() => {
    bench.write("review.ts", contract("review", { callee: "pay" }));
    bench.write("pay.ts", contract("pay", { callee: "book", from: "./books" }));
    bench.write("books/book.ts", contract("book"));
  });

  it("is generated with its caller at any depth, and again when it is stale", async () => {
    expect(await bench.aura("generate", "review.ts")).toMatchObject(quiet);
    expect(bench.list("generated")).toContain("pay.b.ts");
    bench.write("books/book.ts", contract("book", { within: "2h" }));
    const { out } = await bench.aura("generate", "review.ts");
    expect(out).toContain("written books/generated/book.b.ts");
    expect(await bench.aura("generate", "--check")).toMatchObject(quiet);
  });

  it("fails --check if its scripts are missing", async () => {
    await bench.aura("generate", "review.ts");
    bench.remove("books/generated");
    const { code, errors } = await bench.aura("generate", "--check");
    expect(code).toBe(1);
    expect(errors).toContain('books/generated/book.b.ts is outdated: run "aura generate".');
  });

  it("fails its caller's command by a refusal only if it has no scripts", async () => {
    await bench.aura("generate", "review.ts");
    bench.write(
      "books/book.ts",
      `${contract("book")}\n${contract("bad", { by: "c" }).split("\n").slice(2).join("\n")}`,
    );
    expect(await bench.aura("generate", "review.ts")).toMatchObject(quiet);
    bench.remove("books/generated");
    expect((await bench.aura("generate", "review.ts")).code).toBe(1);
  });

  it.each(["frozen/v1", "node_modules/books"])("is left alone in %s", async (folder) => {
    bench.write("frozen/aura-frozen.json", "{}");
    bench.write(`${folder}/book.ts`, contract("book"));
    bench.write("pay.ts", contract("pay", { callee: "book", from: `./${folder}` }));
    expect(await bench.aura("generate", "review.ts")).toMatchObject(quiet);
    expect(bench.list(folder)).toEqual(["book.ts"]);
  });
});

describe("a file of any name without scripts", () => {
  it("is found by check and generate after aura new", async () => {
    await bench.aura("new", "poll");
    bench.remove("poll/generated");
    expect((await bench.aura("check")).out).toContain("poll/poll.ts is accepted.");
    expect((await bench.aura("generate", "--check")).code).toBe(1);
    expect((await bench.aura("generate")).out).toContain("written poll/generated/poll.protocol.ts");
  });

  it("is generated beside a choreography.ts if it is imported, and changes no exit code", async () => {
    bench.write("choreography.ts", contract("first"));
    await bench.aura("generate");
    for (const name of ["used", "draft"]) bench.write(`src/${name}.ts`, contract(name));
    bench.write("src/bad.ts", contract("bad", { by: "c" }));
    bench.write("src/quoted.ts", `export const template = \`${contract("quoted")}\`;`);
    const imports = ["used", "bad", "quoted"].map(
      (name) => `import "./src/generated/${name}.protocol.js";`,
    );
    bench.write("main.ts", imports.join("\n"));
    expect(await bench.aura("generate", "--check")).toMatchObject(quiet);
    const errors = [expect.stringContaining("run aura generate src/bad.ts")];
    expect(await bench.aura("generate")).toMatchObject({ code: 0, errors });
    expect(bench.list("src/generated").filter((name) => name.endsWith(".a.ts"))).toEqual([
      "used.a.ts",
    ]);
  });
});

it("adds a callee's duration to its caller's, in the units of a contract", async () => {
  bench.write("review.ts", contract("review", { callee: "pay" }));
  bench.write("pay.ts", contract("pay", { within: "3d" }));
  expect((await bench.aura("check", "review.ts")).out).toContain(
    "  review ends within 262800 epochs (3d 1h at one second each).",
  );
});
