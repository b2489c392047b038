/** Every run of a small world, from the command line. */
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { aura, workbench } from "../codegen/workbench.ts";
import type { Workbench } from "../codegen/workbench.ts";

let bench: Workbench;
beforeEach(() => {
  bench = workbench();
});
afterEach(() => bench.close());

const verify = (folder: string, ...args: readonly string[]) =>
  aura(process.cwd(), ["verify", `${folder}/choreography.ts`, ...args]);

describe("aura verify", () => {
  it("prints a row for each world", async () => {
    expect(
      await verify("test/fixtures/protocols/protected-update", "--devices", "1,2", "--faults", "1"),
    ).toEqual({
      code: 0,
      out: [
        "protocol          devices   crashes  timeouts  states  verdict",
        "protected-update  1 reader  1        any       306     holds",
        "protected-update  2 reader  1        any       4373    holds",
      ],
      errors: [],
    });
  });

  it("shows the shortest run that goes wrong, and a diagram of it", async () => {
    expect(
      await verify("examples/11-diffie-hellman", "--faults", "1", "--timeouts", "none"),
    ).toEqual({
      code: 1,
      out: [
        "protocol        devices   crashes  timeouts  states  verdict",
        "diffie-hellman  one each  1        none      9       violated: every device ends",
        "",
        'diffie-hellman: counterexample to "every device ends":',
        "  1. alice crashes",
        expect.stringMatching(
          /^Explore: aura explore examples\/11-diffie-hellman\/choreography.ts --replay told\./,
        ),
        "",
        "sequenceDiagram\n  participant d0 as alice\n  participant d1 as bob\n  participant Ledger\n  Note over d0: crashes",
      ],
      errors: [],
    });
  });

  it("says if only the check of compensation has reached the limit", async () => {
    const { code, errors } = await verify("test/fixtures/protocols/saga", "--limit", "200");
    expect([code, errors]).toEqual([3, [expect.stringContaining("The other properties hold")]]);
  });

  it("says what it did not look at, and what never happens", async () => {
    const partly = await verify("test/fixtures/protocols/adder", "--faults", "0", "--limit", "10");
    expect(partly.out[1]).toMatch(/not exhaustive: stopped after 1\d states$/);
    const { out, code } = await verify(
      "test/fixtures/protocols/two-phase-commit",
      "--devices",
      "9",
      "--faults",
      "0",
      "--json",
    );
    const [trial]: unknown[] = JSON.parse(out.join("\n"));
    expect(code).toBe(0);
    expect(trial).toMatchObject({ holds: true, isExhaustive: true, devices: { participant: 9 } });
  });

  it("writes the world for SPIN", async () => {
    const target = `${bench.folder}/world.pml`;
    expect((await verify("examples/11-diffie-hellman", "--promela", target)).out).toEqual([
      `written ${target}`,
    ]);
    expect(bench.read("world.pml")).toContain("active proctype world()");
  });

  it.each([
    [
      ["--faults", "x"],
      "'x' is not a number from 0 to 999999999. Give whole numbers, with commas between them.",
    ],
    [
      ["--param", "quorum=4", "--devices", "3"],
      "'Grant' waits for 4 of 3 devices. Raise --devices, or lower the quorum with --param.",
    ],
  ])("refuses %j", async (args, message) => {
    expect(await verify("test/fixtures/protocols/lock", ...args)).toEqual({
      code: 2,
      out: [],
      errors: [message],
    });
  });
});
