/** `connect({ folder })` in Node: a session outlives its client's process. */
import fs from "node:fs";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { ask, connect } from "../../../hosts/client/index.ts";
import { serve } from "../../../hosts/server/index.ts";
import { passedAction } from "../../../dsl/model/contract.ts";
import type { ScriptNode } from "../../../dsl/projection/script.ts";
import { withVersions } from "../../../runtime/index.ts";
import type { Orphan } from "../../../runtime/index.ts";
import { encodeRecord } from "../../../runtime/ledger/store/record.ts";
import { encode } from "../../../runtime/value/cbor.ts";
import { Said, compute, say } from "../../runtime/scripts.ts";
import { temporaryFolder } from "../relay/harness.ts";
import {
  ORDER,
  PAID,
  awaits,
  charges,
  expectFailure,
  openShop,
  plainShop,
} from "../server/shop.ts";
import { shopProtocol, stalled, watched } from "../server/shop.ts";
import type { ShopOptions } from "../server/shop.ts";

const RESUMES = expect.stringMatching(/connect again .* to resume/);
const CHECK_FIRST = expect.stringMatching(/may have happened/);

/** A shop whose charge waits for the test, and a customer with a folder who has ordered with a `once` action. */
async function ordered(options: ShopOptions = {}) {
  const [charge, order] = [stalled(), vi.fn<() => object>(() => ({ text: "tea" }))];
  const protocol = shopProtocol(
    [ORDER, charges("Paid", charge.run)],
    [charges("Order", order), awaits("Paid", "shop")],
  );
  const [shop, folder, undone] = [openShop(protocol, options), temporaryFolder(), Array<Orphan>()];
  const mine = { folder, onOrphan: (orphan: Orphan) => void undone.push(orphan) };
  const first = shop.buy(mine);
  await shop.pass();
  expect(charge.calls).toBe(1);
  return {
    ...shop,
    protocol,
    charge,
    order,
    folder,
    mine,
    first,
    undone,
    again: () => shop.buy(mine),
  };
}

function logIn(folder: string): string {
  return `${folder}/${fs.readdirSync(folder)[0]}/log`;
}

/** What a process that is killed now leaves behind. */
function copyOf(folder: string): string {
  const copy = temporaryFolder();
  fs.cpSync(folder, copy, { recursive: true });
  return copy;
}

/** What a process leaves behind that is killed just before it removes its session. */
function copiesBeforeRemoval(folder: string): readonly string[] {
  const [copies, remove] = [Array<string>(), fs.rmSync];
  const spy = vi.spyOn(fs, "rmSync").mockImplementation((...given) => {
    spy.mockRestore();
    copies.push(copyOf(folder));
    remove(...given);
  });
  return copies;
}

/** Three `once` steps, of which the client's are sealed, and a random value that only the journal has. */
function haggling() {
  const calls: [string, string][] = [];
  const act = (label: string) => (context: { idempotencyKey: string; Secret?: string }) => {
    calls.push([label, context.idempotencyKey]);
    return { text: context.Secret ?? label };
  };
  const sealed = (label: string): ScriptNode => ({
    instruction: "WriteToLedger",
    label,
    event: Said,
    payload: act(label),
    once: true,
    sealedTo: "shop",
  });
  const opened = (label: string): ScriptNode => ({
    instruction: "AwaitEvent",
    label,
    from: "customer",
    event: Said,
    within: 600,
    accept: () => ({ accepted: true }),
    sealed: true,
  });
  const same = ({ Order, Confirm }: Record<string, { text: string }>) => ({
    text: Order?.text === Confirm?.text ? "paid" : "changed",
  });
  let draws = 0;
  const protocol = shopProtocol(
    [opened("Order"), charges("Quote", act("Quote")), opened("Confirm"), say("Paid", same)],
    [
      compute("Secret", () => `secret ${(draws += 1)}`),
      sealed("Order"),
      awaits("Quote", "shop"),
      sealed("Confirm"),
      awaits("Paid", "shop"),
    ],
  );
  return { protocol, calls };
}

