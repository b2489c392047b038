/**
 * Every inline choreography of the repository, made wrong in every way that the operators know:
 * the generator refuses it, or the compiler does, or a proof shows that it is the same protocol.
 * `valid.txt` lists the mutants that are other valid protocols, which must pass the model checker.
 *
 * The generator judges all mutants, and TypeScript 7.0 those that it accepts. A sample of all, the
 * same each time, goes to 5.9, 6.0 and 7.0 too: there all three must refuse the same.
 * That is the soak run; CI takes a seeded part of the mutants, and 7.0 alone.
 * `SOAK=1 MUTATION_SAMPLE=1 npx vitest run test/mutation` takes all for the sample: it lasts minutes.
 */
import { existsSync, readFileSync, readdirSync } from "node:fs";
import { afterAll, beforeAll, expect, test } from "vitest";
import { findChoreographies } from "../../codegen/generate.ts";
import type { Version } from "../messages/compilers.ts";
import { seedOfRun, sized } from "../seed.ts";
import { audit, pairName, summary } from "./audit.ts";
import type { Outcome, Verdicts } from "./audit.ts";
import { cases, check, compile, fastest, removeCases, sampling } from "./judge.ts";
import { passesModelChecker, writeCases } from "./judge.ts";
import { specimens } from "./mutants.ts";
import type { Mutant } from "./mutants.ts";
import { sameStructure } from "./proof.ts";

/** Every how manieth mutant is of the sample. */
const stride = Number(process.env["MUTATION_SAMPLE"] ?? 40);

const programs = "test/mutation/programs";
const seed = seedOfRun();
const everyNth = <T>(n: number, items: readonly T[]) =>
  items.filter((_, index) => index % n === seed % n);
/** A contract whose step has another author is a valid contract: only the roles' actions, in other files, refuse it. */
const inline = ["protocols", "examples", "test/fixtures/protocols"]
  .flatMap(findChoreographies)
  .filter(
    (path) => !path.startsWith("examples/") || readFileSync(path, "utf8").includes("payload:"),
  );
/** Named, so that a new choreography elsewhere does not change which ones CI judges. */
const IN_CI = [
  "protocols/dkd/choreography.ts",
  "protocols/signing/choreography.ts",
  "test/fixtures/protocols/battleships/choreography.ts",
  "test/fixtures/protocols/escalation/choreography.ts",
  "test/fixtures/protocols/lock/choreography.ts",
  "test/fixtures/protocols/map-reduce/choreography.ts",
  "test/fixtures/protocols/ping-pong/choreography.ts",
  "test/fixtures/protocols/saga/choreography.ts",
  "test/fixtures/protocols/sealed-ballot/choreography.ts",
  "test/fixtures/protocols/two-phase-commit/choreography.ts",
];
const everySpecimen = specimens(
  [...sized(IN_CI, inline), ...readdirSync(programs).map((name) => `${programs}/${name}`)],
  cases,
);
const all = everySpecimen.map((specimen) => ({
  ...specimen,
  mutants: everyNth(sized(5, 1), specimen.mutants),
}));
const controls = all.flatMap((specimen) => specimen.controls);
const mutants = all.flatMap((specimen) => specimen.mutants);
const sample = mutants.filter((_, index) => index % stride === 0);

const listed = readFileSync("test/mutation/valid.txt", "utf8").match(/^\w.*/gm) ?? ([] as string[]);
const lineOf = ({ source, name }: Mutant) => `${source}: ${name}`;
const timeout = sized(600_000, 1e9);

let verdicts: Verdicts = {
  compiled: new Map(),
  codes: new Map(),
  alike: new Set(),
  same: new Set(),
  valid: new Set(),
};

