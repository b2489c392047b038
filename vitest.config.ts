import { availableParallelism } from "node:os";
import { fileURLToPath } from "node:url";
import { defineConfig } from "vitest/config";

// Big integers and compilers make short-lived garbage.
const youngGeneration = "--max-semi-space-size=64";

export default defineConfig({
  resolve: {
    // The package's own name leads to its sources, as it does for the type-checker of examples.
    alias: [
      {
        find: /^aura-choreography$/,
        replacement: fileURLToPath(new URL("./index.ts", import.meta.url)),
      },
      {
        find: "aura-choreography/runtime/conformance",
        replacement: fileURLToPath(new URL("./runtime/conformance/index.ts", import.meta.url)),
      },
      {
        find: "aura-choreography/simulator",
        replacement: fileURLToPath(new URL("./runtime/simulator/index.ts", import.meta.url)),
      },
      {
        find: "aura-choreography/testing",
        replacement: fileURLToPath(new URL("./runtime/simulator/testing.ts", import.meta.url)),
      },
      {
        find: /^aura-choreography\/(\w+)$/,
        replacement: fileURLToPath(new URL("./$1/index.ts", import.meta.url)),
      },
    ],
  },
  test: {
    include: ["test/**/*.test.ts"],
    testTimeout: 60_000,
    hookTimeout: 60_000,
    // A busy machine needs more than the second that is usual.
    expect: { poll: { timeout: 20_000 } },
    // A worker loads the sources once, and not for each of its files.
    isolate: false,
    // Tests of real processes and browsers spend much of their time waiting.
    maxWorkers: availableParallelism() + 1,
    execArgv: [youngGeneration],
    // The compiler that is a Go program spends a third of its time on collecting garbage, else.
    env: { GOGC: "400", NODE_OPTIONS: youngGeneration },
  },
});
