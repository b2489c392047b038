/** Files, flags and folders as users have them. */
import { join } from "node:path";
import { Readable } from "node:stream";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { readScenario } from "../../cli/loading/scenario-text.ts";
import { Keyboard } from "../../cli/terminal/keyboard.ts";
import manifest from "../../package.json" with { type: "json" };
import { openSession } from "../../runtime/origin/new-session.ts";
import { readOrigin } from "../../runtime/event/session.ts";
import { ROSTER } from "../runtime/ledger/fixtures.ts";
import { rightSource, workbench, generatedFiles } from "../codegen/workbench.ts";
import type { Workbench } from "../codegen/workbench.ts";

let bench: Workbench;
beforeEach(() => void (bench = workbench()));
afterEach(() => bench.close());

const scribble =
  "// café\n(* a\n(*) b\n*)\nglobal protocol P(role A, role B) {\nHi() from A to B; }\n";
const scenario =
  'name = "café"\nprotocol = "p"\ndevices = ["a", "b"]\nthreshold = 2\nexpect = { end = "result" }\n';
const done = { code: 0, errors: [] };
const refusal = (text: string) => ({ code: 2, errors: [expect.stringContaining(text)] });

describe.each<[string, (text: string) => string | Uint8Array]>([
  ["CRLF", (text) => text.replaceAll("\n", "\r\n")],
  ["a byte order mark", (text) => `\uFEFF${text}`],
  ["UTF-16LE", (text) => Buffer.from(`\uFEFF${text}`, "utf16le")],
  ["UTF-16BE", (text) => Buffer.from(`\uFEFF${text}`, "utf16le").swap16()],
])("saved with %s", (_, saved) => {
  it("a choreography and its scripts are current", async () => {
    bench.write("poll.ts", rightSource);
    await bench.aura("generate", "poll.ts");
    for (const file of ["poll.ts", ...bench.list("generated").map((name) => `generated/${name}`)]) {
      bench.write(file, saved(bench.read(file)));
    }
    expect(await bench.aura("generate", "--check")).toMatchObject(done);
    expect(await bench.aura("check")).toMatchObject(done);
  });

  it("a Scribble file imports the same", async () => {
    bench.write("p.NUSCR", scribble);
    const plain = await bench.aura("import", "p.NUSCR");
    bench.write("p.NUSCR", saved(scribble));
    expect(await bench.aura("import", "p.NUSCR")).toEqual(plain);
    expect(await bench.aura("check", "p.NUSCR")).toMatchObject(done);
  });

  it("standard input, such as a kit's words, gives the same lines", async () => {
    const bytes = Buffer.from(saved("1. café\n2. zoo\n"));
    // The chunks end inside a character.
    const keyboard = new Keyboard(
      Readable.from([bytes.subarray(0, 7), bytes.subarray(7)]),
      () => {},
    );
    const lines = [await keyboard.line(), await keyboard.line(), await keyboard.line()];
    expect(lines).toEqual(["1. café", "2. zoo", undefined]);
  });

  it("a passphrase's file can be piped twice, to repeat it", async () => {
    const bytes = Buffer.from(saved("correct horse\n"));
    const keyboard = new Keyboard(Readable.from([bytes, bytes]), () => {});
    expect(await keyboard.newPassphrase()).toBe("correct horse");
  });

  it("a replacement character is read as text", () => {
    bench.write("s.toml", saved(scenario.replace("é", "\uFFFD")));
    expect(readScenario("s.toml", bench.folder).name).toBe("caf\uFFFD");
  });

  it("a scenario and a package.json are read", async () => {
    bench.write("s.toml", saved(scenario));
    expect(readScenario("s.toml", bench.folder).name).toBe("café");
    bench.write("package.json", saved('{\n"name": "café"\n}'));
    expect(await bench.aura("new", "ask")).toMatchObject(done);
    expect(JSON.parse(bench.read("package.json"))).toMatchObject({ name: "café" });
  });
});

it("refuses UTF-16 without a byte order mark by name, and keeps the scripts", async () => {
  bench.write("poll.ts", rightSource);
  await bench.aura("generate", "poll.ts");
  const scripts = bench.list("generated");
  bench.write("poll.ts", Buffer.from(rightSource, "utf16le"));
  bench.write("p.scr", Buffer.from(scribble, "utf16le"));
  const cause = "the file is not text, or is UTF-16 without a byte order mark";
  expect(await bench.aura("generate")).toMatchObject(refusal(`poll.ts: ${cause}`));
  expect(await bench.aura("generate", "poll.ts")).toMatchObject(refusal(`poll.ts: ${cause}`));
  expect(await bench.aura("import", "p.scr")).toMatchObject(refusal(`p.scr: ${cause}`));
  expect(bench.list("generated")).toEqual(scripts);
});

