/** Keeping generated scripts current: what a run writes, removes, reports and leaves alone. */
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { expectCurrent } from "../../cli/loading/stale-scripts.ts";
import { edited, rightSource, workbench, generatedFiles, roleModules } from "./workbench.ts";
import type { Workbench } from "./workbench.ts";

const chair = "generated/poll.chair.ts";
const voter = "generated/poll.voter.ts";
const protocol = "generated/poll.protocol.ts";
const outlines = "generated/poll.role-outlines.ts";
const ofRoles = roleModules().map((name) => `generated/${name}`);
const currentOfRoles = ofRoles.map((path) => `current ${path}`);

let bench: Workbench;
beforeEach(async () => {
  bench = workbench();
  bench.write("choreography.ts", rightSource);
  await bench.aura("generate");
});
afterEach(() => bench.close());

describe("a current script", () => {
  it("passes the check, which says nothing", async () => {
    expect(await bench.aura("generate", "--check")).toEqual({ code: 0, out: [], errors: [] });
  });

  it("is not written again", async () => {
    bench.age(chair);
    const before = bench.written(chair);
    const current = [chair, voter, protocol, ...ofRoles].map((path) => `current ${path}`);
    expect((await bench.aura("generate")).out).toEqual(current);
    expect(bench.written(chair)).toBe(before);
  });

  it("is the same for a source with other line breaks, or a byte order mark", async () => {
    const inline: readonly [string, string] = [
      "action: count",
      "action: ({ Answer }) => {\n    const all = Answer.length;\n    return all;\n  }",
    ];
    bench.write("choreography.ts", edited(inline));
    await bench.aura("generate");
    const before = bench.read(chair);
    expect(before).toContain("        return all;\n");
    bench.write("choreography.ts", `\uFEFF${edited(inline).replaceAll("\n", "\r\n")}`);
    expect((await bench.aura("generate", "--check")).code).toBe(0);
  });
});

describe("an edit of the choreography", () => {
  it.each([
    [
      "the order of its steps",
      [
        ['"Ask . Answer* . Count"', '"Answer* . Ask . Count"'],
        [`  .broadcast("Ask", { by: "chair", event: Ask, payload: ask, within: 5 })\n`, ""],
        [
          "  .local(",
          `  .broadcast("Ask", { by: "chair", event: Ask, payload: ask, within: 5 })\n  .local(`,
        ],
      ],
    ],
    [
      "a label",
      [
        ['"Ask . Answer* . Count"', '"Ask . Reply* . Count"'],
        ['collect("Answer"', 'collect("Reply"'],
        ['combines: "Answer"', 'combines: "Reply"'],
      ],
    ],
    [
      "an event",
      [
        ["event: Answer", "event: Other"],
        ["Answer, Ask,", "Answer, Ask, Other,"],
      ],
    ],
    ["a deadline", [["reply, atLeast: 2, within: 5", "reply, atLeast: 2, within: 6"]]],
    ["a quorum", [["atLeast: 2", "atLeast: 3"]]],
    ["an action that all run", [["action: count", "action: () => 1"]]],
    ["the abort event", [["abort: AbortPoll", "abort: Ask"]]],
  ] as const)("of %s makes both scripts outdated", async (_, edits) => {
    const before = bench.read(chair);
    bench.write("choreography.ts", edited(...edits));
    expect(await bench.aura("generate", "--check")).toEqual({
      code: 1,
      out: [],
      errors: [
        `${chair} is outdated: run "aura generate".`,
        `${voter} is outdated: run "aura generate".`,
        `${outlines} is outdated: run "aura generate".`,
      ],
    });
    expect(bench.read(chair)).toBe(before);
    const written = [
      `written ${chair}`,
      `written ${voter}`,
      `current ${protocol}`,
      ...currentOfRoles.slice(0, -1),
      `written ${outlines}`,
    ];
    expect((await bench.aura("generate")).out).toEqual(written);
    expect((await bench.aura("generate", "--check")).code).toBe(0);
  });

  it("of one role's action makes that role's script outdated", async () => {
    bench.write("choreography.ts", edited(["payload: reply", "payload: ask"]));
    const { code, errors } = await bench.aura("generate", "--check");
    expect({ code, errors }).toEqual({
      code: 1,
      errors: [`${voter} is outdated: run "aura generate".`],
    });
  });

  it("of comments, layout and names that no script has makes nothing outdated", async () => {
    const text = edited(
      ["Ask . Answer* . Count", "Ask .   Answer* . Count"],
      ["object", "unknown"],
    );
    bench.write("choreography.ts", `// A poll.\n${text.replaceAll(" })\n", ",\n})\n")}`);
    expect(await bench.aura("generate", "--check")).toEqual({ code: 0, out: [], errors: [] });
  });
});

describe("a script that was edited by hand", () => {
  it("is outdated, and written anew", async () => {
    const right = bench.read(voter);
    bench.write(voter, right.replace("5", "500"));
    expect((await bench.aura("generate", "--check")).errors).toEqual([
      `${voter} is outdated: run "aura generate".`,
    ]);
    const written = [
      `current ${chair}`,
      `written ${voter}`,
      `current ${protocol}`,
      ...currentOfRoles,
    ];
    expect((await bench.aura("generate")).out).toEqual(written);
    expect(bench.read(voter)).toBe(right);
  });

  it("is outdated where it is missing", async () => {
    bench.remove(voter);
    expect((await bench.aura("generate", "--check")).code).toBe(1);
    expect(bench.list("generated")).toEqual(
      generatedFiles().filter((name) => name !== "poll.voter.ts"),
    );
  });
});

