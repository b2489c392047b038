/** A server neither waits for a client's step without a side effect, nor undoes because of it. */
import { describe, expect, it, onTestFinished, vi } from "vitest";
import * as authentication from "../../../hosts/server/admission/authentication.ts";
import { ask } from "../../../index.ts";
import { calledParcel } from "../../contracts/parcel/generated/calledParcel.protocol.ts";
import { optionalParcel } from "../../contracts/parcel/generated/optionalParcel.protocol.ts";
import { parcel } from "../../contracts/parcel/generated/parcel.protocol.ts";
import { racedParcel } from "../../contracts/parcel/generated/racedParcel.protocol.ts";
import { withOnce } from "../../runtime/scripts.ts";
import { temporaryFolder } from "../relay/harness.ts";
import { Cluster } from "../server/cluster.ts";
import type { AnyProtocol, StoreName } from "../server/cluster.ts";

const { authenticate } = authentication;
const fail = () => Promise.reject(new Error("no screen"));

async function order(store: StoreName, protocol: AnyProtocol, customer: object, more = {}) {
  const [undo, saved] = [vi.fn<() => void>(), vi.fn<() => void>()];
  const placed = (own: object) => (/called|optional/.test(protocol.name) ? { Parcel: own } : own);
  const cluster = await Cluster.of(store, protocol, {
    actions: { shop: placed({ Ship: { run: () => "box", undo }, Sent: () => "sent" }) },
    save: (): Promise<void> =>
      new Promise<void>((end) => void cluster.time.at(cluster.time.epoch() + 5, end)).then(saved),
  });
  const options = { folder: temporaryFolder(), actions: { customer: placed(customer) }, ...more };
  const { run } = cluster.connect(options);
  // An optional call gives its receivers two seconds to reject its last message.
  await cluster.pass(3);
  const counts = () => ({ saved: saved.mock.calls.length, undone: undo.mock.calls.length });
  return { cluster, run, counts };
}

describe.each([parcel, calledParcel, optionalParcel])("$name", (protocol) => {
  it.each([
    ["SQLite", "closes its page"],
    ["SQLite", "throws"],
    ["memory", "throws"],
    ["memory", "cancels"],
  ] as const)("is kept in %s if the client %s in its last local step", async (store, end) => {
    const Show = end === "throws" ? fail : ask;
    const { cluster, run, counts } = await order(store, protocol, { Show });
    if (end === "closes its page") await run.close();
    if (end === "cancels") run.cancel();
    await cluster.pass(20);
    expect(counts()).toEqual({ saved: 1, undone: 0 });
    await cluster.pass(7200);
    expect([counts().undone, cluster.orphans]).toEqual([0, []]);
  });

  it("waits across a restart for a step whose undo the client passes", async () => {
    const Show = { run: ask, undo: () => undefined };
    const { cluster, run, counts } = await order("SQLite", protocol, { Show });
    await cluster.first.close();
    await cluster.start();
    await cluster.pass(60);
    run.cancel();
    await cluster.pass(20);
    expect(counts()).toEqual({ saved: 0, undone: 1 });
  });

  it("is undone for a client that version 0.3 stored, without its list of such steps", async () => {
    const old = vi.spyOn(authentication, "authenticate").mockImplementation(async (...given) => {
      const admitted = await authenticate(...given);
      if ("code" in admitted) return admitted;
      return { ...admitted, seat: { ...admitted.seat, passedUndos: undefined } };
    });
    onTestFinished(() => old.mockRestore());
    const { cluster, counts } = await order("SQLite", protocol, { Show: fail });
    await cluster.pass(20);
    expect(counts().undone).toBe(1);
  });
});

it("keeps an order whose page is closed while a race's timer runs", async () => {
  const customer = { Show: () => undefined, Cancel: ask };
  const { cluster, run, counts } = await order("SQLite", racedParcel, customer);
  await run.close();
  await cluster.pass(80);
  expect(counts()).toEqual({ saved: 1, undone: 0 });
});

it("does not report a client's payment as an orphan if the server completes with it", async () => {
  const onOrphan = vi.fn<() => void>();
  const { cluster, counts } = await order(
    "SQLite",
    withOnce(parcel, "Order"),
    { Show: fail },
    { onOrphan, onError: () => undefined },
  );
  await cluster.pass(20);
  expect([counts(), onOrphan.mock.calls]).toEqual([{ saved: 1, undone: 0 }, []]);
});
