import { fileURLToPath } from "node:url";
import { defineConfig } from "vitest/config";
import type { Plugin } from "vitest/config";
import { BaseSequencer } from "vitest/node";
import type { TestSpecification } from "vitest/node";
import manifest from "./package.json" with { type: "json" };

/** The slow test files. `npm test` leaves them to `npm run test:long`, and CI runs both. */
const long = ["test/**/*.long.test.ts"];
const timeout = process.env["SOAK"] === undefined ? 180_000 : 0;
const install = ["test/install/*.test.ts"];

const sourceOf = (built: string): string =>
  fileURLToPath(new URL(built.replace(/^\.\/dist\/(.*)\.js$/, "./$1.ts"), import.meta.url));

const xWing = "@hpke/hybridkem-x-wing";

/** `npm test`, the soak run and every child process keep the library's own X25519. */
const nativeX25519: Plugin = {
  name: "native-x25519",
  enforce: "pre",
  resolveId: (id, importer) =>
    id === "@hpke/common" && importer?.includes(xWing) === true && process.env["SOAK"] === undefined
      ? fileURLToPath(new URL("test/native-x25519.ts", import.meta.url))
      : undefined,
};

/** Vitest starts large files first. These are small and slow, and would leave a core idle at the end. */
const slow = /fuzz\/hosts\/|older-compilers|types\/types\.test|lives\/lives\.test/;

class SlowFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const sorted = await super.sort(files);
    return [...new Set([...sorted.filter(({ moduleId }) => slow.test(moduleId)), ...sorted])];
  }
}

export default defineConfig({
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
      {
        extends: true,
        test: { name: "quick", include: ["test/**/*.test.ts"], exclude: [...long, ...install] },
      },
      {
        extends: true,
        plugins: [nativeX25519],
        test: { name: "long", include: long, server: { deps: { inline: [xWing] } } },
      },
      { extends: true, test: { name: "install", include: install } },
    ],
    sequence: { sequencer: SlowFirst },
    testTimeout: timeout,
    hookTimeout: timeout,
    // A busy machine needs more than the second that is usual.
    expect: { poll: { timeout: 20_000 } },
    // A worker loads the sources once, and not for each of its files.
    isolate: false,
    // The default leaves one core idle.
    maxWorkers: "100%",
    // The compiler that is a Go program spends a third of its time on collecting garbage, else.
    env: { GOGC: "400" },
  },
});