beforeAll(async () => {
  const typings = all.map(({ typing }) => typing);
  writeCases(
    new Map([...controls, ...mutants, ...typings].map((each) => [each.program, each.text])),
  );
  const right = controls.map(({ program }) => program);
  const everything = [...right, ...mutants.map(({ program }) => program)];
  const codes = check(everything);
  const sampled = new Set(sample.map(({ program }) => program));
  const judged = everything.filter((program) => !codes.has(program) || sampled.has(program));
  const said = await compile(fastest, [...judged, ...typings.map(({ program }) => program)]);
  const compiled = new Map<Version, Outcome>([[fastest, outcome(judged, said)]]);
  for (const version of sampling) {
    const given = [...right, ...sample.map(({ program }) => program)];
    compiled.set(version, outcome(given, await compile(version, given)));
  }
  const alike = all.flatMap(({ source, typing, pairs }) => {
    const different = new Set(said.get(typing.program)?.map(({ line }) => line));
    return [...pairs].flatMap(([line, pair]) =>
      different.has(line) ? [] : pairName(source, pair),
    );
  });
  const same = all.flatMap((specimen) => [...sameStructure(specimen)]);
  const valid = new Set<string>();
  // The model does not run functions, so it has nothing to say of a mutant that changes only one of those.
  for (const { kind, program } of mutants.filter((each) => listed.includes(lineOf(each))))
    if (kind === "payload" || (await passesModelChecker(program))) valid.add(program);
  verdicts = { compiled, codes, alike: new Set(alike), same: new Set(same), valid };
}, timeout);

afterAll(() => {
  if (process.env["KEEP_CASES"] === undefined) removeCases();
});

function outcome(given: readonly string[], said: ReadonlyMap<string, unknown>): Outcome {
  return { given: new Set(given), refused: new Set(given.filter((name) => said.has(name))) };
}

test("no mutant survives without a proof of equivalence", () => {
  console.info(summary(all, verdicts));
  expect(audit(all, verdicts).join("\n")).toBe("");
});

test.each(sampling)("TypeScript %s refuses the same as 7.0", (other) => {
  const disputed = sample.flatMap(({ source, name, program }) => {
    const judges = [...verdicts.compiled].filter(
      ([version, { given }]) => [fastest, other].includes(version) && given.has(program),
    );
    const refusing = judges.filter(([, { refused }]) => refused.has(program));
    if (refusing.length === 0 || refusing.length === judges.length) return [];
    return [
      `${source}: '${name}' is refused by ${refusing.map(([version]) => version).join()} only`,
    ];
  });
  expect(disputed.join("\n")).toBe("");
});

test("every choreography has mutants of its own", () => {
  expect(all.filter(({ source }) => !source.startsWith(programs)).length).toBeGreaterThanOrEqual(3);
  for (const { source, mutants: own } of everySpecimen) {
    expect(existsSync(source)).toBe(true);
    // Key change has one role and two local steps, which leaves little to get wrong.
    expect(own.length, source).toBeGreaterThan(source.includes("key-change") ? 10 : 20);
  }
});

test("every listed mutant exists, and is not refused", () => {
  const existing = new Set(everySpecimen.flatMap((specimen) => specimen.mutants).map(lineOf));
  const own = listed.filter((line) => all.some(({ source }) => line.startsWith(`${source}: `)));
  expect(own.filter((line) => !existing.has(line))).toEqual([]);
  const refused = mutants.filter(
    ({ program }) =>
      verdicts.codes.has(program) || verdicts.compiled.get(fastest)?.refused.has(program) === true,
  );
  expect(refused.map(lineOf).filter((line) => listed.includes(line))).toEqual([]);
});

test("an oracle that accepts everything is found out", () => {
  const accepting = new Map(
    [...verdicts.compiled].map(([version, { given }]) => [
      version,
      { given, refused: new Set<string>() },
    ]),
  );
  const blind: Verdicts = {
    compiled: accepting,
    codes: new Map(),
    alike: new Set(),
    same: new Set(),
    valid: new Set(),
  };
  expect(audit(all, blind).length).toBe(mutants.length);
});

test("an oracle that refuses everything is found out", () => {
  const refusing = new Map(
    [...verdicts.compiled].map(([version, { given }]) => [version, { given, refused: given }]),
  );
  const found = audit(all, { ...verdicts, compiled: refusing });
  for (const { source } of all) {
    expect(found.some((line) => line.startsWith(`${source}: TypeScript`))).toBe(true);
  }
});
