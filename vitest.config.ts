import { availableParallelism } from "node:os";
import { posix } from "node:path";
import { fileURLToPath } from "node:url";
import { defineConfig } from "vitest/config";
import { BaseSequencer } from "vitest/node";
import type { TestSpecification } from "vitest/node";
import manifest from "./package.json" with { type: "json" };
import { cachedKeys, fastXWing, xWing } from "./test/fast-crypto/plugin.ts";
import { FAST_GC } from "./test/node-flags.ts";
import { fixedPartOf, isLong, readPlan, testFiles, timesOf } from "./test/shards/plan.ts";
import { SummaryReporter } from "./test/summary-reporter.ts";

const isSoak = process.env["SOAK"] !== undefined;
const timeout = isSoak ? 0 : 180_000;
const plan = readPlan();
const times = timesOf(plan);
const files = testFiles();

/** `npm run check`, `npm test` and `npm run test:install` each run one project. The others hold the rest. */
function projectOf(file: string): "check" | "quick" | "install" | "long" | "other" {
  const part = fixedPartOf(file);
  if (part === "check" || part === "install") return part;
  if (file in plan.quick) return "quick";
  return isLong(file) ? "long" : "other";
}

const project = (name: ReturnType<typeof projectOf>) => ({
  name,
  include: files.filter((file) => projectOf(file) === name),
});

const sourceOf = (built: string): string =>
  fileURLToPath(new URL(built.replace(/^\.\/dist\/(.*)\.js$/, "./$1.ts"), import.meta.url));

/** A slow file that starts late leaves a core idle at the end. Files without a recorded time start first. */
class SlowFirst extends BaseSequencer {
  override async sort(specifications: TestSpecification[]): Promise<TestSpecification[]> {
    const secondsOf = ({ moduleId }: TestSpecification): number =>
      times[posix.relative(this.ctx.config.root, moduleId)] ?? Number.MAX_VALUE;
    // A worker serves one project, so each project's files stay together.
    return specifications.toSorted(
      (a, b) => a.project.name.localeCompare(b.project.name) || secondsOf(b) - secondsOf(a),
    );
  }
}

export default defineConfig({
  plugins: isSoak ? [] : [cachedKeys],
  resolve: {
    // The package's own name leads to its sources, so that a test loads no second copy from dist/.
    alias: Object.entries(manifest.exports).flatMap(([subpath, target]) =>
      typeof target === "string"
        ? []
        : {
            find: new RegExp(`^${manifest.name}${subpath.slice(1)}$`),
            replacement: sourceOf(target.default),
          },
    ),
  },
  test: {
    projects: [
      { extends: true, test: project("check") },
      { extends: true, test: project("quick") },
      { extends: true, test: project("other") },
      {
        extends: true,
        plugins: isSoak ? [] : [fastXWing],
        test: {
          ...project("long"),
          // Many of these tests wait for other processes, so one more worker keeps the cores busy.
          maxWorkers: availableParallelism() + 1,
          sequence: { groupOrder: 1 },
          server: { deps: { inline: [xWing] } },
        },
      },
      { extends: true, test: { ...project("install"), sequence: { groupOrder: 2 } } },
    ],
    globalSetup: "test/run-folder.ts",
    setupFiles: ["test/seed-properties.ts", "test/reset-warnings.ts"],
    reporters: ["default", new SummaryReporter()],
    // The summary needs only the longest import of a test file, which is that of the file itself.
    experimental: { importDurations: { limit: 1 } },
    sequence: { sequencer: SlowFirst },
    testTimeout: timeout,
    hookTimeout: timeout,
    // A busy machine needs more than the second that is usual.
    expect: { poll: { timeout: 20_000 } },
    // A worker loads the sources once, and not for each of its files.
    isolate: false,
    // The default leaves one core idle.
    maxWorkers: "100%",
    execArgv: FAST_GC,
    // The compiler that is a Go program spends a third of its time on collecting garbage, else.
    env: { GOGC: "400" },
  },
});