describe("a client that stops", () => {
  it("after any message resumes, and repeats no once action", async () => {
    const { protocol, calls } = haggling();
    const { buy, pass, network, outcomes, errors } = openShop(protocol);
    let steps = 0;
    for (; ; steps += 1) {
      const folder = temporaryFolder();
      for (const side of ["client", "server"] as const) network.hold(side);
      const first = buy({ folder });
      await expect.poll(() => network.connections).toBe(1);
      for (let step = 0; step < steps; step += 1) {
        await pass();
        if (!network.deliverOne("server")) network.deliverOne("client");
      }
      await pass();
      const [copy, isOver] = [copyOf(folder), first.isOver];
      await first.run.close();
      network.drop();
      for (const side of ["client", "server"] as const) network.release(side);
      if (isOver) break;
      const second = buy({ folder: copy });
      await expect(second.run.result).resolves.toEqual(PAID);
      await pass();
      expect(calls.splice(0).map(([label]) => label)).toEqual(["Order", "Quote", "Confirm"]);
      expect([outcomes.splice(0), errors, fs.readdirSync(copy)]).toEqual([["completed"], [], []]);
    }
    expect(steps).toBeGreaterThan(8);
  });

  it("at any write, on a full disk, resumes and repeats a once action only with its key", async () => {
    const { protocol, calls } = haggling();
    const { buy, pass, outcomes, errors } = openShop(protocol);
    const write = fs.writeFileSync;
    let left = 0;
    const spy = vi.spyOn(fs, "writeFileSync").mockImplementation((path, bytes, options) => {
      const isFull = bytes instanceof Uint8Array && (left -= 1) === 0;
      write(path, isFull ? bytes.subarray(0, -9) : bytes, options);
      if (isFull) throw Object.assign(new Error("ENOSPC: no space left"), { code: "ENOSPC" });
    });
    onTestFinished(() => spy.mockRestore());
    let writes = 1;
    for (; ; writes += 1) {
      const options = {
        folder: temporaryFolder(),
        onOrphan: ({ resumes }: Orphan) => expect(resumes).toBe(true),
      };
      left = writes;
      const first = buy(options);
      if (
        await first.run.result.then(
          () => true,
          () => false,
        )
      )
        break;
      expectFailure(first, {
        code: "Storage",
        what: expect.stringMatching(/the disk is full/),
        todo: RESUMES,
      });
      await expect(buy(options).run.result).resolves.toEqual(PAID);
      await pass();
      expect(new Set(calls.splice(0).map(String)).size).toBe(3);
      expect([outcomes.splice(0), errors]).toEqual([["completed"], []]);
    }
    expect(writes).toBeGreaterThan(8);
  });

  it("fetches the result that it missed, and then starts afresh", async () => {
    const { first, charge, pass, again, order, undone, folder } = await ordered();
    await first.run.close();
    expectFailure(first, { code: "Aborted", reason: "Paused", todo: RESUMES });
    charge.resolve(PAID);
    await pass(30);
    const second = again();
    await pass();
    expect([second.value, order.mock.calls.length, undone]).toEqual([PAID, 1, []]);
    expect(await second.run.roster()).toEqual(await first.run.roster());
    expect(await second.run.receipt()).toMatchObject({ outcome: { status: "completed" } });
    expect(fs.readdirSync(folder)).toEqual([]);
    again();
    await pass();
    expect(charge.calls).toBe(2);
  });

  it("while the server saves gets the result, although its own role had completed", async () => {
    const save = stalled<void>();
    const { buy, pass } = openShop(plainShop, { save: save.run });
    const folder = temporaryFolder();
    const first = buy({ folder });
    await pass();
    await first.run.close();
    const second = buy({ folder });
    await pass(20);
    expect(second.isOver).toBe(false);
    save.resolve();
    await pass();
    expect([second.value, save.calls]).toEqual([PAID, 1]);
  });

  it.each([true, false])(
    "with every event finishes without the server; reachable: %s",
    async (isReachable) => {
      const { first, charge, pass, network, buy, folder } = await ordered({
        reauthenticate: false,
      });
      const copies = copiesBeforeRemoval(folder);
      charge.resolve(PAID);
      await pass();
      expect(first.value).toEqual(PAID);
      network.isReachable = isReachable;
      const second = buy({ folder: copies[0] });
      await pass(5);
      expect([second.value, charge.calls]).toEqual([PAID, 1]);
    },
  );

  it("learns of a failure that it missed, with its orphans", async () => {
    const { first, charge, pass, again, undone, folder } = await ordered();
    await first.run.close();
    charge.reject(new Error("declined"));
    await pass(30);
    const second = again();
    await pass();
    expectFailure(second, { code: "Aborted", reason: "ActionFailed" });
    expect(undone).toMatchObject([{ step: "Order", status: "answered", resumes: false }]);
    expect(fs.readdirSync(folder)).toEqual([]);
  });

  it("learns that a server without a store has lost the session", async () => {
    const { first, pass, again, undone, folder } = await ordered();
    await first.run.close();
    await pass(200);
    const second = again();
    await pass();
    expectFailure(second, { reason: "OutcomeUnknown", todo: CHECK_FIRST });
    expect(undone).toMatchObject([{ step: "Order", status: "answered", resumes: false }]);
    expect(fs.readdirSync(folder)).toEqual([]);
  });

  it("reports its orphans if the server could not save", async () => {
    const { first, charge, pass, undone } = await ordered({
      save: () => Promise.reject(new Error("full")),
    });
    charge.resolve(PAID);
    await pass();
    expectFailure(first, { reason: "SaveFailed" });
    expect(undone).toMatchObject([{ step: "Order", resumes: false }]);
  });

  it("reports its orphans if the server fails after the client's last step", async () => {
    const [pack, onOrphan] = [stalled(), vi.fn<(orphan: Orphan) => void>()];
    const { buy, pass } = openShop(
      shopProtocol([ORDER, compute("Pack", pack.run)], [charges("Order", () => ({ text: "tea" }))]),
    );
    const order = buy({ folder: temporaryFolder(), onOrphan });
    await pass(100);
    pack.reject(new Error("no boxes"));
    await pass();
    expectFailure(order, { reason: "ActionFailed" });
    expect(onOrphan.mock.calls).toMatchObject([[{ step: "Order", resumes: false }]]);
  });

  it("just after its own abort reports that abort, and delivers it", async () => {
    const { first, pass, network, buy, folder, service } = await ordered();
    const copies = copiesBeforeRemoval(folder);
    network.hold("server");
    first.run.cancel("too dear");
    await pass();
    network.isReachable = false;
    network.drop();
    network.release("server");
    await pass(15);
    network.isReachable = true;
    const second = buy({ folder: copies[0], onOrphan: () => undefined });
    await pass(3);
    expectFailure(second, { reason: "Cancelled", detail: "too dear" });
    expect(service.sessions).toBe(0);
  });

  it("keeps its deadline", async () => {
    const { first, pass, again } = await ordered();
    await pass(500);
    await first.run.close();
    const second = again();
    await pass(99);
    expect(second.isOver).toBe(false);
    await pass(3);
    expectFailure(second, { code: "Timeout" });
  });

  it("acts only once it has read what the server wrote meanwhile", async () => {
    const answer = stalled();
    const impatient = { ...ORDER, within: 20 };
    const { buy, pass, network } = openShop(
      shopProtocol([impatient], [charges("Order", answer.run)]),
    );
    const options = { folder: temporaryFolder(), onOrphan: vi.fn<(orphan: Orphan) => void>() };
    const first = buy(options);
    await pass();
    await first.run.close();
    await pass(30);
    network.hold("client");
    const second = buy(options);
    await pass(10);
    network.release("client");
    await pass();
    expectFailure(second, { reason: "Timeout" });
    expect(answer.calls).toBe(1);
    expect(options.onOrphan).toHaveBeenCalledWith(
      expect.objectContaining({ status: "unknown", resumes: false }),
    );
  });
});

