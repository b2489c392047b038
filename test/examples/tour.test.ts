/** The first part of `npm start` prints what the compiler and the generator make of its source. Reads dist/. */
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it, vi } from "vitest";
import { DKD, tour } from "../../examples/tour/tour.ts";
import manifest from "../../package.json" with { type: "json" };
import { coordinator } from "../../protocols/dkd/generated/dkd.coordinator.ts";
import { participant } from "../../protocols/dkd/generated/dkd.participant.ts";
import { root } from "../tidy/source.ts";

const source = readFileSync(join(root, DKD), "utf8");
const scratch = mkdtempSync(join(tmpdir(), "aura-tour-test-"));
beforeAll(() => void vi.stubEnv("TMPDIR", scratch));
afterAll(() => {
  vi.unstubAllEnvs();
  rmSync(scratch, { recursive: true });
});

function outputOf(text: string): string {
  const lines: string[] = [];
  tour(text, (line) => void lines.push(line));
  return lines.join("\n");
}

it("shows the session type, the refusal and the scripts that devices run, before the account", () => {
  // npm appends its arguments to the last command.
  const [, program = ""] =
    /node (\S+) && node dist\/examples\/14-account\/main\.js$/.exec(manifest.scripts.start) ?? [];
  const { stdout, stderr, status } = spawnSync(process.execPath, [join(root, program)], {
    cwd: scratch,
    encoding: "utf8",
  });
  expect({ stderr, status }).toEqual({ stderr: "", status: 0 });
  expect(readdirSync(scratch), "files left behind").toEqual([]);
  const [, session = "", refusal = "", scripts = ""] = stdout.split(/^\d\. /m);
  expect(session).toContain("Commit*? . Approve{participant} . Reveal*");
  expect(refusal.match(/error TS.*/g)).toEqual([
    `error TS2345: Argument of type '"Reveal"' is not assignable to parameter of type '"Commit"'.`,
  ]);
  expect(scripts.match(/(?<=^ {5})\w.*/gm)).toEqual(
    [...coordinator.steps, ...participant.steps].map(({ instruction, label }): unknown =>
      expect.stringMatching(`^${instruction} .*${label}`),
    ),
  );
});

it("follows an edit of the choreography", () => {
  const output = outputOf(source.replaceAll(/\bFinalize\b/g, "Close"));
  expect(output).toContain("Aggregate . Close");
  expect(output).toMatch(/AwaitEvent +Close: wait for coordinator/);
});

it("fails if the compiler accepts the swapped steps", () => {
  expect(() => outputOf(`// @ts-nocheck\n${source}`)).toThrow("tsc accepted a reveal");
  expect(readdirSync(scratch), "files left behind").toEqual([]);
});

it("fails if the compiler refuses the original too", () => {
  expect(() => outputOf(source.replace('by: "coordinator"', 'by: "nobody"'))).toThrow(
    "tsc refused the original",
  );
});