it("names the cause for a file that cannot be used", async () => {
  bench.write("p.scr", Buffer.from(scribble, "latin1"));
  bench.write("poll.TS", rightSource);
  bench.write("package.json", "{,}");
  expect(await bench.aura("import", "p.scr")).toMatchObject(refusal("Save it as UTF-8"));
  expect(await bench.aura("generate", "p.scr")).toMatchObject(refusal("aura import"));
  expect(await bench.aura("generate", "poll.TS")).toMatchObject(refusal("in lower case"));
  expect(await bench.aura("new", "ask")).toMatchObject(refusal("package.json is invalid"));
  expect(bench.list("ask")).toEqual([]);
});

it.each([
  ["import", "p.scr", "-o"],
  ["verify", "poll.ts", "--promela"],
])("aura %s overwrites the user's work only with --force", async (...command) => {
  bench.write("p.scr", scribble);
  bench.write("poll.ts", rightSource);
  await bench.aura(...command, "new/out");
  expect(await bench.aura(...command, "new/out")).toMatchObject(done);
  const output = bench.read("new/out");
  bench.write("new/out", "a day of work");
  expect(await bench.aura(...command, "new/out")).toMatchObject(refusal("--force"));
  expect(bench.read("new/out")).toBe("a day of work");
  await bench.aura(...command, "new/out", "--force");
  expect(bench.read("new/out")).toBe(output);
});

it.each([
  ["renamed", "survey.ts", rightSource.replace('"poll"', '"survey"'), generatedFiles("survey")],
  ["renamed to .mts", "vote.mts", rightSource.replace('"poll"', '"vote"'), generatedFiles("vote")],
  ["deleted", "other.ts", "", []],
  ["emptied", "poll.ts", "", []],
])("scripts of a source that was %s fail --check and are removed", async (_, file, text, left) => {
  bench.write("poll.ts", rightSource);
  bench.write("generated/mine.ts", "export {};");
  await bench.aura("generate", "poll.ts");
  bench.remove("poll.ts");
  bench.write(file, text);
  expect((await bench.aura("generate", "--check")).errors.join()).toContain(
    "poll.chair.ts is stray",
  );
  expect(await bench.aura("generate")).toMatchObject(done);
  expect(bench.list("generated")).toEqual(["mine.ts", ...left]);
});

it.each([
  ["simulate p --runs 10000000000", "1 to 1000000"],
  ["simulate p --runs 0", "1 to 1000000"],
  ["explore p --port 65536", "0 to 65535"],
  ["verify p --limit 0", "from 1"],
])("aura %s names the limit", async (command, limit) => {
  expect(await bench.aura(...command.split(" "))).toMatchObject(refusal(limit));
});

it.each([
  ["runs", `${scenario}runs = 10000000000`],
  ["healed", `${scenario}healed = 10000000000`],
  ["twice", scenario.replace('"b"', '"a"')],
])("a scenario is refused for %s", async (cause, text) => {
  bench.write("s.TOML", text);
  expect(await bench.aura("simulate", "s.TOML")).toMatchObject(refusal(cause));
});

it("a scenario takes an absolute protocol path", () => {
  const path = join(bench.folder, "p");
  bench.write("sub/s.toml", scenario.replace('"p"', JSON.stringify(path)));
  expect(readScenario("sub/s.toml", bench.folder).protocol).toBe(path);
});

it("aura verify fails when it stops at its state limit", async () => {
  bench.write("poll.ts", rightSource);
  expect(await bench.aura("verify", "poll.ts", "--limit", "3")).toMatchObject({
    ...refusal("Raise --limit"),
    code: 3,
  });
});

it("prints its version, and the help of a command that is loaded on demand", async () => {
  expect((await bench.aura("--version")).out).toEqual([manifest.version]);
  expect((await bench.aura("help", "draw")).out.join()).toContain("--role");
});

it("aura generate does not overwrite a hand-written file", async () => {
  bench.write("poll.ts", rightSource);
  bench.write("generated/poll.voter.ts", "// mine");
  expect(await bench.aura("generate", "poll.ts")).toMatchObject(refusal("would be overwritten"));
  expect(bench.read("generated/poll.voter.ts")).toBe("// mine");
  expect(bench.list("generated")).toEqual(["poll.voter.ts"]);
});

it("a copy of a source takes over its scripts only once the original gives up the name", async () => {
  for (const file of ["poll.ts", "copy.ts"]) bench.write(file, rightSource);
  await bench.aura("generate", "poll.ts");
  expect(await bench.aura("generate", "copy.ts")).toMatchObject({
    ...refusal("named 'poll'"),
    code: 1,
  });
  bench.write("poll.ts", "");
  expect(await bench.aura("generate", "copy.ts")).toMatchObject(done);
});

it.each(["constructor", "prototype", "toString"])("a role can be named %s", async (role) => {
  bench.write("poll.ts", rightSource.replaceAll("chair", role));
  expect(await bench.aura("verify", "poll.ts", "--devices", "2", "--faults", "0")).toMatchObject(
    done,
  );
  const participants = { [role]: "alice" };
  const script = { protocol: "poll", digest: "0" };
  const { origin } = openSession({
    roster: ROSTER,
    script,
    params: {},
    participants,
    nonce: Uint8Array.of(1),
  });
  expect(Object.entries(readOrigin(origin)?.participants ?? {})).toEqual([[role, "alice"]]);
});
