/** A new Next.js project and a plain one, with the manual's programs. They share one installation of the tarball. */
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import manifest from "../../package.json" with { type: "json" };
import { readmeBlock } from "../bench/readme.ts";
import { tarball } from "../package/project.ts";
import { run } from "./processes.ts";

const CREATE_NEXT_APP = "create-next-app@16.4.3";
const TOOLS = [
  ...(["zod", "tsx", "vitest"] as const).map((name) => `${name}@${manifest.devDependencies[name]}`),
  "jsdom@26.1.0",
  "jest@30.5.2",
  "@swc/jest@0.2.39",
  "bun@1.5.0",
  "deno@2.9.6",
];

type Files = Readonly<Record<string, string>>;

/** A page's code blocks, by the name after their language. */
function namedBlocks(page: string): Files {
  const blocks = readFileSync(page, "utf8").matchAll(/^```\w+ (\S+)\n(.*?)^```/gms);
  return Object.fromEntries([...blocks].map(([, name = "", text = ""]) => [name, text] as const));
}

function readmePrograms(): Files {
  const names = ["backend.ts", "test.ts", "server.ts", "client.ts"];
  return {
    ...Object.fromEntries(names.map((name) => [name, readmeBlock(".", `mts ${name}`)])),
    "sale.ts": readmeBlock(".", "ts"),
    "account.ts": namedBlocks("docs/guides/accounts.md")["account.ts"] ?? "",
  };
}

function write(folder: string, files: Files, edit: (text: string) => string): void {
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), edit(text));
  }
}

/** @param port replaces the manual's 8080 */
export async function createProjects(next: string, plain: string, port: number): Promise<void> {
  const scratch = dirname(next);
  const template = [
    "--yes",
    "--empty",
    "--no-tailwind",
    "--no-linter",
    "--disable-git",
    "--skip-install",
  ];
  await run(scratch, "npx", "--yes", CREATE_NEXT_APP, next, ...template);
  await run(next, "npm", "add", "--prefer-offline", "--no-audit", tarball(), ...TOOLS);

  const withPort = (text: string): string => text.replaceAll("8080", String(port));
  cpSync("test/install/programs/next", next, { recursive: true });
  // The guide tells its reader to leave .js out of their own imports.
  write(next, readmePrograms(), (text) => withPort(text).replaceAll('.js"', '"'));
  write(next, namedBlocks("docs/guides/nextjs.md"), withPort);

  cpSync("test/install/programs/plain", plain, { recursive: true });
  symlinkSync(join(next, "node_modules"), join(plain, "node_modules"));
  const files = {
    ...readmePrograms(),
    ...namedBlocks("docs/reference/platforms.md"),
    "page.ts": readFileSync(join(plain, "page.ts"), "utf8"),
    "package.json": '{ "type": "module" }',
    "tsconfig.json": '{ "compilerOptions": { "module": "nodenext" } }',
  };
  write(plain, files, withPort);
  await run(plain, "npx", "aura", "generate", "sale.ts");
}
