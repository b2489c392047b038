/** A choreography that reads its keys in every kind of function passes the generator's commands, and its scripts compile. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { complaints, sampledVersions } from "../messages/compilers.ts";
import { aura } from "./workbench.ts";
import type { Run } from "./workbench.ts";

const source = `import { accepted, choreography, everyone, many, one, type, uncounted } from "aura-choreography";
import * as z from "zod";
import { part, size } from "./helpers.ts";

export function tally<Schema extends z.ZodType<number, number>>(schema: Schema) {
  return choreography("tally", {
    roles: { chair: one, voter: many },
    session: "Vote* . Total",
    keys: ["vault"],
    device: type<number>(),
    rerun: true,
    within: ({ keys }) => 10 * size(keys.vault),
  })
    .collect("Vote", { by: "voter", schema: z.int(), payload: ({ keys }) => part(keys.vault), atLeast: ({ keys }) => size(keys.vault) })
    .broadcast("Total", { by: "chair", schema })
    .returns("nothing");
}

export const count = tally(z.int());

export const unseal = choreography("unseal", {
  roles: { reader: one, holder: many },
  session: "Go . Part* . Sum . Own . Tell . Count . Nap . first ( Bid || Due ) . rec Loop { Step* . { More . Loop | Stop } }",
  keys: ["vault", "cold-vault"],
  within: ({ keys }) => 100 * size(keys.vault), sealed: false,
})
  .broadcast("Go", { by: "reader", schema: z.int(), until: ({ keys }) => new Date(size(keys.vault)) })
  .collect("Part", {
    by: "holder",
    schema: z.int(),
    payload: ({ keys }) => part(keys.vault),
    atLeast: ({ keys }) => keys.vault.publicPackage.threshold,
    accept: (n, { keys, author }) => (keys.vault.memberNumber(author) === n ? accepted : uncounted),
  })
  .local("Sum", { at: everyone, combines: "Part", action: ({ keys, Part }) => keys.vault.lagrange("a", Part) })
  .local("Own", { at: "holder", action: ({ keys }) => part(keys["cold-vault"]) })
  .send("Tell", {
    by: "holder",
    to: "reader",
    only: ({ keys }) => keys.vault.publicPackage.members[0] ?? "",
    schema: z.int(),
    payload: ({ keys }) => part(keys.vault),
    accept: (n, { keys }) => (size(keys.vault) === n ? accepted : uncounted),
  })
  .call("Count", {
    choreography: count,
    roles: { chair: "reader", voter: "holder" },
    params: ({ keys }) => ({ size: size(keys.vault) }),
    inputs: { reader: ({ keys }) => size(keys.vault), holder: ({ keys }) => part(keys["cold-vault"]) },
  })
  .wait("Nap", { at: "reader", epochs: ({ keys }) => size(keys.vault) })
  .parallel("Bid || Due", {
    Bid: (b) => b.broadcast("Bid", { by: "reader", interrupts: true, schema: z.int(), payload: ({ keys }) => part(keys.vault) }),
    Due: (b) => b.wait("Due", { at: "reader", epochs: ({ keys }) => size(keys.vault) }),
  }, { first: "reader" })
  .rec("Loop", { atMost: ({ keys }) => size(keys.vault) }, (loop) =>
    loop
      .collect("Step", { by: "holder", schema: z.int(), atLeast: "all", payload: ({ keys, turn }) => part(keys.vault) + turn })
      .choice("More | Stop", {
        by: "reader",
        decide: ({ keys }) => (part(keys.vault) > 0 ? "More" : "Stop"),
        branches: {
          More: (b) => b.broadcast("More", { by: "reader" }).again("Loop"),
          Stop: (b) => b.broadcast("Stop", { by: "reader" }),
        },
      }),
  )
  .returns("Sum");

export const feed = choreography("feed", { roles: { a: one, b: one }, session: "rec Feed { Tick . Tock . Feed }", keys: ["vault"], within: "1m" })
  .rec("Feed", { until: "cancelled" }, (loop) =>
    loop
      .send("Tick", { by: "a", to: "b", schema: z.int(), payload: ({ keys }) => part(keys.vault) })
      .send("Tock", { by: "b", to: "a", schema: z.int(), within: ({ keys }) => 90 * size(keys.vault) })
      .again("Feed"),
  )
  .returns("nothing");
`;

const helpers = `import type { HeldKey, SharedKey } from "aura-choreography";
export const size = (key: SharedKey): number => key.publicPackage.threshold;
export const part = (key: HeldKey): number => key.share.length;
`;

/** The keys with which scripts were generated, and those that the header has since. */
const changes = {
  "first-key": ["", 'keys: ["a"]'],
  added: ['keys: ["a"]', 'keys: ["a", "b"]'],
  removed: ['keys: ["a", "b"]', 'keys: ["a"]'],
} as const;

const small = (
  name: string,
  keys: string,
): string => `import { choreography, one } from "aura-choreography";
export const p = choreography("${name}", { roles: { a: one }, session: "Go", within: 5, ${keys} })
  .broadcast("Go", { by: "a" })
  .returns("nothing");
`;

let folder = "";
let generated: Run | undefined;

beforeAll(async () => {
  folder = mkdtempSync(resolve(".docs-check-"));
  const config = { extends: "../tsconfig.json", include: ["**/*.ts"], exclude: [] };
  writeFileSync(`${folder}/tsconfig.json`, JSON.stringify(config));
  writeFileSync(`${folder}/helpers.ts`, helpers);
  writeFileSync(`${folder}/unseal.ts`, source);
  mkdirSync(`${folder}/stale`);
  for (const [name, [before]] of Object.entries(changes))
    writeFileSync(`${folder}/stale/${name}.ts`, small(name, before));
  const stale = Object.keys(changes).map((name) => `stale/${name}.ts`);
  generated = await aura(folder, ["generate", "unseal.ts", ...stale]);
  for (const [name, [, after]] of Object.entries(changes))
    writeFileSync(`${folder}/stale/${name}.ts`, small(name, after));
}, 60_000);

afterAll(() => rmSync(folder, { recursive: true, force: true }));

it("generates, draws and freezes it without a warning", async () => {
  expect(generated).toMatchObject({ code: 0, errors: [] });
  for (const command of ["generate --check", "draw", "freeze --as v1"]) {
    const run = await aura(folder, [...command.split(" "), "unseal.ts"]);
    expect(run, command).toMatchObject({ code: 0, errors: [] });
  }
  const script = readFileSync(`${folder}/generated/unseal.holder.ts`, "utf8");
  expect(script).toMatch(/\bdelays?:[^\n]*\s*[^\n]*keys/);
});

it.each(sampledVersions)(
  "TypeScript %s accepts its scripts, and refuses those whose header has other keys since",
  { timeout: 180_000 },
  async (version) => {
    const found = await complaints(version, `${folder}/tsconfig.json`);
    const outdated: unknown = expect.stringContaining(
      "no longer matches its choreography, see keys:",
    );
    expect(found.map(({ program, text }) => [program, text])).toEqual(
      Object.keys(changes)
        .toSorted()
        .map((name) => [`${name}.a`, outdated]),
    );
  },
);
