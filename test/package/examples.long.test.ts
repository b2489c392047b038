/** The lessons run as examples/README.md says, in a clone and as copies in a new project. Reads dist/. */
import { exec } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, readFileSync, readdirSync } from "node:fs";
import { rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, posix } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, it } from "vitest";
import { importsOf } from "../tidy/imports.ts";
import { parseSources, root } from "../tidy/source.ts";
import { install, run, tsc } from "./project.ts";

const guide = readFileSync(join(root, "examples/README.md"), "utf8");
const packages = /^npm install (.*)$/m.exec(guide)?.[1]?.split(" ") ?? [];
const commands = new Map(
  [...guide.matchAll(/^\| \[.*?\]\((\S+)\) \|.*\| [^|]*`(npx [^`]*)` \|$/gm)].map(
    ([, lesson = "", command = ""]) => [lesson, command],
  ),
);
/** The two web apps are projects of their own, which test/examples copies and runs. */
const lessons = readdirSync(join(root, "examples")).filter((name) =>
  /^\d+-(?!notes|web-escrow)/.test(name),
);
/** Expenses and Booking are servers, which test/examples runs. */
const scripts = lessons.filter((name) => !["17-expenses", "21-booking"].includes(name));

const outputs: Readonly<Record<string, RegExp>> = {
  "01-bookseller": lines(
    "With 5000 cents, the book arrives in 2 days.",
    "With 1000 cents, .*too expensive.",
  ),
  "02-checkout": lines(
    "The server charges Ann 450 cents.",
    "The client gets: tea to 12 Elm Street, invoice A-1.",
  ),
  "03-escrow": lines("The arbiter reads: parcel P-17 was empty.", "The deposit goes to the buyer."),
  "04-adder": lines("0 \\+ 10", "10 \\+ 20", "30 \\+ 30", "= 60"),
  "05-auction": lines("ben wins the vase for 900 cents.", "The seller ships it to Oak Lane."),
  "06-approvals": lines("Dan's question is withdrawn.", "Approved by ann and cleo; 0 blamed."),
  "07-two-phase-commit": lines(
    "If nobody stalls: Commit after 0 seconds.",
    "If west stalls: RollBack after 5 seconds.",
  ),
  "08-launch": lines("The owner is asked about fuel, and agrees.", "Lift-off."),
  "09-lottery": /^(Commit: \w+\n){3}(Reveal: \w+\n){3}Every server draws (Ann|Ben|Cleo)\.\n$/,
  "10-cooldown": lines(
    "No veto: admitted at epoch 48",
    "One veto: admitted at epoch 48",
    "Two vetoes: refused at epoch 30",
  ),
  "11-diffie-hellman": lines("Only alice knows AliceKey: (\\w{64})", "Only bob knows BobKey: \\1"),
  "12-payout": lines(
    "The phone asks: pay 9020 cents to the roofer\\?",
    "The server shuts down.",
    "It restarts with a version whose fee is 35 cents instead of 20.",
    "The bank pays 9020 cents to the roofer.",
  ),
  "13-derive": /\nEqual on all 3 devices\.\n$/,
  "14-account": /mail key: +(\w{16})\n.*loses every device.*mail key: +\1\n.*under the fern\n/s,
  "18-agent": lines(
    "Ann: Tell me a story.",
    "Model: Once upon a time",
    "Ann presses Stop.",
    "The provider sees its request closed.",
    "Ann: What is two plus two\\?",
    "Model: It is four",
    "Ann closes the chat.",
  ),
  "19-subscription":
    /charges month 3 for 2 seats\.\nThe shop refunds month 3\.\nThe subscription has ended\.\n$/,
  "20-runtime": lines(
    "Seed 42: alice (\\w{8}), bob \\1, carol \\1",
    "Seed 42: alice \\1, bob \\1, carol \\1",
    "Seed 7: alice (?!\\1)(\\w{8}), bob \\2, carol \\2",
    "Production: alice (\\w{8}), bob \\3, carol \\3",
    "GetCurrentEpoch -> CurrentEpoch",
    "GetLedgerState -> LedgerState",
    "AwaitEvent -> Event",
    "WriteToLedger -> Written",
    "AwaitThreshold -> CollectedEvents",
    "WaitEpochs -> Acknowledged",
    "CheckForEvent -> CollectedEvents",
    "RunSubProtocol -> SubProtocol",
  ),
  "22-elgamal": lines("After a resharing: (.* under the fern)", "Without the tablet: \\1"),
};

function lines(...patterns: readonly string[]): RegExp {
  return new RegExp(`^${patterns.join("\n")}\n$`);
}

const project = mkdtempSync(join(tmpdir(), "aura-examples-"));
beforeAll(() => {
  install(project, "tsx", "zod", "hono", "@hono/node-server");
  mkdirSync(join(project, "node_modules/.bin"));
  symlinkSync(join(root, "node_modules/.bin/tsx"), join(project, "node_modules/.bin/tsx"));
  for (const lesson of lessons) {
    const shipped = join(project, "node_modules/aura-choreography/examples", lesson);
    cpSync(shipped, join(project, "examples", lesson), { recursive: true });
  }
});
afterAll(() => rmSync(project, { recursive: true, force: true }));

async function outputOf(lesson: string, cwd: string): Promise<string> {
  const command = commands.get(lesson);
  if (command === undefined) throw new Error(`examples/README.md has no command for ${lesson}`);
  // npx may warn about the machine's own npm settings.
  const env = { ...process.env, npm_config_loglevel: "error" };
  const { stdout, stderr } = await promisify(exec)(command, { cwd, env, timeout: 150_000 });
  expect(stderr).toBe("");
  return stdout;
}

it.each(lessons)("%s imports only its own files, and packages that the guide names", (lesson) => {
  const texts = readdirSync(join(root, "examples", lesson), { recursive: true, encoding: "utf8" })
    .filter((file) => file.endsWith(".ts"))
    .map((file) => [file, readFileSync(join(root, "examples", lesson, file), "utf8")] as const);
  const known = ["aura-choreography", ...packages];
  const isAllowed = (from: string, specifier: string): boolean =>
    specifier.startsWith(".")
      ? !posix.join(posix.dirname(from), specifier).startsWith("..")
      : specifier.startsWith("node:") ||
        known.some((name) => `${specifier}/`.startsWith(`${name}/`));
  const others = parseSources(new Map(texts)).flatMap((source) =>
    importsOf(source)
      .filter(({ specifier }) => !isAllowed(source.path, specifier))
      .map(({ specifier }) => `${source.path}: ${specifier}`),
  );
  expect(others).toEqual([]);
});

it.each(scripts)("a copy of %s prints its point", async (lesson) => {
  expect(await outputOf(lesson, project)).toMatch(outputs[lesson] ?? "an entry in `outputs`");
});

it("the packaged scenario for DKD runs where it is installed", () => {
  const installed = "node_modules/aura-choreography";
  const scenario = `${installed}/examples/scenarios/dkd-honest.toml`;
  const simulated = run(project, `${installed}/aura.js`, "simulate", scenario);
  expect(simulated).toMatchObject({ status: 0, stderr: "" });
  expect(simulated.stdout).toMatch(/1 run\. The roles ended with\n +6 {2}a result\n$/);
});

it("the same command works in a clone", async () => {
  expect(await outputOf("02-checkout", root)).toMatch(/invoice A-1\.\n$/);
});

it("the copies generate and compile", { timeout: 300_000 }, () => {
  const compilerOptions = {
    module: "nodenext",
    lib: ["es2023", "dom"],
    types: ["node"],
    strict: true,
    skipLibCheck: true,
    rewriteRelativeImportExtensions: true,
    noEmit: true,
  };
  const exclude = ["node_modules", "**/*.test-d.ts"];
  writeFileSync(join(project, "tsconfig.json"), JSON.stringify({ compilerOptions, exclude }));
  const generated = run(project, "node_modules/aura-choreography/aura.js", "generate");
  expect(generated).toMatchObject({ status: 0, stderr: "" });
  expect(tsc("typescript", project)).toBe("");
});
