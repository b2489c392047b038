/** SPIN, given the same worlds, comes to the same verdicts, over as many states. */
import { execFile } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { describe, expect, it } from "vitest";
import { promelaOf } from "../../../runtime/verify/promela.ts";
import { verify } from "../../../runtime/verify/verify.ts";
import type { VerifyOptions } from "../../../runtime/verify/verify.ts";
import { ModelSetting } from "../../../runtime/verify/model-setting.ts";
import { testWith } from "../../tools.ts";
import { withOptions } from "./fixtures.ts";
import { calm, offer, worlds } from "./worlds.ts";

const test = testWith("SPIN", "gcc");

/** Runs SPIN over a model: how many states it stored, and whether it found a violation. */
async function spin(model: string) {
  const folder = mkdtempSync(join(tmpdir(), "aura-spin-"));
  const run = async (tool: string, ...args: readonly string[]) =>
    (await promisify(execFile)(tool, args, { cwd: folder })).stdout;
  try {
    writeFileSync(join(folder, "world.pml"), model);
    await run("spin", "-a", "world.pml");
    await run("gcc", "-O0", "-DSAFETY", "-DNOREDUCE", "-w", "-o", "pan", "pan.c");
    const report = await run(join(folder, "pan"), "-c0", "-m100000");
    const number = (pattern: RegExp) => Number(pattern.exec(report)?.[1]);
    return { states: number(/(\d+) states, stored/), errors: number(/errors: (\d+)/) };
  } finally {
    rmSync(folder, { recursive: true });
  }
}

describe("SPIN", { concurrent: true }, () => {
  it("is given a model with an option for each move", () => {
    expect(promelaOf(new ModelSetting(offer, calm), 0)).toMatchInlineSnapshot(`
      "/* 0: alice, 1: bob */
      #define BUSY ((s[0] == 0) || (s[1] == 2 && (has[0]) >= 1) || (s[1] == 2 && (has[2]) >= 1) || (s[1] == 2 && (has[2]) >= 1))
      #define LATE (false)
      int s[2]; bool over[2]; byte crashed;
      bool has[4]; short says[2];
      bool stuck;

      active proctype world() {
        d_step { s[0] = 0; s[1] = 2; }
        do
        :: d_step { s[0] == 0 -> s[0] = 1; has[0] = true; over[0] = true; }
        :: d_step { s[1] == 2 && (has[0]) >= 1 -> s[1] = 3; over[1] = true; }
        :: d_step { s[1] == 2 && (has[2]) >= 1 -> s[1] = 4; has[3] = true; over[1] = true; }
        :: d_step { s[1] == 2 && (has[2]) >= 1 -> s[1] = 4; has[3] = true; over[1] = true; }
        :: d_step { !(over[0] && over[1]) && !BUSY && !LATE -> assert(stuck) }
        :: over[0] && over[1] -> break
        od
      }
      "
    `);
  });

  test.each([...worlds, ...withOptions])("agrees on $name", async ({ scripts, options }) => {
    const all: VerifyOptions = {
      ...options,
      reductions: { order: false, symmetry: false, dead: false },
    };
    const { counterexamples, states, ends } = verify(scripts, all);
    const found = await spin(promelaOf(new ModelSetting(scripts, all), all.faults));
    expect(found.errors > 0).toBe(counterexamples.length > 0);
    // SPIN's process begins before the world does, and where all have ended it stops, and is gone.
    expect(found.states).toBe(1 + states + 2 * ends);
  });
});
