/** `--watch` in a process of its own, so that other tools can change files in the middle of a run. */
import { spawn, spawnSync } from "node:child_process";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { Disturbed, disturb } from "../codegen/plugin/disturbances.ts";
import { bid, fromSource, limit, manifest, solution, workspace } from "../codegen/workspace.ts";
import { seedOfRun, sized } from "../seed.ts";
import { root } from "../tidy/source.ts";

const seed = seedOfRun();

const aura = "dist/cli/main.js";

/** Starts a program, and returns a function that gives its output while it runs. */
function start(cwd: string, program: string, ...args: readonly string[]): () => string {
  const child = spawn(process.execPath, [join(root, program), ...args], { cwd });
  onTestFinished(() => void child.kill("SIGKILL"));
  let text = "";
  for (const stream of [child.stdout, child.stderr])
    stream.on("data", (bytes: Buffer) => (text += bytes.toString()));
  return () => (child.exitCode === null ? text : `ended: ${JSON.stringify(text.slice(-300))}`);
}

it("generate and check end as a fresh run does, after random disturbances", async () => {
  const world = new Disturbed();
  const generate = start(world.at("app"), aura, "generate", "--watch");
  const check = start(world.at("app"), aura, "check", "--watch");
  for (const output of [generate, check]) await expect.poll(output).toContain("Watching for");
  for (let round = 0; round < sized(3, 30); round += 1) {
    await disturb(world, seed + round, 12);
    const fresh = world.fresh();
    await expect.poll(() => world.scripts()).toEqual(fresh.scripts);
    const { out } = await world.project.aura("check", "app");
    const last = () => check().split("Checking again\n").at(-1);
    await expect.poll(last).toBe(`${out.join("\n").replace("app/", "")}\nWatching for changes\n`);
  }
  expect(generate()).not.toMatch(/^ended/);
});

it.each(["esbuild", "vite", "vite dev", "webpack"])(
  "%s ends with the digest of a fresh run, after random disturbances",
  async (name) => {
    const world = new Disturbed();
    world.project.writeAll({
      "app/main.ts": 'import { bid } from "./src/generated/bid.protocol.js";\nconsole.log(bid);',
      "app/loader.cjs": `module.exports = function (text) {
        return require(this.getOptions().transformer).transformSync(text, { loader: "ts" }).code;
      };`,
    });
    const output = start(world.at("app"), "dist/test/package/watching-bundler.js", name);
    for (let round = 0; round <= sized(2, 30); round += 1) {
      if (round > 0) await disturb(world, seed + round, 12);
      const { scripts } = world.fresh();
      const digest = /[0-9a-f]{64}/.exec(JSON.stringify(scripts))?.[0];
      await expect.poll(() => output().trim().split("\n").at(-1)).toBe(digest);
      await expect.poll(() => world.scripts()).toEqual(scripts);
    }
  },
);

it("explore runs and follows the source that a referenced tsconfig selects", async () => {
  const project = workspace({
    "app/tsconfig.json": solution("./tsconfig.app.json"),
    "app/tsconfig.app.json": { ...fromSource, include: ["src"] },
    "app/src/bid.ts": bid.replace("by:", "payload: () => 0, by:"),
    "rules/src/index.ts": limit(731_731),
    "rules/dist/index.js": 'throw new Error("the build is loaded");',
  });
  project.generate();
  const explore = start(
    join(project.folder, "app"),
    aura,
    "explore",
    "src",
    "--watch",
    "--no-open",
  );
  await expect.poll(explore).toContain("http:");
  const page = async () => (await fetch(/http:\S+/.exec(explore())?.[0] ?? "")).text();
  const first = await page();
  expect([first.includes("731731"), first.includes("the build is loaded")]).toEqual([true, false]);
  project.write("rules/src/index.ts", limit(5));
  await expect.poll(async () => (await page()).includes("is out of date")).toBe(true);
});

it("simulate applies the conditions to a package's built files too, as the digest does", async () => {
  const project = workspace({
    "tsconfig.json": solution("./tsconfig.app.json"),
    "tsconfig.app.json": { ...fromSource, include: ["app"] },
    "app/src/bid.ts": bid.replace("by:", "payload: () => 0, by:"),
    "rules/package.json": manifest("rules", {}),
    "rules/dist/index.js": 'export { MAX } from "base";',
    "base/package.json": manifest("base"),
    "base/src/index.ts": limit(1),
    "base/dist/index.js": 'throw new Error("the build is loaded");',
  });
  project.link("base", "base");
  project.generate();
  const args = [join(root, aura), "simulate", "app/src", "--runs", "1"];
  const { status, stderr } = spawnSync(process.execPath, args, { cwd: project.folder });
  expect({ status, stderr: String(stderr) }).toEqual({ status: 0, stderr: "" });
});
