/** The log of a session's secrets, as its writer and other processes see it. */
import { expect, it } from "vitest";
import type { SecretEdit } from "../../../hosts/server/store/session-row.ts";
import { SessionSecrets } from "../../../hosts/server/store/session-secrets.ts";

const NAMES = ["record", "page", "gone"];

function secretsFrom(log: readonly (readonly SecretEdit[])[]): SessionSecrets {
  const secrets = new SessionSecrets(() => undefined);
  secrets.apply(log.flat());
  return secrets;
}

it("stays small when a secret is replaced often, and brings a process up to date from any version", () => {
  const writer = secretsFrom([]);
  const { erasable } = writer;
  const written: (readonly SecretEdit[])[] = [];
  let first = 0;
  for (let version = 0; version < 60; version += 1) {
    void erasable.save("record", new Uint8Array(10_000).fill(version));
    void erasable.save("page", new Uint8Array(version + 1));
    if (version === 0) void erasable.save("gone", new Uint8Array(1));
    if (version === 5) void erasable.erase("gone");
    const { isWasteful } = writer;
    const edits = writer.edits();
    written.push(edits);
    writer.apply(edits);
    if (!isWasteful) continue;
    writer.forgetWaste();
    first = version;
  }
  expect(written.length - first).toBeLessThan(16);
  expect(written.filter((edits) => edits.length === NAMES.length).length).toBeLessThan(8);
  const hexOf = (secrets: SessionSecrets) =>
    NAMES.map((name) => secrets.load(name)).map(
      (each) => each && Buffer.from(each).toString("hex"),
    );
  for (let known = 0; known <= written.length; known += 1) {
    const log = written.filter((_, version) => version < known || version >= first);
    expect(hexOf(secretsFrom(log))).toEqual(hexOf(writer));
  }
  expect(writer.snapshot().map(([name]) => name)).toEqual(["record", "page"]);
});