describe("a server that cannot be reached", () => {
  it("is dialled until handshakeTimeout by a client that resumes, and the session stays", async () => {
    const { first, pass, network, again, charge, undone } = await ordered();
    await first.run.close();
    network.isReachable = false;
    const second = again();
    await pass(59);
    expect(second.isOver).toBe(false);
    await pass(2);
    expectFailure(second, { reason: "Disconnected", todo: RESUMES });
    const third = again();
    await pass(20);
    network.isReachable = true;
    charge.resolve(PAID);
    await pass(3);
    expect([third.value, undone]).toEqual([PAID, []]);
  });

  it("causes no timeout, since it may have answered in time", async () => {
    const { first, pass, network, charge } = await ordered();
    await pass(590);
    network.isReachable = false;
    network.drop();
    charge.resolve(PAID);
    await pass(60);
    network.isReachable = true;
    await pass(3);
    expect(first.value).toEqual(PAID);
  });
});

describe("close and cancel", () => {
  it("close without a folder cancels", async () => {
    const { buy, pass, service } = openShop(shopProtocol([ORDER, say("Paid", stalled().run)]));
    const order = buy();
    await pass();
    await order.run.close();
    await pass(3);
    expectFailure(order, { reason: "Cancelled" });
    expect(service.sessions).toBe(0);
  });

  it("a run may follow close at once, as under React's StrictMode", async () => {
    const { first, again, pass, charge } = await ordered();
    const closing = [first.run.close(), again().run.close()];
    const third = again();
    await Promise.all(closing);
    charge.resolve(PAID);
    await pass();
    expect([third.value, charge.calls]).toEqual([PAID, 1]);
  });

  it("a run that is cancelled at once ends the stored session", async () => {
    const { first, again, pass, folder, service, undone } = await ordered();
    await first.run.close();
    const second = again();
    second.run.cancel("no more");
    await pass(3);
    expectFailure(second, { reason: "Cancelled", detail: "no more" });
    expect([fs.readdirSync(folder), service.sessions, undone.length]).toEqual([[], 0, 1]);
  });

  it("a run that follows cancel at once is a new session", async () => {
    const { first, again, pass, charge } = await ordered();
    first.run.cancel();
    const second = again();
    await pass();
    expect([second.isOver, charge.calls]).toEqual([false, 2]);
  });
});

