/** The digests of instances, and the fragments that the generator cannot expand. */
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { workbench } from "./workbench.ts";
import type { Workbench } from "./workbench.ts";

let bench: Workbench;
beforeEach(() => void (bench = workbench()));
afterEach(() => bench.close());

interface Parts {
  readonly top?: string;
  readonly parameters?: string;
  readonly body?: string;
  readonly name?: string;
  readonly options?: string;
  readonly given?: string;
}

function write({ top = "", parameters = "schema, say", body = "", ...parts }: Parts): void {
  const { name = '"tell"', options = "payload: say", given = 'z.string(), () => "hi"' } = parts;
  bench.write(
    "p.ts",
    `import { choreography, everyone, one } from "aura-choreography";
import { z } from "zod";
${top}
function tell(${parameters}) {
  ${body}
  return choreography(${name}, { roles: { a: one, b: one }, session: "Say", within: 5 })
    .broadcast("Say", { by: "a", schema, ${options} })
    .returns("Say");
}
export const told = tell(${given});`,
  );
}

async function digestWith(parts: Parts): Promise<string | undefined> {
  write(parts);
  expect(await bench.aura("generate", "p.ts")).toMatchObject({ code: 0, errors: [] });
  const script = bench.read("generated/tell-told.b.ts");
  expect(script).not.toContain("legacyDigest");
  return /digest: "(\w+)"/.exec(script)?.[1];
}

describe("an instance's digest", () => {
  it("changes with each argument, and with the code that an argument reaches", async () => {
    const variants: readonly Parts[] = [
      {},
      { given: 'z.string().max(9), () => "hi"' },
      { given: 'z.string(), () => "ho"' },
      { given: 'z.string(), () => "hi", 1' },
      { top: "const word = () => 'a';", given: "z.string(), word" },
      { top: "const word = () => 'b';", given: "z.string(), word" },
    ];
    const digests = [];
    for (const parts of variants) digests.push(await digestWith(parts));
    expect(new Set(digests).size).toBe(variants.length);
  });

  it("stays after a change of layout, or of one role's code in the fragment", async () => {
    const first = await digestWith({});
    expect(await digestWith({ given: "z.string( ),\n /* a */ () => 'hi'," })).toBe(first);
    expect(await digestWith({ options: "payload: () => say().trim()" })).toBe(first);
  });
});

describe("the generator", () => {
  it.each<readonly [Parts, string, Parts]>([
    [
      { body: "let n = 1;" },
      "p.ts:5:3: the fragment 'tell' does more than",
      { body: "const n = 1;" },
    ],
    [{ parameters: "schema, ...[say]" }, "p.ts:4:23: a fragment's arguments cannot be matched", {}],
    [{ given: "...[z.string(), String]" }, "p.ts:10:26: a fragment's arguments cannot be", {}],
    [{ name: "String(1)" }, "p.ts:6:23: the name of the fragment's choreography is not known", {}],
    [
      { top: "const said = new Set();", given: "z.string(), () => String(said.size)" },
      "p.ts:10:51: 'said' is local to this file",
      { top: "export const said = new Set();", given: "z.string(), () => String(said.size)" },
    ],
    [
      {
        parameters: "schema, state",
        options: "payload: () => `${state.n++}`",
        given: "z.string(), { n: 1 }",
      },
      "the fragment assigns to its argument 'state.n'",
      { options: "payload: ({ device }) => `${device.n++}`" },
    ],
    [
      { options: "within: say", given: "z.string(), 0" },
      "p.ts:7:16",
      { options: "within: say", given: "z.string(), 1" },
    ],
    [
      { options: "within: say", given: "z.string(), () => Date.now()" },
      "p.ts:10:44, protocol tell-told, step Say: this function must give the same result",
      { options: "within: say", given: "z.string(), () => 9" },
    ],
  ])("refuses %j at the author's line, and its advice works", async (wrong, says, right) => {
    write(wrong);
    const { code, errors } = await bench.aura("generate", "p.ts");
    expect(code).toBe(1);
    expect(errors.join("\n")).toContain(says);
    write(right);
    expect((await bench.aura("generate", "p.ts")).code).toBe(0);
  });

  it.each([
    ["k < 1", "0", "1"],
    ["k < 1", "-2", "2"],
    ["!Number.isInteger(k) || k > most", "1.5", "9"],
    ["!Number.isInteger(k) || k > most", "most + 1", "most"],
    ["k !== undefined && k % 2 === 0", "4", "undefined"],
    ['k === ""', '""', "String(1)"],
  ])("applies the fragment's check %s to %s", async (condition, wrong, right) => {
    const generated = (k: string) => {
      const body = `if (${condition}) throw new Error("no");`;
      const given = `z.string(), () => "hi", ${k}`;
      write({ top: "export const most = 9;", parameters: "schema, say, k", body, given });
      return bench.aura("generate", "p.ts");
    };
    expect((await generated(wrong)).errors.join("\n")).toContain(
      `p.ts:10:21: the fragment 'tell' throws for these arguments, at its check '${condition}' on line 5`,
    );
    expect((await generated(right)).code).toBe(0);
  });

  it.each([
    ["outer(0)", "outer(1)"],
    ["calling(0)", "calling(1)"],
  ])("applies the check of a fragment inside %s", async (wrong, right) => {
    const generated = (instance: string) => {
      bench.write(
        "p.ts",
        `import { choreography, one } from "aura-choreography";
export function inner(n) {
  if (n < 2) throw new Error("no");
  return choreography("inner", { roles: { a: one }, session: "Nap" }).wait("Nap", { at: "a", epochs: n }).returns("nothing");
}
export const outer = (n) => inner(n + 1);
export const calling = (n) => choreography("calling", { roles: { a: one }, session: "In" })
  .call("In", { choreography: outer(n), roles: { a: "a" }, params: () => ({}) }).returns("nothing");
export const p = ${instance};`,
      );
      return bench.aura("generate", "p.ts");
    };
    expect((await generated(wrong)).errors.join("\n")).toContain("at its check 'n < 2'");
    expect(await generated(right)).toMatchObject({ code: 0, errors: [] });
  });

  it("refuses a fragment that calls itself", async () => {
    bench.write(
      "p.ts",
      `import { choreography, one } from "aura-choreography";
export const deep = (n) => choreography("deep", { roles: { a: one }, session: "In" })
  .call("In", { choreography: deep(n - 1), roles: { a: "a" }, params: () => ({}) }).returns("nothing");
export const p = deep(2);`,
    );
    const { errors } = await bench.aura("generate", "p.ts");
    expect(errors.join("\n")).toContain("p.ts:3:31: the fragment 'deep' calls itself");
  });

  it("warns of milliseconds that an argument passes", async () => {
    write({ options: "within: say", given: "z.string(), 30_000" });
    const { out, errors } = await bench.aura("generate", "p.ts");
    expect([...out, ...errors].join("\n")).toContain("AURA1606");
  });
});
