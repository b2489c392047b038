/** A newcomer builds and runs the README's programs from that page alone, with the packed package. Reads dist/. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { dkd, giveLock, recovery, resharing, takeLock } from "../../protocols/index.ts";
import { freePort } from "../hosts/server/http.ts";
import { root } from "../tidy/source.ts";
import { run, tsx, unwrapped } from "./project.ts";
import { block, programs, readmeProject } from "./readme-project.ts";

const readme = readFileSync(join(root, "README.md"), "utf8");
const { project, write, expectQuotedMistakes } = readmeProject();

function expectPrints(program: string, line: string): void {
  expect(readme).toContain(`prints \`${line}\``);
  expect(run(project, ...tsx, program)).toMatchObject({
    stdout: `${line}\n`,
    stderr: "",
    status: 0,
  });
}

it("opens with a short contract, its refusal, and the commands for a clone", () => {
  const screen = readme.split("\n").slice(0, 45).join("\n");
  for (const info of ["ts", "text swapped", "sh clone"]) expect(screen).toContain(block(info));
  expect(block("ts").trimEnd().split("\n").length).toBeLessThanOrEqual(15);
});

it("has no program that these tests leave out", () => {
  const fences = readme.match(/(?<=^```)m?ts.*/gm);
  expect(fences).toEqual(["ts", "mts order.test-d.ts", ...programs.map((file) => `mts ${file}`)]);
});

it("compiles on TypeScript 7.0, which refuses the two quoted mistakes and nothing else", () => {
  expectQuotedMistakes("7.0");
});

it("quotes the shop's generated script", () => {
  const script = readFileSync(join(project, "generated/sale.shop.ts"), "utf8");
  expect(unwrapped(script)).toContain(unwrapped(block("js generated/sale.shop.ts")));
});

it("has a type test that tsd passes", () => {
  write(
    "package.json",
    '{ "type": "module", "tsd": { "compilerOptions": { "module": "nodenext" } } }',
  );
  write("order.test-d.ts", block("mts order.test-d.ts"));
  onTestFinished(() => rmSync(join(project, "order.test-d.ts")));
  const files = ["--typings", "order.test-d.ts", "--files", "order.test-d.ts"];
  expect(run(project, "node_modules/tsd/dist/cli.js", ...files)).toMatchObject({
    status: 0,
    stderr: "",
  });
});

it.each([dkd, resharing, recovery, takeLock, giveLock])(
  "has the session type of $name",
  ({ session }) => {
    const withoutRoles = session.replaceAll(/\{p ∈ .*?\}/g, "*").replaceAll(/\b\{.*?\}/g, "");
    expect(readme.replaceAll("\\|", "|")).toContain(`\`${unwrapped(withoutRoles).trim()}\``);
  },
);

it("prints the order in a test", () => {
  expectPrints("test.ts", "{ order: 1 }");
});

it("prints the same order between a server and a client", async () => {
  const port = await freePort();
  for (const file of ["server.ts", "client.ts"])
    write(file, block(`mts ${file}`).replace("8080", port));
  const server = spawn(process.execPath, [...tsx, "server.ts"], { cwd: project });
  onTestFinished(() => void server.kill());
  const said = await Promise.race([once(server.stdout, "data"), once(server, "exit")]);
  expect(String(said)).toBe("listening\n");
  expectPrints("client.ts", "{ order: 1 }");
});