describe("a folder", () => {
  it("holds a session for each params, whatever the credential and the order of keys", async () => {
    const { buy, pass, folder, charge } = await ordered();
    const other = buy({ folder, params: { a: 1, b: 2 }, credential: "old token" });
    await pass();
    await other.run.close();
    buy({ folder, params: { b: 2, a: 1 }, credential: "new token" });
    await pass();
    expect([charge.calls, fs.readdirSync(folder).length]).toEqual([2, 2]);
  });

  it("gives a session to one run at a time, however the path is spelt", async () => {
    const { first, buy, pass, folder, charge } = await ordered();
    const others = [buy({ folder }), buy({ folder: `${folder}/.` })];
    await pass();
    for (const other of others) expectFailure(other, { code: "Storage", reason: "AlreadyOpen" });
    charge.resolve(PAID);
    await pass();
    expect(first.value).toEqual(PAID);
  });

  it("is private, and holds no credential", async () => {
    const { buy, pass } = await ordered();
    const folder = `${temporaryFolder()}/new`;
    buy({ folder, credential: "a password" });
    await pass();
    expect([folder, logIn(folder)].map((path) => fs.statSync(path).mode & 0o777)).toEqual([
      0o700, 0o600,
    ]);
    expect(fs.readFileSync(logIn(folder)).includes("a password")).toBe(false);
  });

  it.each<[string, string, (log: Buffer) => Uint8Array]>([
    ["damaged", "Storage", (log) => log.map((byte, at) => (at === 40 ? ~byte : byte))],
    ["empty", "Storage", () => new Uint8Array()],
    [
      "newer",
      "Outdated",
      (log) => Buffer.concat([log, encodeRecord("state", encode({ version: 3 }))]),
    ],
  ])("with a %s file is refused and left unchanged", async (_, code, change) => {
    const { first, again, pass, folder, charge } = await ordered();
    await first.run.close();
    const changed = Buffer.from(change(fs.readFileSync(logIn(folder))));
    fs.writeFileSync(logIn(folder), changed);
    const second = again();
    await pass();
    expectFailure(second, { code, what: expect.stringContaining(folder) });
    expect([fs.readFileSync(logIn(folder)), charge.calls]).toEqual([changed, 1]);
  });

  it("that becomes unwritable names the cause and its remedy", async () => {
    const { buy } = openShop();
    const write = fs.writeFileSync;
    const spy = vi.spyOn(fs, "writeFileSync").mockImplementation((path, bytes, options) => {
      if (bytes instanceof Uint8Array) throw Object.assign(new Error("no"), { code: "EACCES" });
      write(path, bytes, options);
    });
    onTestFinished(() => spy.mockRestore());
    await expect(buy({ folder: temporaryFolder() }).run.result).rejects.toMatchObject({
      code: "Storage",
      what: expect.stringContaining("permission is denied"),
      todo: expect.stringContaining("Give this user access"),
    });
  });

  it("that is a file is refused before the server hears of the client", async () => {
    const { buy, pass, network } = openShop();
    const folder = `${temporaryFolder()}/file`;
    fs.writeFileSync(folder, "");
    const order = buy({ folder });
    await pass();
    expectFailure(order, { code: "Storage" });
    expect(network.dials).toBe(0);
  });

  it.each([
    [89, 3],
    [91, 2],
  ])("after %i days without use of a session has %i entries", async (days, entries) => {
    const { first, buy, pass, folder } = await ordered();
    await first.run.close();
    const own = logIn(folder).slice(0, -"/log".length);
    fs.mkdirSync(`${folder}/photos`);
    const then = fs.statSync(own).mtimeMs / 1000 - days * 86_400;
    for (const path of [`${folder}/photos`, ...fs.readdirSync(own).map((name) => `${own}/${name}`)])
      fs.utimesSync(path, then, then);
    buy({ folder, params: { other: true } });
    await pass();
    expect(fs.readdirSync(folder)).toHaveLength(entries);
  });

  it("stays small when the journal is rewritten often", async () => {
    const [charge, counts] = [
      stalled(),
      Array.from({ length: 400 }, (_, at) => compute(`Count${at}`, () => at)),
    ];
    const { buy, pass } = openShop(
      shopProtocol(
        [ORDER, say("Paid", charge.run)],
        [...counts, say("Order", "tea"), awaits("Paid", "shop")],
      ),
    );
    const folder = temporaryFolder();
    const first = buy({ folder });
    await pass();
    await first.run.close();
    expect(fs.statSync(logIn(folder)).size).toBeLessThan(350_000);
    const second = buy({ folder });
    charge.resolve(PAID);
    await pass();
    expect([second.value, charge.calls]).toEqual([PAID, 1]);
  });
});

