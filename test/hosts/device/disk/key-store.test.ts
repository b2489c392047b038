import { mkdtempSync, readFileSync, readdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { seededEntropy } from "../../../../runtime/crypto/entropy.ts";
import { KeyStore } from "../../../../hosts/device/index.ts";
import { drawDeviceSecrets } from "../../../../runtime/index.ts";
import { nodeFileAccess } from "../../../../runtime/platform/node/index.ts";
import { failure } from "../../../runtime/ledger/fixtures.ts";

let folder = "";

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "aura-keys-"));
});

afterEach(() => rmSync(folder, { recursive: true, force: true }));

const open = (seed = "store") => new KeyStore({ folder, random: seededEntropy(seed) });

const secret = { id: "phone", key: Uint8Array.from({ length: 32 }, (_, i) => 200 + (i % 50)) };

describe("a key store", () => {
  test("gives back what was saved, after it is opened again too", () => {
    open().save("device", secret);
    expect(open("another draw").load("device")).toEqual(secret);
    expect(open().has("device")).toBe(true);
    expect(open().has("other")).toBe(false);
  });

  test("takes the secrets of a device as they were drawn", () => {
    const secrets = drawDeviceSecrets(seededEntropy("device"));
    open().save("device", secrets);
    expect(open().load("device")).toEqual(secrets);
  });

  test("keeps nothing readable, in files that only their owner can read", () => {
    open().save("device", secret);
    for (const name of readdirSync(folder)) {
      const bytes = readFileSync(join(folder, name));
      expect(bytes.includes(Buffer.from(secret.key)), name).toBe(false);
      expect(bytes.includes("phone"), name).toBe(false);
      expect(statSync(join(folder, name)).mode & 0o077, name).toBe(0);
    }
  });

  test("leaves no temporary file behind", () => {
    open().save("device", secret);
    expect(readdirSync(folder).toSorted()).toEqual(["device.sealed", "vault.key"]);
  });

  test("touches no file until something is saved", () => {
    expect(open().has("device")).toBe(false);
    expect(readdirSync(folder)).toEqual([]);
  });

  test("names the file that is missing", () => {
    const { code, message } = failure(() => open().load("device"));
    expect(code).toBe("Storage");
    expect(message).toContain(join(folder, "device.sealed"));
  });

  test.each([0, 5, 40, 60])("refuses a file changed at byte %i, and names it", (at) => {
    const store = open();
    store.save("device", secret);
    const path = join(folder, "device.sealed");
    const bytes = readFileSync(path);
    bytes[at] = (bytes[at] ?? 0) ^ 1;
    writeFileSync(path, bytes);
    const { code, message } = failure(() => store.load("device"));
    expect(code).toBe("Storage");
    expect(message).toContain(path);
  });

  test("refuses a file that was put under another name", () => {
    const store = open();
    store.save("device", secret);
    writeFileSync(join(folder, "share.sealed"), readFileSync(join(folder, "device.sealed")));
    expect(failure(() => store.load("share")).code).toBe("Storage");
  });

  test("refuses a key file that is damaged", () => {
    writeFileSync(join(folder, "vault.key"), new Uint8Array(31));
    expect(failure(() => open().save("device", secret)).code).toBe("Storage");
  });

  test("makes no other key where its own is gone", () => {
    open().save("device", secret);
    const key = readFileSync(join(folder, "vault.key"));
    rmSync(join(folder, "vault.key"));
    expect(failure(() => open("later").save("device", "other")).message).toContain("is missing");
    writeFileSync(join(folder, "vault.key"), key);
    expect(open("later").load("device")).toEqual(secret);
  });

  test("saves nothing that it could not read again", () => {
    const store = open();
    store.save("device", secret);
    expect(() => store.save("device", new Uint8Array(1 << 20))).toThrow("at most");
    expect(store.load("device")).toEqual(secret);
  });

  test("erases a secret, and what a crash has left of it", () => {
    const store = open();
    store.save("device", secret);
    store.save("share", secret);
    writeFileSync(join(folder, "device.sealed.1234.tmp"), "half");
    store.erase("device");
    store.erase("device");
    expect(readdirSync(folder).toSorted()).toEqual(["share.sealed", "vault.key"]);
  });

  test("erases what a crash has left before the folder was reserved, or after that ended", () => {
    const store = open();
    store.save("device", secret);
    const leaveAndErase = (): string[] => {
      writeFileSync(join(folder, "share.sealed.1234.tmp"), "half");
      store.erase("device");
      store.erase("share");
      store.erase("share");
      return readdirSync(folder);
    };
    const release = store.reserve();
    expect(leaveAndErase()).toEqual(["vault.key"]);
    release();
    expect(leaveAndErase()).toEqual(["vault.key"]);
  });

  test("does not list a reserved folder again", () => {
    const list = vi.fn<typeof nodeFileAccess.list>((path) => nodeFileAccess.list(path));
    const store = new KeyStore({ folder, random: seededEntropy("a") }, { ...nodeFileAccess, list });
    const { erasable } = store;
    store.reserve();
    void erasable.save("first", secret.key);
    list.mockClear();
    void erasable.save("second", secret.key);
    expect(erasable.load("second")).toEqual(secret.key);
    void erasable.erase("second");
    expect([erasable.load("second"), list.mock.calls]).toEqual([undefined, []]);
  });

  test("takes no name that leads out of its folder", () => {
    expect(() => open().save("../device", secret)).toThrow(TypeError);
  });
});
