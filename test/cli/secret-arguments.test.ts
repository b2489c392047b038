/** A secret that is typed in the wrong place is not repeated, and is put to no other use. */
import { readFileSync, readdirSync } from "node:fs";
import { Readable } from "node:stream";
import { afterEach, expect, it, vi } from "vitest";
import { createAccount, joinAccount } from "../../hosts/device/index.ts";
import { readJson } from "../../cli/flags/json.ts";
import { selfSigned } from "../hosts/relay/certificate.ts";
import { relayWith, temporaryFolder } from "../hosts/relay/harness.ts";
import { aura } from "../codegen/workbench.ts";
import { testWith } from "../tools.ts";

afterEach(() => (vi.restoreAllMocks(), vi.unstubAllEnvs()));

it.each([
  ["ledger inspect --passphrase sesame", "without a value"],
  ["receipt --passphrase sesame .", "without a value"],
  ["explore --passphrase sesame", "without a value"],
  ["device create --passphrase sesame", "without a value"],
  ["device join --passphrase sesame phone code", "without a value"],
  ["device recover phone sesame sesame --relay ws://relay.invalid", "shell's history"],
  ["device recover phone --relay ws://relay.invalid", "words 1, 2 are not"],
  ["ledger inspect . --passphrase=sesame", "unknown option '--passphrase=…'"],
  ["ledger inspect . --passphrase=it's\nsesame", "unknown option '--passphrase=…'"],
  ["relay --databse=postgres://aura:sesame@localhost/db", "unknown option '--databse=…'"],
  ["relay --folder postgres://aura:sesame@localhost/db", "Pass it as database"],
  ["relay list --folder postgres://aura:sesame@localhost/db", "Pass it as database"],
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

it("a token, URL or code in place of a name is not repeated", async () => {
  const { url, credentials } = await relayWith();
  const [token, home] = [new URL(url).pathname.slice(1), { folder: temporaryFolder() }];
  await expect(credentials.revoke(token)).rejects.toThrow(/^no credential has that name, which/);
  await expect(createAccount(home, url)).rejects.toThrow(
    /^<\d+ characters> is not a valid device name/,
  );
  await expect(joinAccount(home, `aura:${token}`, "phone")).rejects.toThrow(
    /^<\d+ characters> is not/,
  );
  await expect(createAccount(home, "Ada")).rejects.toThrow(/^"Ada" is not a valid device name/);
});

it("JSON after an @ is not repeated as a file's name", () => {
  expect(() => readJson("--inputs", '@{"key":"sesame"}', ".")).toThrow(
    /^--inputs has JSON after its @\. Leave out/,
  );
});

testWith("openssl")("a TLS key in place of its file is not repeated", async () => {
  const { cert, key } = await selfSigned(temporaryFolder());
  const body = readFileSync(key, "utf8")
    .replaceAll(/-----.*\n/g, "")
    .replaceAll("\n", " ");
  const { errors } = await aura(temporaryFolder(), [
    "relay",
    "--tls-cert",
    cert,
    "--tls-key",
    body,
  ]);
  expect(errors).toEqual([expect.stringMatching(/^--tls-key does not name a file/)]);
});
