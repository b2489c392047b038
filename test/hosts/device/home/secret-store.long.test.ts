/** `Home.secrets`, and what a restore does to it. */
import { describe, expect, it } from "vitest";
import type { Home } from "../../../../hosts/device/index.ts";
import { storedInputs } from "../../../../runtime/session/journal/inputs.ts";
import type { Backup } from "../world/disk.ts";
import { World } from "../world/world.ts";

const nonce = (fill: number): Uint8Array => new Uint8Array(32).fill(fill);
const needsSpace = (operation: string): boolean => ["create", "append"].includes(operation);
const used = { code: "InvalidState", todo: expect.stringContaining("new id") as unknown };

/** A phone whose pool has the secrets `a` and `b`. */
class Pool extends World {
  static async create(devices = ["phone", "laptop"]): Promise<Pool> {
    const w = new Pool();
    await w.account(devices);
    await w.put("a", 1);
    await w.put("b", 2);
    await w.settle();
    return w;
  }

  put(id: string, fill: number): Promise<void> {
    return this.run(this.home("phone").secrets("pool").put(id, nonce(fill)));
  }

  take(id: string): Promise<Uint8Array | undefined> {
    return this.run(this.home("phone").secrets("pool").take(id));
  }

  async restoreId(): Promise<string | undefined> {
    return (await this.home("phone").status()).restoreId;
  }

  restart(): Promise<Home> {
    this.crash("phone");
    return this.open("phone");
  }

  /** The files of secrets, including temporary ones. */
  get files(): readonly string[] {
    const paths = [...(this.backup("phone").folders.get("/aura/keys")?.keys() ?? [])];
    return paths.filter((path) => path.includes("home-secret-"));
  }

  /** Injects a fault at this write from now. Returns a function that ends it, and says whether it struck. */
  fail(fault: Fault, write: number): () => boolean {
    const phone = this.device("phone");
    let left = write;
    phone.failsWrite = (operation) => {
      if (fault === "a full disk") return needsSpace(operation) && --left < 0;
      if (--left === -1 && fault === "a crash") this.crash("phone");
      return left === -1 && fault === "an I/O error";
    };
    return () => ((phone.failsWrite = () => false), left < 0);
  }
}

const FAULTS = ["a crash", "a full disk", "an I/O error"] as const;
type Fault = (typeof FAULTS)[number];

/** Returns the numbers, for `Pool.fail`, of an opening's writes until just after the secrets are erased. */
async function writesOfErasure(w: Pool, backup: Backup, fault: Fault): Promise<readonly number[]> {
  const writes: number[] = [];
  let afterwards = 6;
  w.restore("phone", backup);
  w.device("phone").failsWrite = (operation) => {
    if (w.files.length === 0) afterwards -= 1;
    if (afterwards >= 0 && (fault !== "a full disk" || needsSpace(operation)))
      writes.push(writes.length);
    return false;
  };
  await w.open("phone");
  return [...writes];
}

it("gives a secret to one caller, and never lets its id name another", async () => {
  const w = await Pool.create();
  await w.put("a", 1);
  await expect(w.put("a", 3)).rejects.toMatchObject(used);
  const takes = [1, 2, 3].map(() => w.home("phone").secrets("pool").take("a"));
  expect((await w.run(Promise.all(takes))).filter(Boolean)).toEqual([nonce(1)]);
  await w.restart();
  await expect(w.put("a", 1)).rejects.toMatchObject(used);
  expect([await w.take("a"), await w.take("b")]).toEqual([undefined, nonce(2)]);
  expect([w.files, w.errors, await w.restoreId()]).toEqual([[], [], undefined]);
});