describe("a stored session of an earlier version", () => {
  const digest = "11".repeat(32);
  const scripts = Object.entries(plainShop.scripts).map(([role, script]) => [
    role,
    { ...script, digest },
  ]);
  const current = { ...plainShop, digest, scripts: Object.fromEntries(scripts) };

  it("resumes through withVersions", async () => {
    const { first, protocol, network, time, mine, charge, pass } = await ordered();
    await first.run.close();
    const run = connect(withVersions(current, protocol), {
      url: network.url,
      role: "customer",
      time,
      ...mine,
    });
    charge.resolve(PAID);
    await pass();
    expect([await run.result, charge.calls]).toEqual([PAID, 1]);
  });

  it("stays in the folder if an action of its version is missing", async () => {
    const earlier = shopProtocol(
      [ORDER, say("Paid", "paid")],
      [say("Order", passedAction), awaits("Paid", "shop")],
    );
    const { network, time, pass } = openShop(earlier);
    const options = { url: network.url, role: "customer", time, folder: temporaryFolder() };
    const resume = (actions: object) =>
      connect(withVersions(current, earlier), { ...options, actions } as never).result;
    const first = connect(earlier, { ...options, actions: { customer: { Order: ask } } } as never);
    await first.prompts()[Symbol.asyncIterator]().next();
    await first.close();
    await expect(resume({})).rejects.toMatchObject({
      code: "InvalidInput",
      what: expect.stringContaining("no action for 'Order'"),
    });
    const last = watched(resume({ customer: { Order: () => ({ text: "tea" }) } }));
    await pass();
    expect(last.value).toEqual(PAID);
  });

  it("is ended by a client without that version, whose next run starts afresh", async () => {
    const { first, network, time, mine, pass, service, settings, undone } = await ordered();
    await first.run.close();
    const options = { url: network.url, role: "customer", time, ...mine } as const;
    const second = watched(connect(current, options).result);
    await pass();
    expectFailure(second, {
      code: "Outdated",
      todo: expect.stringMatching(/may have happened.*withVersions/),
    });
    expect([service.sessions, undone]).toMatchObject([0, [{ step: "Order", resumes: false }]]);
    serve(current, { ...settings, path: "/new" });
    const third = watched(connect(current, { ...options, url: `${network.url}/new` }).result);
    await pass();
    expect(third.value).toEqual(PAID);
  });
});
