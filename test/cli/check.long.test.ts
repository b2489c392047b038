/** `aura check`, `aura explain` and `aura import`: word for word, at their places. */
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { fileCases } from "./check-cases.ts";
import { riskText } from "../codegen/protection-cases.ts";
import { edited, rightSource, workbench } from "../codegen/workbench.ts";
import type { Workbench } from "../codegen/workbench.ts";
import { sampled } from "../seed.ts";

let bench: Workbench;
beforeEach(() => {
  bench = workbench();
});
afterEach(() => bench.close());

const wrongSource = edited(['by: "chair"', 'by: "nobody"'], ["atLeast: 2", "atLeast: 0"]);

const scribble = `module shop;

global protocol Shop(role Buyer, role Seller) {
  title(String) from Buyer to Seller;
  choice at Seller {
    offer(int) from Seller to Buyer;
  } or {
    refuse() from Seller to Buyer;
  }
}
`;

/** The shipper is told in one branch only. */
const untold = `module shop;

global protocol Shop(role Buyer, role Seller, role Shipper) {
  choice at Buyer {
    order() from Buyer to Seller;
    ship() from Seller to Shipper;
  } or {
    leave() from Buyer to Seller;
  }
}
`;

const untoldText =
  "'shipper' cannot distinguish 'Order' from 'Leave': in the first it waits for Ship from seller, in the second it is done. Let 'buyer' send 'shipper' a message first in each branch, which tells it the decision and can be empty. The local types of 'shipper': in 'Order', seller?Ship; in 'Leave', nothing.";