it("keeps apart any names and ids, and copies the caller's buffer at once", async () => {
  const w = new World();
  const home = await w.account(["phone"]);
  const texts = ["", "a", "A", "a/", "/a", "..", "account", "é", "e\u0301", "\ud800", "\ud801"];
  const pairs = [...texts, "x".repeat(1024)].flatMap((name) =>
    texts.map((id) => [name, id] as const),
  );
  const buffer = Buffer.alloc(32);
  const puts = pairs.map(([name, id], n) => home.secrets(name).put(id, buffer.fill(n)));
  const takes = pairs.map(([name, id]) => home.secrets(name).take(id));
  await w.run(Promise.all(puts));
  expect(await w.run(Promise.all(takes))).toEqual(pairs.map((_, n) => nonce(n)));
  expect(buffer[0]).toBe(pairs.length - 1);

  const [invalid, store] = [{ code: "InvalidInput" }, home.secrets("pool")];
  expect(() => home.secrets("x".repeat(1025))).toThrow("too long");
  await expect(store.take(1 as never)).rejects.toMatchObject(invalid);
  await expect(store.put("a", "text" as never)).rejects.toMatchObject(invalid);
  await expect(store.put("a", new Uint8Array(65_537))).rejects.toMatchObject(invalid);
  await w.run(store.put("a", new Uint8Array(65_536)));
});

it("lets timers run while a pool is filled", async () => {
  const w = new World();
  const pool = (await w.account(["phone"])).secrets("pool");
  let stored = 0;
  const puts = Array.from({ length: 64 }, (_, n) =>
    pool.put(`${n}`, nonce(n)).then(() => (stored += 1)),
  );
  expect(await w.run(w.sleep(1).then(() => stored))).toBeLessThan(64);
  await w.run(Promise.all(puts));
});

it("is not stored with a session's inputs", async () => {
  const nonces = (await new World().account(["phone"])).secrets("pool");
  expect(storedInputs({ nonces, limit: 1 })).toEqual({
    ...storedInputs({ limit: 1 }),
    isWhole: false,
  });
});

it("is encrypted, and survives a change of passphrase", async () => {
  const w = await Pool.create(["phone"]);
  await w.run(w.home("phone").setPassphrase("new"));
  const stored = [...w.backup("phone").folders.values()].flatMap((files) => [...files.values()]);
  expect(stored.filter((file) => Buffer.from(file).includes(Buffer.from(nonce(1))))).toEqual([]);
  await w.close("phone");
  await w.open("phone", { passphrase: "new" });
  expect(await w.take("a")).toEqual(nonce(1));
});

it("erases a damaged secret, and says so", async () => {
  const w = await Pool.create(["phone"]);
  const backup = w.backup("phone");
  for (const path of w.files) backup.folders.get("/aura/keys")?.get(path)?.fill(0, 40);
  w.restore("phone", backup, { isImage: true });
  await w.open("phone");
  await expect(w.take("a")).rejects.toThrow("was damaged");
  expect([await w.take("a"), w.files.length]).toEqual([undefined, 1]);
});

describe.each(FAULTS)("with %s at any write", (fault) => {
  it("take gives a secret at most once, and a full disk loses none", async () => {
    const w = await Pool.create(["phone"]);
    for (let write = 0, hasStruck = true; hasStruck; write += 1) {
      await w.put(`n${write}`, 7);
      const end = w.fail(fault, write);
      const first = await w.take(`n${write}`).catch(() => undefined);
      hasStruck = end();
      await w.restart();
      const given = [first, await w.take(`n${write}`)].filter(Boolean);
      expect(given.length, `write ${write}`).toBeLessThanOrEqual(1);
      if (!hasStruck || fault === "a full disk") expect(given).toEqual([nonce(7)]);
      expect(w.files).toHaveLength(2);
      await w.restart();
    }
  });

  it("put stores all or nothing, and leaves no temporary file", async () => {
    const w = await Pool.create(["phone"]);
    for (let write = 0, hasStruck = true; hasStruck; write += 1) {
      const end = w.fail(fault, write);
      await w.put(`n${write}`, 7).catch(() => undefined);
      hasStruck = end();
      await w.restart();
      expect([nonce(7), ...(hasStruck ? [undefined] : [])]).toContainEqual(
        await w.take(`n${write}`),
      );
      expect(w.files).toHaveLength(2);
    }
  });

  it("a restore erases the secrets and is reported", async () => {
    const w = await Pool.create(["phone"]);
    const backup = w.backup("phone");
    const during = await writesOfErasure(w, backup, fault);
    expect(during).not.toEqual([]);
    for (const write of during) {
      w.restore("phone", backup);
      const end = w.fail(fault, write);
      await w.open("phone").catch(() => undefined);
      end();
      await w.restart();
      expect([await w.take("a"), w.files], `write ${write}`).toEqual([undefined, []]);
      expect(await w.restoreId()).toBeDefined();
    }
  });
});

