/** A client with a folder that stops before it has undone all of its steps. */
import fs from "node:fs";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { connect } from "../../../hosts/client/index.ts";
import { serve } from "../../../hosts/server/index.ts";
import type { Orphan } from "../../../runtime/index.ts";
import { saga } from "../../fixtures/protocols/saga/generated/saga.protocol.ts";
import { site, watched } from "../server/shop.ts";
import { temporaryFolder } from "../relay/harness.ts";

const [SEAT, FLIGHT, ROOM] = ["seat for Ann", "flight to Oslo", "room in Oslo"];
const never = () => new Promise<never>(() => undefined);

/** Books at once, but the `slow` booking only when the session ends. Without one, the fare is sold out. */
const booking = (slow: string) => (what: string, _: string, signal: AbortSignal) => {
  if (slow === "" && what === "fare") throw new Error("sold out");
  return what === slow && !signal.aborted
    ? new Promise<string>((resolve) => signal.addEventListener("abort", () => resolve(what)))
    : what;
};

/** The server is the agency, and the client both suppliers. */
function agency(hasStore: boolean, slow = FLIGHT) {
  const { network, time, pass } = site();
  const service = serve(saga, {
    server: network.server,
    role: "agency",
    authenticate: () => "ann",
    mayPlay: () => true,
    // Some clients resume offline.
    reauthenticate: false,
    time,
    inputs: { book: booking(slow), cancel: () => undefined },
    onError: () => undefined,
    onOrphan: () => undefined,
    store: hasStore && temporaryFolder(),
  });
  onTestFinished(async () => void (await Promise.all([service.close(), pass(60)])));
  const orphans = Array<Orphan>();
  const join = async (
    folder: string,
    cancel: (booking: string) => unknown,
    book = booking(slow),
  ) => {
    const run = connect(saga, {
      url: network.url,
      role: ["airline", "hotel"],
      time,
      folder,
      params: { city: "Oslo" },
      inputs: { book, cancel },
      onOrphan: (orphan) => void orphans.push(orphan),
    });
    const client = Object.assign(watched(run.result), { run });
    await service.ready;
    await pass(5);
    return client;
  };
  type Client = Awaited<ReturnType<typeof join>>;
  const cancel = async (by: string, { run }: Client) => {
    if (by === "client") run.cancel("too dear");
    else for (const { id } of await service.list()) void service.cancel(id, "too dear");
    await pass(5);
  };
  return { join, cancel, pass, orphans, network };
}

/** What a process that is killed now leaves behind. */
function copyOf(folder: string): string {
  const copy = temporaryFolder();
  fs.cpSync(folder, copy, { recursive: true });
  return copy;
}

describe.each(
  [false, true].flatMap((hasStore) => [
    ["client", FLIGHT, hasStore] as const,
    ["server", FLIGHT, hasStore] as const,
    ["server", "fare", hasStore] as const,
  ]),
)("cancelled by the %s during the %s, with a store: %s", (by, slow, hasStore) => {
  it.each([1, 4000])("undoes the rest when it connects again after %i s", async (seconds) => {
    const [{ join, cancel, pass, orphans }, folder] = [agency(hasStore, slow), temporaryFolder()];
    const [before, after] = [Array<string>(), Array<string>()];
    const first = await join(folder, (what) => (what === SEAT ? never() : before.push(what)));
    await cancel(by, first);
    expect([first.error, before.toSorted()]).toMatchObject([
      { reason: "Cancelled" },
      slow === FLIGHT ? [FLIGHT] : [FLIGHT, ROOM],
    ]);
    const left = copyOf(folder);
    await pass(seconds);
    orphans.length = 0;
    const second = await join(left, (what) => after.push(what));
    await pass(20);
    expect([after, orphans, fs.readdirSync(left)]).toEqual([[SEAT], [], []]);
    expect(second.error).toMatchObject({
      reason: "Cancelled",
      what: expect.stringContaining("too dear"),
    });
  });
});

it("keeps the decision after the server has forgotten its failed session", async () => {
  const [{ join, pass, orphans }, folder] = [agency(false, ""), temporaryFolder()];
  const after = Array<string>();
  const first = await join(folder, (what) => (what === SEAT ? never() : undefined));
  expect(first.error).toMatchObject({ reason: "ActionFailed" });
  const left = copyOf(folder);
  await pass(4000);
  orphans.length = 0;
  const second = await join(left, (what) => after.push(what));
  await pass(20);
  expect([after, orphans, fs.readdirSync(left)]).toEqual([[SEAT], [], []]);
  expect(second.error).toMatchObject({
    reason: "ActionFailed",
    what: expect.stringMatching(/^the session was aborted by server/),
  });
});