describe("a script of a role that is no more", () => {
  const renamed = edited(["voter: many", "member: many"], ['by: "voter"', 'by: "member"']);
  const ofMembers = roleModules("poll", ["chair", "member"]).map((name) => `generated/${name}`);

  it("is reported by the check, and stays", async () => {
    bench.write("choreography.ts", renamed);
    expect((await bench.aura("generate", "--check")).errors).toEqual([
      `${chair} is outdated: run "aura generate".`,
      `generated/poll.member.ts is outdated: run "aura generate".`,
      `${protocol} is outdated: run "aura generate".`,
      ...ofMembers.map((path) => `${path} is outdated: run "aura generate".`),
      'generated/poll.voter.protocol.ts is stray: run "aura generate".',
      `${voter} is stray: run "aura generate".`,
    ]);
    expect(bench.list("generated")).toEqual(generatedFiles());
  });

  it("is removed by generate", async () => {
    bench.write("choreography.ts", renamed);
    expect((await bench.aura("generate")).out).toEqual([
      `written ${chair}`,
      "written generated/poll.member.ts",
      `written ${protocol}`,
      ...ofMembers.map((path) => `written ${path}`),
      "removed generated/poll.voter.protocol.ts",
      `removed ${voter}`,
    ]);
    const left = generatedFiles("poll", ["chair", "member"]);
    expect(bench.list("generated")).toEqual(left);
  });

  it("stays where it is another file's, or nobody's", async () => {
    bench.write("other.ts", rightSource.replace('"poll"', '"other"'));
    await bench.aura("generate", "other.ts");
    bench.write("generated/notes.ts", "// An author's own.\n");
    bench.write("generated/folder/choreography.ts", rightSource);
    expect(await bench.aura("generate", "--check")).toEqual({ code: 0, out: [], errors: [] });
    await bench.aura("generate", "choreography.ts");
    expect(bench.list("generated")).toEqual([
      "folder",
      "notes.ts",
      ...generatedFiles("other"),
      ...generatedFiles(),
    ]);
  });
});

it("what the compiler makes of the scripts, beside them, is nobody's stray", async () => {
  for (const path of [chair, voter, protocol]) {
    bench.write(path.replace(".ts", ".js"), bench.read(path));
    bench.write(path.replace(".ts", ".d.ts"), bench.read(path));
  }
  expect(await bench.aura("generate", "--check")).toEqual({ code: 0, out: [], errors: [] });
  const before = bench.list("generated");
  await bench.aura("generate");
  expect(bench.list("generated")).toEqual(before);
  expect(() => expectCurrent(".", bench.folder)).not.toThrow();
});

describe("without file names", () => {
  it("a file of any name is found once it has scripts", async () => {
    bench.remove("choreography.ts");
    bench.remove("generated");
    bench.write("vote/poll.ts", rightSource);
    await bench.aura("generate", "vote/poll.ts");
    const later = edited(["reply, atLeast: 2, within: 5", "reply, atLeast: 2, within: 6"]);
    bench.write("vote/poll.ts", later);
    expect((await bench.aura("generate", "--check")).code).toBe(1);
    await bench.aura("generate");
    expect(bench.read("vote/generated/poll.chair.ts")).toContain("within: 6");
  });

  it("every choreography.ts below the folder is found, but in other people's folders", async () => {
    const text = rightSource;
    for (const folder of ["a/b", "c", "node_modules/d", "dist", "a/generated", ".git"]) {
      bench.write(`${folder}/choreography.ts`, text);
    }
    bench.write("c/poll.ts", text);
    bench.write("e/choreography.ts", "export const none = 1;\n");
    expect((await bench.aura("generate")).out).toEqual([
      "written a/b/generated/poll.chair.ts",
      "written a/b/generated/poll.voter.ts",
      "written a/b/generated/poll.protocol.ts",
      "written c/generated/poll.chair.ts",
      "written c/generated/poll.voter.ts",
      "written c/generated/poll.protocol.ts",
      `current ${chair}`,
      `current ${voter}`,
      `current ${protocol}`,
      ...["a/b", "c"].flatMap((folder) => ofRoles.map((path) => `written ${folder}/${path}`)),
      ...currentOfRoles,
    ]);
  });

  it.each([["generate"], ["generate", "--check"], ["check"]])(
    "%s %s says that it found none, and how to name one",
    async (command, ...options) => {
      bench.remove("generated");
      bench.write("choreography.ts", "export const none = 1;\n");
      const errors = [expect.stringContaining("no choreography was found")];
      expect(await bench.aura(command, ...options)).toEqual({ code: 2, out: [], errors });
      bench.remove("choreography.ts");
      const [error] = (await bench.aura(command, ...options)).errors;
      expect(error).toContain(`Name the file that holds yours: aura ${command} poll.ts`);
    },
  );

  it("a file that is named twice is generated once", async () => {
    expect((await bench.aura("generate", "choreography.ts", "./choreography.ts")).out).toEqual([
      `current ${chair}`,
      `current ${voter}`,
      `current ${protocol}`,
      ...currentOfRoles,
    ]);
  });
});
