/** The format of an export. Every release must read the stored files, so never write them again. */
import { createHash, scryptSync } from "node:crypto";
import * as Automerge from "@automerge/automerge";
import { xchacha20poly1305 } from "@noble/ciphers/chacha.js";
import { decode } from "cborg";
import { expect, it } from "vitest";
import { readExport, writeExport } from "../../../../hosts/automerge/documents/export-file.ts";
import type { ExportedDocument } from "../../../../hosts/automerge/documents/export-file.ts";
import { TOMBSTONE } from "../../../../hosts/device/documents/part.ts";
import { seededEntropy } from "../../../../runtime/crypto/entropy.ts";
import { passphraseKeyAsync } from "../../../../runtime/crypto/vault.ts";
import fixture from "../../../compat/fixtures/export-1.json" with { type: "json" };

const { passphrase } = fixture;
const [plain, encrypted] = [
  Buffer.from(fixture.plain, "base64"),
  Buffer.from(fixture.encrypted, "base64"),
];
const random = seededEntropy(1, "export");
const parse: (body: Uint8Array) => readonly ExportedDocument[] = decode;
const checksummed = (bytes: Uint8Array) =>
  Buffer.concat([bytes, createHash("sha256").update(bytes).digest()]);

const keyOf = (text: string | undefined) =>
  text === undefined ? undefined : (salt: Uint8Array) => passphraseKeyAsync(text, salt);

function load(documents: readonly ExportedDocument[]) {
  return Object.fromEntries(
    documents.map(({ id, parts, detached }) => [
      `automerge:${id}`,
      [...parts, ...detached].reduce(
        (doc, { data }) => Automerge.loadIncremental(doc, data),
        Automerge.init(),
      ),
    ]),
  );
}

it("the stored files are read", async () => {
  expect(load(await readExport(plain, undefined))).toEqual(fixture.documents);
  expect(load(await readExport(encrypted, keyOf(passphrase.normalize("NFD"))))).toEqual(
    fixture.documents,
  );
});

it("a file can be read as the manual says, without this package", async () => {
  const documents = await readExport(plain, undefined);
  expect(load(parse((await writeExport(documents, undefined, random)).subarray(10, -32)))).toEqual(
    fixture.documents,
  );
  const file = await writeExport(documents, keyOf(passphrase), random);
  const key = scryptSync(passphrase, file.subarray(10, 26), 32, { N: 2 ** 17, maxmem: 2 ** 28 });
  const aad = Buffer.concat([Buffer.from("\0\0\0\x05AURV\x01\0\0\0\x1a"), file.subarray(0, 26)]);
  const body = xchacha20poly1305(key, file.subarray(31, 55), aad).decrypt(file.subarray(55, -32));
  expect(load(parse(body))).toEqual(fixture.documents);
});

it.each([
  ["plain", plain, undefined],
  ["encrypted", encrypted, passphrase],
])("every truncation and flipped byte is noticed: %s", async (_, file, given) => {
  for (const [at, byte] of file.entries()) {
    const what = at < 8 ? "not an export" : "truncated or damaged";
    await expect(readExport(file.subarray(0, at), keyOf(given))).rejects.toThrow(what);
    await expect(readExport(file.with(at, byte ^ 1), keyOf(given))).rejects.toThrow(what);
  }
});

it("a newer version is not called damaged", async () => {
  await expect(readExport(plain.with(8, 2), undefined)).rejects.toThrow(
    expect.objectContaining({ code: "Outdated" }),
  );
});

it.each([
  ["needs a passphrase", encrypted, undefined],
  ["has another passphrase", encrypted, "hunter2"],
  ["has no passphrase", plain, "hunter2"],
])("the error says that the file %s", async (what, file, given) => {
  const message = expect.not.stringContaining("hunter2");
  await expect(readExport(file, keyOf(given))).rejects.toThrow(
    expect.objectContaining({ reason: "WrongPassphrase", what: `the file ${what}`, message }),
  );
});

it.each([
  ["another key derivation", checksummed(encrypted.subarray(0, -32).with(9, 255)), passphrase],
  ["a short salt", checksummed(encrypted.subarray(0, 20)), passphrase],
  ["half a body", checksummed(plain.subarray(0, 99)), undefined],
  [
    "a bad id",
    await writeExport([{ id: "__proto__", parts: [], detached: [] }], undefined, random),
    undefined,
  ],
  [
    "a removal",
    await writeExport([{ id: "abcdefgh", parts: [TOMBSTONE], detached: [] }], undefined, random),
    undefined,
  ],
])("a file with a valid checksum and %s is refused", async (_, file, given) => {
  await expect(readExport(file, keyOf(given))).rejects.toThrow("truncated or damaged");
});