describe("aura check", () => {
  it("accepts what is right", async () => {
    bench.write("poll.ts", rightSource);
    bench.write("shop.scr", scribble);
    expect(await bench.aura("check", "poll.ts", "shop.scr")).toEqual({
      code: 0,
      out: ["poll.ts is accepted.", "  poll ends within 10 epochs.", "shop.scr is accepted."],
      errors: [],
    });
    expect(bench.list("generated")).toEqual([]);
  });

  it.each(fileCases)("refuses $name: $code", async ({ path, text, exit, says }) => {
    if (text !== undefined) bench.write(path, text);
    expect(await bench.aura("check", path)).toEqual({ code: exit, out: [says], errors: [] });
  });

  it("names every broken rule with its step", async () => {
    bench.write("poll.ts", wrongSource);
    expect(await bench.aura("check", "poll.ts")).toEqual({
      code: 1,
      out: [
        "poll.ts:10:14: step Ask: 'nobody' is not a role of poll. Name one of: chair, voter. (AURA1104)",
        'poll.ts:11:12: step Answer: atLeast is 0, and a wait needs at least one author. Give a positive integer, the name of a parameter, or "all". (AURA1701)',
      ],
      errors: [],
    });
  });

  it("prints as the compiler does", async () => {
    bench.write("poll.ts", wrongSource);
    bench.write("right.ts", rightSource.replace('"poll"', '"right"'));
    expect(await bench.aura("check", "--format", "tsc", "poll.ts", "right.ts")).toEqual({
      code: 1,
      out: [
        "poll.ts(10,14): error AURA1104: 'nobody' is not a role of poll. Name one of: chair, voter.",
        'poll.ts(11,12): error AURA1701: atLeast is 0, and a wait needs at least one author. Give a positive integer, the name of a parameter, or "all".',
      ],
      errors: [],
    });
  });

  it("shows both branches that a role cannot tell apart", async () => {
    bench.write("shop.scr", untold);
    expect(await bench.aura("check", "shop.scr")).toEqual({
      code: 1,
      out: [
        `shop.scr:4:3: step Order | Leave: ${untoldText} (AURA1304)`,
        "  also at shop.scr:4:19",
        "  also at shop.scr:7:8",
      ],
      errors: [],
    });
  });

  it("prints one JSON array, and goes on after what cannot be read", async () => {
    bench.write("poll.ts", wrongSource);
    bench.write("shop.scr", untold);
    bench.write("right.ts", rightSource.replace('"poll"', '"right"'));
    const { code, out, errors } = await bench.aura(
      ...["check", "--json", "nowhere.scr", "./poll.ts", "shop.scr", "right.ts"],
    );
    expect({ code, errors, lines: out.length }).toEqual({ code: 2, errors: [], lines: 1 });
    expect(JSON.parse(out.join("\n"))).toEqual([
      {
        file: "nowhere.scr",
        accepted: false,
        diagnostics: [
          {
            code: "AURA1804",
            message: "there is no such file. Name a text file that can be read.",
            places: [{ file: "nowhere.scr", line: 1, column: 1 }],
          },
        ],
      },
      {
        file: "./poll.ts",
        accepted: false,
        diagnostics: [
          {
            code: "AURA1104",
            message: "'nobody' is not a role of poll. Name one of: chair, voter.",
            role: "nobody",
            step: "Ask",
            places: [{ file: "./poll.ts", line: 10, column: 14 }],
          },
          {
            code: "AURA1701",
            message:
              'atLeast is 0, and a wait needs at least one author. Give a positive integer, the name of a parameter, or "all".',
            step: "Answer",
            places: [{ file: "./poll.ts", line: 11, column: 12 }],
          },
        ],
      },
      {
        file: "shop.scr",
        accepted: false,
        diagnostics: [
          {
            code: "AURA1304",
            message: untoldText,
            role: "shipper",
            step: "Order | Leave",
            places: [
              { file: "shop.scr", line: 4, column: 3 },
              { file: "shop.scr", line: 4, column: 19 },
              { file: "shop.scr", line: 7, column: 8 },
            ],
          },
        ],
      },
      {
        file: "right.ts",
        accepted: true,
        choreographies: [{ name: "right", endsWithin: "10" }],
        diagnostics: [],
      },
    ]);
  });

  it("lists warnings in JSON apart from the diagnostics", async () => {
    bench.write("poll.ts", riskText("AURA1433"));
    const { code, out } = await bench.aura("check", "--json", "poll.ts");
    expect(code).toBe(0);
    const warning = expect.stringMatching(/^poll.ts:7:6: step Next: .*\(AURA1433\)$/);
    expect(JSON.parse(out.join("\n"))).toMatchObject([
      { accepted: true, diagnostics: [], warnings: [warning] },
    ]);
  });

  it("finds every choreography.ts below a folder, or below here", async () => {
    bench.write("a/choreography.ts", rightSource);
    bench.write("b/c/choreography.ts", wrongSource);
    bench.write("b/other.ts", wrongSource);
    const here = await bench.aura("check", "--format", "tsc");
    expect(here.code).toBe(1);
    expect(here.out.map((line) => line.split("(")[0])).toEqual(
      Array.from({ length: 2 }, () => "b/c/choreography.ts"),
    );
    expect((await bench.aura("check", "a")).out).toEqual([
      "a/choreography.ts is accepted.",
      "  poll ends within 10 epochs.",
    ]);
    expect((await bench.aura("check", "a", "a/choreography.ts")).out).toHaveLength(2);
  });

  it("passes over a file without a choreography, unless it is named", async () => {
    bench.write("a/choreography.ts", rightSource);
    bench.write("b/choreography.ts", "export const notes = [];");
    expect((await bench.aura("check")).out).toEqual([
      "a/choreography.ts is accepted.",
      "  poll ends within 10 epochs.",
    ]);
    expect((await bench.aura("check", "b/choreography.ts")).code).toBe(1);
  });

  it("accepts the choreographies of the house", async () => {
    expect(
      await bench.aura(
        "check",
        // codegen/protection.long.test.ts checks all three folders.
        ...sampled(1, ["protocols", "examples", "test/fixtures/protocols"]).map(
          (each) => `${process.cwd()}/${each}`,
        ),
      ),
    ).toMatchObject({
      code: 0,
      errors: [],
    });
  });

  it("refuses a format that is none", async () => {
    expect((await bench.aura("check", "--format", "xml")).code).toBe(2);
  });
});

