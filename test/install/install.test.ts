/** Installs the committed package with real package managers. Needs the registry: `npm run test:install`. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { afterAll, expect, it } from "vitest";
import manifest from "../../package.json" with { type: "json" };
import { tarball } from "../package/project.ts";
import { sized } from "../seed.ts";
import { run } from "./processes.ts";

const scratch = mkdtempSync(join(tmpdir(), "aura-install-"));
const sources = {
  git: `git+${pathToFileURL(process.cwd()).href}`,
  // It has the existing build. The installations from git show that the package builds itself.
  tarball: tarball(),
};

afterAll(() => rmSync(scratch, { recursive: true }));

/** The first two have each manager, source and module type. `platforms.test.ts` also installs the tarball with npm. */
const INSTALLATIONS = [
  ["npm", "git", "commonjs"],
  ["pnpm", "tarball", "module"],
  ["npm", "tarball", "module"],
  ["pnpm", "git", "commonjs"],
] as const;

it.concurrent.each(INSTALLATIONS.slice(0, sized(2, INSTALLATIONS.length)))(
  "%s installs from %s into an empty %s project",
  { timeout: 900_000 },
  async (manager, source, type) => {
    const project = mkdtempSync(join(scratch, "project-"));
    writeFileSync(join(project, "package.json"), JSON.stringify({ name: "app", type }));
    if (manager === "pnpm" && source === "git") {
      const commit = await run(".", "git", "rev-parse", "HEAD");
      const allowed = `${manifest.name}@${sources.git}#${commit.trim()}`;
      writeFileSync(join(project, "pnpm-workspace.yaml"), `onlyBuiltDependencies: ["${allowed}"]`);
    }
    const compiler = `typescript@${manifest.devDependencies.typescript}`;
    await run(project, manager, "add", "--prefer-offline", sources[source], compiler);
    const aura = join(project, "node_modules/.bin/aura");
    expect(await run(project, aura, "--version")).toBe(`${manifest.version}\n`);
    await run(project, aura, "new", "ask");
    await run(project, manager, "run", "build");
    expect(await run(project, "node", "dist/ask/main.js")).toBe(
      "phone: 1 said yes\nlaptop: 1 said yes\n",
    );
    await run(project, aura, "simulate", "ask", "--runs", "3");
    const required = `typeof require("${manifest.name}").Home.open`;
    expect(await run(project, "node", "--print", required)).toBe("function\n");
  },
);
