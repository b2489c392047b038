/** What the generator refuses: word for word, at its place, and with nothing written. */
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { withRuleCode } from "./rule-code.ts";
import { unlawful } from "./unlawful.ts";
import { unreadable } from "./unreadable.ts";
import { edited, rightSource, workbench, generatedFiles, roleModules } from "./workbench.ts";
import type { Workbench } from "./workbench.ts";

let bench: Workbench;
beforeEach(() => {
  bench = workbench();
});
afterEach(() => bench.close());

const files = ["poll.chair.ts", "poll.voter.ts", "poll.protocol.ts", ...roleModules()];

describe("aura generate", () => {
  it("accepts the choreography that the wrong ones are made from", async () => {
    bench.write("poll.ts", rightSource);
    expect(await bench.aura("generate", "poll.ts")).toEqual({
      code: 0,
      out: files.map((name) => `written generated/${name}`),
      errors: [],
    });
  });

  it.each([...unreadable, ...unlawful])("refuses $name", async ({ edits, says }) => {
    bench.write("poll.ts", edited(...edits));
    const refusal = { code: 1, out: [], errors: says.map(withRuleCode) };
    expect(await bench.aura("generate", "poll.ts")).toEqual(refusal);
    expect(await bench.aura("generate", "--check", "poll.ts")).toEqual(refusal);
    expect(bench.list("generated")).toEqual([]);
  });

  it("leaves what it wrote before, where the choreography is refused now", async () => {
    bench.write("poll.ts", rightSource);
    await bench.aura("generate", "poll.ts");
    const before = bench.read("generated/poll.voter.ts");
    bench.write("poll.ts", edited(["voter: many", "member: many"]));
    expect((await bench.aura("generate", "poll.ts")).code).toBe(1);
    expect(bench.list("generated")).toEqual(generatedFiles());
    expect(bench.read("generated/poll.voter.ts")).toBe(before);
  });
});

describe("one run", () => {
  it("names everything that is wrong in a choreography", async () => {
    bench.write(
      "poll.ts",
      edited(
        ["abort: AbortPoll", "abort"],
        ['by: "chair"', "by: leader"],
        ['by: "voter"', "by: n"],
      ),
    );
    expect((await bench.aura("generate", "poll.ts")).errors).toEqual([
      "poll.ts:10:27: the option 'by' is not a literal, and the generator does not run your code. Write it as a string or a number. (AURA1802)",
      "poll.ts:11:28: the option 'by' is not a literal, and the generator does not run your code. Write it as a string or a number. (AURA1802)",
    ]);
  });

  it("names every broken rule, with its step", async () => {
    const source = edited(['by: "chair"', 'by: "nobody"'], ["atLeast: 2", "atLeast: 0"]);
    bench.write("poll.ts", source.replace("chair: one", "Chair: one"));
    expect((await bench.aura("generate", "poll.ts")).errors).toEqual([
      "poll.ts:4:21, protocol poll: the role 'Chair' is not a camelCase name. Rename the role. (AURA1103)",
      "poll.ts:10:14, protocol poll, step Ask: 'nobody' is not a role of poll. Name one of: Chair, voter. (AURA1104)",
      'poll.ts:11:12, protocol poll, step Answer: atLeast is 0, and a wait needs at least one author. Give a positive integer, the name of a parameter, or "all". (AURA1701)',
    ]);
  });

  it("goes on after a file that is refused, and writes the others", async () => {
    bench.write("a/choreography.ts", edited(["voter: many", "voter: several"]));
    bench.write("b/choreography.ts", rightSource);
    bench.write("c/choreography.ts", edited(["Answer*", "Answer"]));
    const { code, out, errors } = await bench.aura("generate");
    expect(code).toBe(1);
    const written = files.map((name) => `written b/generated/${name}`);
    expect(out).toEqual(written);
    expect(errors.map((line) => line.split(" ")[0])).toEqual([
      "a/choreography.ts:5:31:",
      "c/choreography.ts:11:12,",
    ]);
  });

  it("writes nothing of a file in which one of two choreographies is refused", async () => {
    const second = rightSource.slice(rightSource.indexOf("export")).replace("poll =", "other =");
    bench.write(
      "poll.ts",
      rightSource + second.replace('"poll"', '"other"').replace("Answer*", "X"),
    );
    expect((await bench.aura("generate", "poll.ts")).code).toBe(1);
    expect(bench.list("generated")).toEqual([]);
  });
});

