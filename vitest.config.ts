import { fileURLToPath } from "node:url";
import { defineConfig } from "vitest/config";
import manifest from "./package.json" with { type: "json" };

/** Long end-to-end scenarios. `npm test` keeps shorter ones of each area; CI and `npm run soak` run these too. */
const long = [
  "agent/{account-device,apart,killing,lost,replaced-key,tab,react/react,react/use-run}",
  "agent/account/{crashes,interference,key-changes,recovery,absence,removals,recovery-set,returning}",
  "agent/home/{ageing,audit,backup,lost}",
  "agent/lives/{follow-ups,stories,documents/stories}",
  "agent/network/{relay,room/account-room,room/mailbox}",
  "examples/{13-derive,14-account,escrow/escrow,notes/notes}",
  "package/{contracts,declarations,downloads,examples,explorer-page,explorer-server,first-day,frameworks,parties,plugin,programs,relay,relay-faults,reload}",
].map((name) => `test/${name}.test.ts`);
const timeout = process.env["SOAK"] === undefined ? 180_000 : 0;
const install = ["test/install/*.test.ts"];

const sourceOf = (built: string): string =>
  fileURLToPath(new URL(built.replace(/^\.\/dist\/(.*)\.js$/, "./$1.ts"), import.meta.url));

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
