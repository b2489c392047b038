/** A secret that is typed in the wrong place is not repeated, and is put to no other use. */
import { readdirSync } from "node:fs";
import { Readable } from "node:stream";
import { afterEach, expect, it, vi } from "vitest";
import { temporaryFolder } from "../agent/relay/harness.ts";
import { aura } from "../codegen/workbench.ts";

afterEach(() => (vi.restoreAllMocks(), vi.unstubAllEnvs()));

it.each([
  ["ledger inspect --passphrase sesame", "without a value"],
  ["receipt --passphrase sesame .", "without a value"],
  ["explore --passphrase sesame", "without a value"],
  ["device create --passphrase sesame", "without a value"],
  ["device join --passphrase sesame phone code", "without a value"],
  ["ledger inspect . --passphrase=sesame", "unknown option '--passphrase=…'"],
  ["ledger inspect . --passphrase=it's\nsesame", "unknown option '--passphrase=…'"],
  ["relay --databse=postgres://aura:sesame@localhost/db", "unknown option '--databse=…'"],
])("aura %j", async (line, advice) => {
  const folder = temporaryFolder();
  vi.stubEnv("AURA_PASSPHRASE", "");
  vi.spyOn(process, "stdin", "get").mockImplementation(
    vi.fn().mockReturnValue(Readable.from(["sesame\nsesame\n"])),
  );
  const { code, out, errors } = await aura(folder, line.split(" "));
  expect([code, errors, readdirSync(folder)]).toEqual([2, [expect.stringContaining(advice)], []]);
  expect([...out, ...errors].join()).not.toContain("sesame");
});
