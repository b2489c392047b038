/**
 * The compiler's messages for wrong programs, word for word.
 *
 * `UPDATE_GOLDENS=1 npx vitest run test/messages` rewrites the golden files. Review their diff.
 */
import { existsSync, mkdirSync, readFileSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { beforeAll, expect, test } from "vitest";
import { complaints } from "./compilers.ts";
import type { Complaint, Version } from "./compilers.ts";
import { mistakes, thirty } from "./mistakes.ts";
import { dkdMutants, dkdSource } from "./mutants.ts";
import { pollMutants, pollSource } from "./poll.ts";
import { supportMistakes } from "./support-mistakes.ts";

const folder = "test/messages";
const right = dkdSource("protocols/dkd/choreography.ts");
const mutants = dkdMutants(right);

/** Hand-written wrong programs; the line with the mistake ends in this mark. */
const mark = "// mistake";
const programs = readdirSync(`${folder}/programs`)
  .filter((name) => name.endsWith(".ts"))
  .map((name) => {
    const text = readFileSync(`${folder}/programs/${name}`, "utf8");
    const lines = text.split("\n").flatMap((line, i) => (line.endsWith(mark) ? [i + 1] : []));
    return { name: name.slice(0, -3), lines };
  });

/** Each compiler gets a folder of its own, because test files run at the same time. */
async function compile(version: Version): Promise<readonly Complaint[]> {
  const cases = `${folder}/.cases-${version}`;
  const config = { extends: "../tsconfig.json", include: ["../programs", "../order", "*.ts"] };
  try {
    mkdirSync(cases, { recursive: true });
    writeFileSync(`${cases}/tsconfig.json`, JSON.stringify(config));
    writeFileSync(`${cases}/right.ts`, right);
    writeFileSync(`${cases}/poll-right.ts`, pollSource);
    for (const { name, text } of [...mutants, ...pollMutants(), ...mistakes, ...supportMistakes])
      writeFileSync(`${cases}/${name}.ts`, text);
    return await complaints(version, cases);
  } finally {
    rmSync(cases, { recursive: true, force: true });
  }
}

export function testMessages(version: Version): void {
  let found: readonly Complaint[] = [];

  beforeAll(async () => {
    found = await compile(version);
  }, 180_000);

  const about = (program: string) => found.filter((complaint) => complaint.program === program);

  test("the right program is accepted", () => {
    expect(about("right")).toEqual([]);
    expect(about("poll-right")).toEqual([]);
    expect([...about("choreography"), ...about("app"), ...about("support")]).toEqual([]);
  });

  test("refuses a wrong poll first on the offending line", () => {
    for (const { name, line } of pollMutants()) {
      const [complaint] = about(name);
      expect(complaint?.line, name).toBe(line);
    }
  });

  test.each(mutants.map(({ name, line }) => [name, line] as const))(
    "refuses DKD %s on its own line",
    (name, line) => {
      expect(about(name).map((complaint) => complaint.line)).toContain(line);
    },
  );

  test("one step out of order gives one message, which blames no option", () => {
    const order = mutants.filter(({ name }) => /^(swap|without|twice)-/.test(name));
    expect(order.length).toBe(35);
    for (const { name } of order) {
      expect(about(name), name).toHaveLength(1);
      expect(about(name)[0]?.text, name).not.toContain("an option is missing");
    }
  });

  test.each(programs.map(({ name, lines }) => [name, lines] as const))(
    "refuses %s on the marked lines and nowhere else",
    (name, lines) => {
      expect(lines.length).toBeGreaterThan(0);
      expect([...new Set(about(name).map((complaint) => complaint.line))]).toEqual(lines);
    },
  );

  test("says one thing of one mistake", () => {
    for (const { name, lines } of programs) {
      // Two roles of a callee that one role plays are told at both.
      const twice = name === "nested" ? 1 : 0;
      expect(about(name), name).toHaveLength(lines.length + twice);
    }
  });

  test("says it in short, and never prints a chain", () => {
    // What a whole object of options lacks, the compiler says with the types of all that it has.
    const lacks = /^[\d:]+ error TS2345: Argument of type '\{|^ *Property '\w+' is missing /;
    const lines = programs
      .flatMap(({ name }) => about(name))
      .flatMap(({ text }) => text.split("\n"));
    expect(lines.filter((line) => line.length > 400 && !lacks.test(line))).toEqual([]);
    expect(lines.filter((line) => line.length > 800)).toEqual([]);
    expect(found.filter(({ text }) => text.includes("Chain<"))).toEqual([]);
  });

  testMistakes(version, about);

  test("word for word", () => expectGolden(version, found));
}

function testMistakes(version: Version, about: (program: string) => readonly Complaint[]): void {
  test.each([...mistakes, ...supportMistakes])(
    "gives $name one error, whose first line has the cause",
    (mistake) => {
      const errors = about(mistake.name);
      expect(errors.map(({ line }) => line)).toEqual([mistake.line]);
      expect(errors[0]?.text.split("\n")[0]).toContain(mistake.cause);
    },
  );

  test("keeps the errors of thirty natural mistakes short", () => {
    const texts = thirty.map(({ name }) => about(name).map(({ text }) => text));
    const lengths = texts.map((each) => each.join("\n").length).toSorted((a, b) => a - b);
    const median = lengths.slice(14, 16).reduce((a, b) => a + b) / 2;
    console.info(`TypeScript ${version}: median ${median}, longest ${lengths.at(-1)} characters`);
    expect(lengths).toHaveLength(30);
    expect(median).toBeLessThan(200);
    expect(lengths.at(-1)).toBeLessThan(900);
  });
}

function expectGolden(version: Version, found: readonly Complaint[]): void {
  const said = found.map(({ program, text }) => `${program}.ts:${text}`).join("\n");
  const golden = `${folder}/expected/${version}.txt`;
  if (process.env["UPDATE_GOLDENS"] === "1" || !existsSync(golden)) {
    expect(process.env["CI"], "a golden is missing: run with UPDATE_GOLDENS=1").toBeUndefined();
    mkdirSync(`${folder}/expected`, { recursive: true });
    writeFileSync(golden, `${said}\n`);
  }
  expect(`${said}\n`).toBe(readFileSync(golden, "utf8"));
}
