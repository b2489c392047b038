/** Reading the ledger of a device that has a passphrase. */
import { existsSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { afterEach, describe, expect, it, vi } from "vitest";
import { inspectLedger, readLedger } from "../../runtime/node.ts";
import type { ReadLedgerOptions } from "../../hosts/device/disk/ledger-readers.ts";
import { aura } from "../codegen/workbench.ts";
import { unpacked } from "./fixture.ts";

afterEach(() => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
});

function phone(format: number) {
  const folder = unpacked(format);
  const expected: { passphrase: string; ledgers: { phone: { events: number } } } = JSON.parse(
    readFileSync(join(folder, "expected.json"), "utf8"),
  );
  const { passphrase, ledgers } = expected;
  return { ledger: join(folder, "phone", "ledger"), passphrase, events: ledgers.phone.events };
}

describe.each<[string, (folder: string, options?: ReadLedgerOptions) => number]>([
  ["inspectLedger", (folder, options) => inspectLedger(folder, options).events],
  ["readLedger", (folder, options) => readLedger(folder, options).ledger.size],
])("%s", (_, count) => {
  it("takes the passphrase from its options, or else from AURA_PASSPHRASE", () => {
    const { ledger, passphrase, events } = phone(2);
    expect(() => count(ledger)).toThrow(/is encrypted. Set AURA_PASSPHRASE, or pass `passphrase`/);
    vi.stubEnv("AURA_PASSPHRASE", "wrong");
    expect(() => count(ledger)).toThrow(/not open with this passphrase.*AURA_PASSPHRASE was used/);
    expect(count(ledger, { passphrase })).toBe(events);
    vi.stubEnv("AURA_PASSPHRASE", passphrase);
    expect(count(ledger)).toBe(events);
  });

  it("follows a link to the ledger, and names a missing vault key", () => {
    const { ledger, passphrase, events } = phone(2);
    const [link, vault] = [join(ledger, "../../link"), join(ledger, "../keys/vault.key")];
    symlinkSync(ledger, link, "junction");
    expect(count(link, { passphrase })).toBe(events);
    rmSync(vault);
    expect(() => count(ledger, { passphrase })).toThrow(/vault\.key/);
    expect(existsSync(vault)).toBe(false);
  });

  it.each([
    [[undefined], "Storage"],
    [[new URL("file:///ledger")], "Storage"],
    [["ledger", null], "InvalidInput"],
    [["ledger", { passphrase: 1234 }], "InvalidInput"],
  ])("refuses the arguments %j", (given, code) => {
    expect(() => void Reflect.apply(count, undefined, given)).toThrow(
      expect.objectContaining({ code }),
    );
  });

  it("ignores a passphrase for a ledger that is not encrypted", () => {
    const { ledger, events } = phone(1);
    vi.stubEnv("AURA_PASSPHRASE", "wrong");
    expect(count(ledger)).toBe(events);
  });
});

it("aura ledger inspect --passphrase asks for it", async () => {
  const { ledger, passphrase, events } = phone(2);
  vi.stubEnv("AURA_PASSPHRASE", "");
  vi.spyOn(process, "stdin", "get").mockImplementation(
    vi.fn().mockReturnValue(Readable.from([`${passphrase}\n`])),
  );
  const { out, errors } = await aura(".", ["ledger", "inspect", ledger, "--passphrase", "--json"]);
  expect([JSON.parse(out.join("")), errors]).toMatchObject([{ events }, ["Passphrase:"]]);
});