describe("two choreographies of one name", () => {
  const twin = (line: string) =>
    `${line}, protocol poll: two choreographies of this folder are named 'poll'. Rename one: the scripts' file names come from it, and some file systems ignore case. (AURA1803)`;

  it("are refused in one file", async () => {
    const second = rightSource.slice(rightSource.indexOf("export")).replace("poll =", "again =");
    bench.write("poll.ts", rightSource + second);
    const { code, errors } = await bench.aura("generate", "poll.ts");
    expect({ code, errors }).toEqual({ code: 1, errors: [twin("poll.ts:14:22")] });
    expect(bench.list("generated")).toEqual([]);
  });

  it("are refused in two files of one folder", async () => {
    bench.write("one.ts", rightSource);
    bench.write("two.ts", rightSource);
    expect((await bench.aura("generate", "one.ts", "two.ts")).errors).toEqual([
      twin("two.ts:4:21"),
    ]);
    expect(bench.read("generated/poll.chair.ts")).toContain("from ../one.ts:");
  });

  it("are right in two folders", async () => {
    bench.write("one/choreography.ts", rightSource);
    bench.write("two/choreography.ts", rightSource);
    expect((await bench.aura("generate")).code).toBe(0);
  });
});

describe("bad input", () => {
  const refused = (...errors: readonly string[]) => ({ code: 2, out: [], errors });

  it("is a file that is not there", async () => {
    expect(await bench.aura("generate", "nowhere.ts")).toEqual(
      refused("there is no file nowhere.ts. Name a TypeScript file that holds a choreography."),
    );
  });

  it("is a folder", async () => {
    bench.write("polls/choreography.ts", rightSource);
    expect(await bench.aura("generate", "polls")).toEqual(
      refused("polls is a folder. Name a TypeScript file that holds a choreography."),
    );
  });

  it.each([
    ["of TypeScript", "plain.ts", "export const five = 5;\n"],
    ["of words", "notes.ts", "# It's `choreography(` that we like\n"],
    ["that is empty", "empty.ts", ""],
    ["with another's choreography", "dance.ts", 'import { choreography as c } from "./d.ts";\n'],
  ])("is a file %s without a choreography", async (_, path, text) => {
    bench.write(path, text);
    expect(await bench.aura("generate", path)).toEqual(
      refused(
        `${path} holds no choreography. Name a file with export const name = choreography(…) … .returns(…).`,
      ),
    );
  });

  it("stops the whole run before anything is written", async () => {
    bench.write("poll.ts", rightSource);
    bench.write("plain.ts", "export const five = 5;\n");
    expect((await bench.aura("generate", "poll.ts", "plain.ts")).code).toBe(2);
    expect((await bench.aura("generate", "poll.ts", "nowhere.ts")).code).toBe(2);
    expect(bench.list("generated")).toEqual([]);
  });

  it("is a folder in the place of a script", async () => {
    bench.write("poll.ts", rightSource);
    bench.write("generated/poll.voter.ts/here.txt", "");
    expect(await bench.aura("generate", "poll.ts")).toEqual(
      refused(
        "generated/poll.voter.ts cannot be read or written: it is a folder. Move it away, or use another path.",
      ),
    );
  });

  it("is a file in the place of the scripts' folder", async () => {
    bench.write("poll.ts", rightSource);
    bench.write("generated", "");
    expect(await bench.aura("generate", "poll.ts")).toEqual(
      refused(
        "generated/poll.chair.ts cannot be read or written: a file is in the way. Move it away, or use another path.",
      ),
    );
  });

  it("is an option that is none", async () => {
    expect(await bench.aura("generate", "--frob")).toEqual(
      refused("error: unknown option '--frob'"),
    );
  });

  it("is a command that is none", async () => {
    expect(await bench.aura("project")).toEqual(refused("error: unknown command 'project'"));
  });

  it("is no command at all: it prints the help", async () => {
    const { code, out, errors } = await bench.aura();
    expect({ code, out }).toEqual({ code: 2, out: [] });
    expect(errors.join("\n")).toContain("Usage: aura");
  });

  it("is not a call for help", async () => {
    const { code, out, errors } = await bench.aura("generate", "--help");
    expect({ code, errors }).toEqual({ code: 0, errors: [] });
    expect(out.join("\n")).toContain("--check");
  });
});
