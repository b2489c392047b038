/** A newcomer builds the README's protocol from that page alone, with the packed package. Reads dist/. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { freePort } from "../hosts/server/http.ts";
import { aura } from "../codegen/workbench.ts";
import { versions } from "../messages/compilers.ts";
import { install, run, tsc, tsx, unwrapped } from "./project.ts";

const readme = readFileSync("README.md", "utf8");
const folder = mkdtempSync(join(tmpdir(), "aura-readme-"));
beforeAll(() => install(folder, "zod", "tsx"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

function block(info: string): string {
  const [, text] = new RegExp(`\`\`\`${info}\n(.*?)\`\`\``, "s").exec(readme) ?? [];
  if (text === undefined) throw new Error(`README.md has no block of ${info}`);
  return text;
}

/** The README's files and scripts, in a project as its commands make it. */
async function projectOf(name: string, compiler = versions["7.0"], port = "8080"): Promise<string> {
  const project = join(folder, name);
  mkdirSync(project);
  tsc(compiler, project, /npx tsc (--init.*)/.exec(block("sh"))?.[1]?.split(" "));
  writeFileSync(join(project, "sale.ts"), block("ts"));
  for (const file of ["backend.ts", "test.ts", "server.ts", "client.ts"])
    writeFileSync(join(project, file), block(`mts ${file}`).replace("8080", port));
  expect(await aura(project, ["generate", "sale.ts"])).toMatchObject({ code: 0, errors: [] });
  return project;
}

it("has a contract of at most fifteen lines", () => {
  expect(block("ts").trimEnd().split("\n").length).toBeLessThanOrEqual(15);
});

it("shows the real diagram, and a part of the real script", async () => {
  const project = await projectOf("drawn");
  await aura(project, ["draw", "sale.ts"]);
  expect(readFileSync(join(project, "diagrams/sale.mmd"), "utf8")).toBe(block("mermaid"));
  const script = readFileSync(join(project, "generated/sale.bank.ts"), "utf8");
  expect(unwrapped(script)).toContain(unwrapped(block("js")));
});

it.each(Object.entries(versions))(
  "compiles on TypeScript %s, which refuses the quoted mistake and nothing else",
  async (version, compiler) => {
    const project = await projectOf(version, compiler);
    const nosy = block("mts backend.ts").replace("{ params, Paid }", "{ params, Paid, Pay }");
    writeFileSync(join(project, "nosy.ts"), nosy);
    const refusal = tsc(compiler, project).replace(/^nosy\.ts/, "backend.ts");
    // Compilers abbreviate the type after the sentence differently.
    expect(refusal.replace(/", .*/, '", …')).toBe(block("text"));
  },
);

it("prints the same result in a test, and between a server and a client", async () => {
  const project = await projectOf("running", versions["7.0"], await freePort());
  const printed = { stdout: "{ order: 1 }\n", stderr: "", status: 0 };
  expect(readme).toContain("prints `{ order: 1 }`");
  expect(run(project, ...tsx, "test.ts")).toMatchObject(printed);

  const server = spawn(process.execPath, [...tsx, "server.ts"], { cwd: project });
  onTestFinished(() => void server.kill());
  const said = await Promise.race([once(server.stdout, "data"), once(server, "exit")]);
  expect(String(said)).toBe("listening\n");
  expect(run(project, ...tsx, "client.ts")).toMatchObject(printed);
});
