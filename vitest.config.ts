import { fileURLToPath } from "node:url";
import { defineConfig } from "vitest/config";

/** Long end-to-end scenarios. `npm test` keeps shorter ones of each area; CI and `npm run soak` run these too. */
const long = [
  "agent/{account-device,apart,killing,lost,replaced-key,tab,react/react}",
  "agent/account/{crashes,interference,key-changes,recovery,absence,removals,recovery-set,returning}",
  "agent/home/{ageing,audit,backup,lost}",
  "agent/lives/{follow-ups,stories,documents/stories}",
  "agent/network/{relay,room/account-room,room/mailbox}",
  "examples/{13-derive,14-account,notes/notes}",
  "package/{declarations,examples,explorer-page,explorer-server,first-day,parties,programs,relay,relay-faults}",
].map((name) => `test/${name}.test.ts`);
const timeout = process.env["SOAK"] === undefined ? 180_000 : 0;
const install = ["test/install/*.test.ts"];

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
        find: "aura-choreography/automerge",
        replacement: fileURLToPath(new URL("./agent/automerge/index.ts", import.meta.url)),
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
    projects: [
      {
        extends: true,
        test: { name: "quick", include: ["test/**/*.test.ts"], exclude: [...long, ...install] },
      },
      { extends: true, test: { name: "long", include: long } },
      { extends: true, test: { name: "install", include: install } },
    ],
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