describe("aura explain", () => {
  it("says what a rule means", async () => {
    expect(await bench.aura("explain", "AURA1017")).toEqual({
      code: 0,
      out: [
        "AURA1017 (notation): A choice or parallel has at least two parts.",
        "",
        "Add another branch or block, or remove the brackets.",
        "",
        "Example fix (… stands for the other options):",
        "",
        '- session: "Ask . { Yes }"',
        '+ session: "Ask . Yes"',
        '  .broadcast("Ask", { by: "clerk", … })',
        '  .broadcast("Yes", { by: "chair", … })',
      ],
      errors: [],
    });
    expect((await bench.aura("explain", "aura1017")).code).toBe(0);
  });

  it.each([
    ["AURA1021", "AURA1020"],
    ["1402", "AURA1402"],
    ["order", "AURA1001"],
  ])("knows no %s", async (code, near) => {
    expect(await bench.aura("explain", code)).toEqual({
      code: 2,
      out: [],
      errors: [`there is no rule ${code}. Name one that aura check prints, such as ${near}.`],
    });
  });
});

describe("aura import", () => {
  it("prints a choreography", async () => {
    bench.write("shop.scr", scribble);
    const { code, out, errors } = await bench.aura("import", "shop.scr");
    expect({ code, errors }).toEqual({ code: 0, errors: [] });
    expect(out.join("\n")).toContain('.choice("Offer | Refuse", {');
    bench.write("shop.ts", out.join("\n"));
    expect((await bench.aura("check", "shop.ts")).out).toEqual([
      "shop.ts is accepted.",
      "  shop ends within 200 epochs.",
    ]);
  });

  it("writes a file", async () => {
    bench.write("shop.scr", scribble);
    expect(await bench.aura("import", "shop.scr", "-o", "shop.ts")).toEqual({
      code: 0,
      out: ["written shop.ts"],
      errors: [],
    });
    expect(bench.read("shop.ts")).toContain("export const shop = choreography(");
  });

  it("writes nothing that breaks a rule, unless it is told to", async () => {
    bench.write("shop.scr", untold);
    expect(await bench.aura("import", "shop.scr", "-o", "shop.ts")).toEqual({
      code: 1,
      out: [],
      errors: [
        `shop.scr:4:3: step Order | Leave: ${untoldText} (AURA1304)`,
        "  also at shop.scr:4:19",
        "  also at shop.scr:7:8",
      ],
    });
    expect(bench.list(".")).toEqual(["shop.scr"]);
    expect((await bench.aura("import", "shop.scr", "-o", "shop.ts", "--no-check")).code).toBe(0);
    expect(bench.list(".")).toEqual(["shop.scr", "shop.ts"]);
  });

  it("asks which of several protocols is meant", async () => {
    const second = scribble.slice(scribble.indexOf("global")).replace("Shop", "Stall");
    bench.write("shop.scr", scribble + second);
    expect(await bench.aura("import", "shop.scr")).toEqual({
      code: 2,
      out: [],
      errors: ["shop.scr holds 2 global protocols. Choose with --protocol: Shop, Stall."],
    });
    expect((await bench.aura("import", "shop.scr", "--protocol", "Stall")).code).toBe(0);
  });

  it("tells a file that is no Scribble from one that is not there", async () => {
    bench.write("shop.scr", "choreography");
    expect((await bench.aura("import", "shop.scr")).code).toBe(1);
    expect(await bench.aura("import", "nowhere.scr")).toEqual({
      code: 2,
      out: [],
      errors: ["nowhere.scr: there is no such file. Name a text file that can be read."],
    });
    bench.write("out/here.txt", "");
    bench.write("shop.scr", scribble);
    expect((await bench.aura("import", "shop.scr", "-o", "out")).code).toBe(2);
  });
});