describe("a restored device", () => {
  it.each([false, true])(
    "has no secret, although no session has used one since the backup (disk image: %s)",
    async (isImage) => {
      const w = await Pool.create();
      await w.close("phone", "laptop");
      const backup = w.backup("phone");
      await w.open("phone");
      expect(await w.take("a")).toEqual(nonce(1));
      w.restore("phone", backup, { isImage });
      await w.open("phone");
      expect([await w.take("a"), await w.take("b"), w.files]).toEqual([undefined, undefined, []]);
      expect(w.device("phone").errors).toMatchObject([{ code: "Storage", reason: "Restored" }]);
      await expect(w.put("a", 1)).rejects.toMatchObject(used);
      await w.put("c", 3);
      await w.restart();
      expect(await w.take("c")).toEqual(nonce(3));
    },
  );

  it("gives no secret until it has read its relay, and then needs no network", async () => {
    const w = await Pool.create();
    w.offline("phone");
    await w.restart();
    await expect(w.take("a")).rejects.toMatchObject({ reason: "Disconnected" });
    expect(await w.take("unknown")).toBeUndefined();
    w.online("phone");
    expect(await w.take("a")).toEqual(nonce(1));
    w.offline("phone");
    await w.pass(60);
    expect(await w.take("b")).toEqual(nonce(2));
  });

  it("asks another device for the events that have expired at the relay", async () => {
    const w = await Pool.create();
    await w.close("phone");
    const backup = w.backup("phone");
    await w.open("phone");
    await w.take("a");
    await w.settle();
    await w.close("phone", "laptop");
    w.relay.expire();
    w.restore("phone", backup, { isImage: true });
    await w.open("phone");
    await expect(w.take("a")).rejects.toThrow("Bring another device");
    await w.open("laptop");
    expect([await w.take("a"), w.files]).toEqual([undefined, []]);
  });

  it("keeps the secrets of a device that was only away for longer than that", async () => {
    const w = await Pool.create();
    await w.close("phone");
    w.relay.expire();
    await w.open("phone");
    expect(await w.take("a")).toEqual(nonce(1));
  });

  it("finishes an erasure even if it is then opened with `restored: false`", async () => {
    const w = await Pool.create(["phone"]);
    w.restore("phone", w.backup("phone"));
    w.offline("phone");
    w.device("phone").failsWrite = (operation) => operation === "remove";
    await w.open("phone");
    expect([await w.take("a"), w.files.length]).toEqual([undefined, 2]);
    w.device("phone").failsWrite = () => false;
    w.crash("phone");
    await w.open("phone", { restored: false });
    expect(w.files).toEqual([]);
  });

  it("shows a new restoreId for each restore, also to a subscriber and after a crash", async () => {
    const w = new Pool();
    await w.account(["phone", "laptop"]);
    w.restore("phone", w.backup("phone"));
    const first = (await w.open("phone")).snapshot().restoreId;
    expect(first).toBeDefined();
    expect((await w.restart()).snapshot().restoreId).toBe(first);

    const backup = w.backup("phone");
    await w.run(w.home("phone").count("bills"));
    await w.settle();
    w.restore("phone", backup, { isImage: true });
    w.offline("phone");
    const phone = await w.open("phone");
    const seen = new Set([phone.snapshot().restoreId]);
    phone.subscribe(() => seen.add(phone.snapshot().restoreId));
    w.online("phone");
    await w.pass(60);
    expect([...seen]).toEqual([first, expect.any(String)]);
    expect(w.errors).toEqual([]);
  });

  it("tells onError if the application has an entry in `erasable`", async () => {
    const w = new World();
    await (await w.account(["phone"])).account.agent.device.erasable.save("nonce", nonce(1));
    w.restore("phone", w.backup("phone"));
    await w.open("phone");
    expect(w.device("phone").errors).toMatchObject([{ reason: "Restored" }]);
  });
});
