/** `--watch` in a process of its own, so that other tools can change files in the middle of a run. */
import { spawn } from "node:child_process";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { Disturbed, disturb } from "../codegen/plugin/disturbances.ts";
import { bid, fromSource, limit, solution, workspace } from "../codegen/workspace.ts";
import { seedOfRun, sized } from "../seed.ts";
import { root } from "../tidy/source.ts";

const seed = seedOfRun();

/** Starts a command, and returns a function that gives its output while it runs. */
function start(cwd: string, ...args: readonly string[]): () => string {
  const child = spawn(process.execPath, [join(root, "dist/cli/main.js"), ...args], { cwd });
  onTestFinished(() => void child.kill("SIGKILL"));
  let text = "";
  for (const stream of [child.stdout, child.stderr])
    stream.on("data", (bytes: Buffer) => (text += bytes.toString()));
  return () => (child.exitCode === null ? text : `ended: ${JSON.stringify(text.slice(-300))}`);
}

it("generate and check end as a fresh run does, after random disturbances", async () => {
  const world = new Disturbed();
  const generate = start(world.at("app"), "generate", "--watch");
  const check = start(world.at("app"), "check", "--watch");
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

it("explore runs and follows the source that a referenced tsconfig selects", async () => {
  const project = workspace({
    "app/tsconfig.json": solution("./tsconfig.app.json"),
    "app/tsconfig.app.json": { ...fromSource, include: ["src"] },
    "app/src/bid.ts": bid.replace("by:", "payload: () => 0, by:"),
    "rules/src/index.ts": limit(731_731),
    "rules/dist/index.js": 'throw new Error("the build is loaded");',
  });
  project.generate();
  const explore = start(join(project.folder, "app"), "explore", "src", "--watch", "--no-open");
  await expect.poll(explore).toContain("http:");
  const page = async () => (await fetch(/http:\S+/.exec(explore())?.[0] ?? "")).text();
  const first = await page();
  expect([first.includes("731731"), first.includes("the build is loaded")]).toEqual([true, false]);
  project.write("rules/src/index.ts", limit(5));
  await expect.poll(async () => (await page()).includes("is out of date")).toBe(true);
});
