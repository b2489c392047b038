/** What a workspace's other tools do to the files of a watched project. */
import { existsSync, mkdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import fc from "fast-check";
import { bid, fromSource, limit, manifest, solution, workspace } from "../workspace.ts";
import type { Files, Workspace } from "../workspace.ts";

const contract = "app/src/bid.ts";
const scripts = "app/src/generated";
const appConfig = "app/tsconfig.app.json";

const start: Files = {
  [contract]: bid,
  "app/tsconfig.json": solution("./tsconfig.app.json"),
  [appConfig]: { extends: "../base.json", include: ["src"] },
  "base.json": {},
  "rules/package.json": manifest("rules"),
  "rules/src/index.ts": limit(1),
  "rules/dist/index.js": limit(1),
  "fork/package.json": manifest("rules"),
  "fork/src/index.ts": limit(2),
  "fork/dist/index.js": limit(2),
};

/** A workspace, and a model of its files at rest. */
export class Disturbed {
  readonly project: Workspace = workspace(start);
  files: Files = start;
  linked = "rules";
  /** Lasts as long as a passing state does. */
  pause: () => Promise<unknown> = () => sleep(0);

  at(path: string): string {
    return join(this.project.folder, path);
  }

  write(files: Files): void {
    this.files = { ...this.files, ...files };
    this.project.writeAll(files);
  }

  /** Removes `path`, and then writes the files below it again, with `changes`. */
  async recreate(path: string, changes: Files = {}): Promise<void> {
    this.remove(path);
    await this.pause();
    const below = Object.entries(this.files).filter(([file]) => file.startsWith(path));
    this.write({ ...Object.fromEntries(below), ...changes });
  }

  /** The watcher may write into a folder while it is being emptied. */
  remove(path: string): void {
    for (let tries = 0; tries < 100 && existsSync(this.at(path)); tries += 1)
      try {
        rmSync(this.at(path), { recursive: true, force: true });
        return;
      } catch {
        continue;
      }
  }

  scripts(): Files {
    return scriptsOf(this.project);
  }

  /** The scripts and warnings of a first generation from the model. */
  fresh(): { readonly scripts: Files; readonly warnings: readonly string[] } {
    const copy = workspace(this.files);
    copy.link("rules", this.linked);
    const warnings = copy.generate();
    return { scripts: scriptsOf(copy), warnings };
  }
}

function scriptsOf(project: Workspace): Files {
  return Object.fromEntries(
    project.list(scripts).map((name) => [name, project.read(`${scripts}/${name}`).trim()]),
  );
}

/** `n` differs from call to call. */
type Disturbance = (world: Disturbed, n: number) => Promise<void> | void;

function anyFile({ files }: Disturbed, n: number): readonly [path: string, text: string] {
  const entries = Object.entries(files);
  const [path = "", text = ""] = entries[n % entries.length] ?? [];
  return [path, typeof text === "string" ? text : JSON.stringify(text)];
}

const release = (folder: string, n: number): Files => ({
  [`${folder}/src/index.ts`]: limit(n),
  [`${folder}/dist/index.js`]: limit(n),
});

export const disturbances = {
  "a clean build": (world, n) => world.recreate(`${world.linked}/dist`, release(world.linked, n)),
  "a build that is renamed into place": (world, n) => {
    const { linked } = world;
    world.project.writeAll({ [`${linked}/next/index.js`]: limit(n) });
    world.remove(`${linked}/dist`);
    renameSync(world.at(`${linked}/next`), world.at(`${linked}/dist`));
    world.files = { ...world.files, [`${linked}/dist/index.js`]: limit(n) };
    world.write({ [`${linked}/src/index.ts`]: limit(n) });
  },
  "an install that replaces a link": (world) => {
    world.linked = world.linked === "rules" ? "fork" : "rules";
    world.project.link("rules", world.linked);
  },
  "a clean install": async (world, n) => {
    world.remove("node_modules");
    await world.pause();
    mkdirSync(world.at("node_modules"));
    world.project.link("rules", world.linked);
    world.write(release(world.linked, n));
  },
  "an edit of a base tsconfig": (world, n) =>
    world.write({
      [`limits${n}.ts`]: limit(n),
      "base.json":
        n % 3 === 0 ? fromSource : { compilerOptions: { paths: { rules: [`./limits${n}.ts`] } } },
    }),
  "an edit of a referenced tsconfig": (world, n) =>
    world.write({
      [`limits${n}.ts`]: limit(n),
      [appConfig]:
        n % 2 === 0
          ? { extends: "../base.json", include: ["src"] }
          : { compilerOptions: { paths: { rules: [`../limits${n}.ts`] } } },
    }),
  "a checkout of the sources": (world, n) =>
    world.recreate("app/src", { [contract]: bid.replace('"1m"', `"${n}m"`) }),
  "a checkout of the package": (world, n) => world.recreate(world.linked, release(world.linked, n)),
  "a file that is deleted for a moment": (world, n) => world.recreate(anyFile(world, n)[0]),
  "a slow write": async (world, n) => {
    const [path, text] = anyFile(world, n);
    for (const part of ["", text.slice(0, n % text.length), text]) {
      world.project.write(path, part);
      await world.pause();
    }
  },
  "a folder in place of a file": async (world, n) => {
    const [path] = anyFile(world, n);
    world.remove(path);
    mkdirSync(world.at(path));
    await world.pause();
    await world.recreate(path);
  },
  "a deletion of the scripts": (world) => world.remove(scripts),
  "a formatter": (world) => {
    try {
      writeFileSync(world.at(`${scripts}/bid.a.ts`), "\n\n", { flag: "a" });
    } catch {
      // The scripts have been deleted, so there is nothing to format.
    }
  },
  "temporary folders": async (world) => {
    for (let round = 0; round < 30; round += 1) {
      for (const name of "abcd") world.project.write(`app/src/tmp/${name}/deep/file.ts`, "");
      await sleep(2);
      world.remove("app/src/tmp");
    }
  },
} satisfies Readonly<Record<string, Disturbance>>;

/** Applies `count` random disturbances, with pauses around the watcher's debounce time. */
export async function disturb(world: Disturbed, seed: number, count: number): Promise<void> {
  const all: readonly Disturbance[] = Object.values(disturbances);
  const move = fc.tuple(
    fc.constantFrom(...all),
    fc.integer({ min: 3, max: 999 }),
    fc.constantFrom(0, 5, 45, 60, 120),
  );
  for (const [act, n, ms] of fc.sample(move, { seed, numRuns: count, unbiased: true })) {
    world.pause = () => sleep(ms);
    await act(world, n);
    await world.pause();
  }
}