describe("after a cancellation during an action that does not answer", () => {
  const stuck = (what: string) => (what === FLIGHT ? never() : what);

  async function reloaded() {
    const [shop, folder, undone] = [agency(false), temporaryFolder(), Array<string>()];
    await shop.cancel("client", await shop.join(folder, () => undefined, stuck));
    const left = copyOf(folder);
    await shop.pass(400);
    return { ...shop, left, undone, undo: (what: string) => undone.push(what) };
  }

  it("keeps the folder for 30 seconds", async () => {
    const [{ join, cancel, pass }, folder] = [agency(false), temporaryFolder()];
    await cancel("client", await join(folder, () => undefined, stuck));
    await pass(20);
    expect(fs.readdirSync(folder)).toHaveLength(1);
    await pass(10);
    expect(fs.readdirSync(folder)).toEqual([]);
  });

  it.each([true, false])("finishes and undoes it after a reload; online: %s", async (isOnline) => {
    const { join, pass, left, undone, undo, orphans, network } = await reloaded();
    network.isReachable = isOnline;
    const second = await join(left, undo, (what) => what);
    await pass(70);
    expect([undone, orphans, fs.readdirSync(left)]).toEqual([[FLIGHT, SEAT], [], []]);
    expect(second.error).toMatchObject({ reason: "Cancelled" });
  });

  it("undoes the earlier steps if it does not answer after the reload either", async () => {
    const { join, pass, left, undone, undo, orphans } = await reloaded();
    await join(left, undo, stuck);
    await pass(610);
    expect([undone, fs.readdirSync(left)]).toEqual([[SEAT], []]);
    expect(orphans).toMatchObject([{ step: "Flight", status: "unknown" }]);
  });
});

it.each([
  ["close", "Paused"],
  ["cancel", "Cancelled"],
] as const)("lets %s end a call that waits for the undoing", async (end, reason) => {
  const [{ join, cancel, pass }, folder] = [agency(false), temporaryFolder()];
  await cancel("client", await join(folder, never));
  const next = await join(folder, () => undefined);
  void next.run[end]();
  await pass();
  expect([next.error, fs.readdirSync(folder).length]).toMatchObject([{ reason }, 1]);
});

it("lets the next call wait for the undoing, and then start a new session", async () => {
  const [{ join, cancel, pass }, folder] = [agency(false), temporaryFolder()];
  let finish = (): void => undefined;
  const slow = new Promise<void>((resolve) => (finish = resolve));
  const first = await join(folder, () => slow);
  await cancel("client", first);
  const late = await join(folder, () => undefined);
  await pass(60);
  expect(late.error).toMatchObject({
    reason: "AlreadyOpen",
    what: expect.stringContaining("still undoing"),
  });
  const next = await join(folder, () => undefined);
  finish();
  await pass(5);
  const [one, other] = await Promise.all([first.run.roster(), next.run.roster()]);
  expect([next.isOver, one.session === other.session]).toEqual([false, false]);
  await cancel("client", next);
  expect(fs.readdirSync(folder)).toEqual([]);
});

it("keeps the session if the disk fills up while it undoes", async () => {
  const [{ join, cancel, pass, orphans }, folder] = [agency(false), temporaryFolder()];
  const undone = new Set<string>();
  const warning = vi.spyOn(process, "emitWarning").mockImplementation(() => undefined);
  const sync = vi.spyOn(fs, "fsyncSync");
  onTestFinished(() => [warning, sync].forEach((spy) => spy.mockRestore()));
  const first = await join(folder, (what) => {
    undone.add(what);
    sync.mockImplementation(() => {
      throw Object.assign(new Error("no space left on device"), { code: "ENOSPC" });
    });
  });
  await cancel("server", first);
  expect(undone.has(SEAT)).toBe(false);
  sync.mockRestore();
  await join(folder, (what) => undone.add(what));
  await pass(20);
  expect([undone, orphans, fs.readdirSync(folder)]).toEqual([new Set([SEAT, FLIGHT]), [], []]);
});
