/** Reading many sessions takes memory for one page of manifests, however many there are. */
import { setImmediate as nextTurn } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { describe, expect, onTestFinished, vi } from "vitest";
import { listingOf } from "../../../../cli/sessions/listing.ts";
import type { Manifest } from "../../../../hosts/server/state/manifest.ts";
import { SessionRow } from "../../../../hosts/server/store/session-row.ts";
import { readStore } from "../../../../hosts/server/store/store-reader.ts";
import { ANY_STORE, usePostgres } from "../cluster.ts";
import { DAY, expenses, mia, taxi } from "./office.ts";

usePostgres();

setFlagsFromString("--expose-gc");
const collectGarbage = runInNewContext("gc") as () => void;

const IDS = Array.from({ length: 48 }, (_, at) => `claim-${at}`);
/** A manifest has the params in hex and in its prompt, so 22 of them fill a page. */
const params = { cents: 30, currency: "x".repeat(64_000) };

/** Returns what `read` returns, and the most decoded manifests that were alive at once, during it or afterwards. */
async function manifestsHeld<Result>(read: () => Promise<Result>) {
  const manifestOf = Reflect.get(SessionRow.prototype, "manifestOf");
  const manifests: WeakRef<Manifest>[] = [];
  let most = 0;
  const count = (): void => {
    collectGarbage();
    most = Math.max(most, manifests.filter((manifest) => manifest.deref() !== undefined).length);
  };
  // A spy would keep its results alive.
  SessionRow.prototype.manifestOf = function (row) {
    const manifest = manifestOf.call(this, row);
    if (manifests.push(new WeakRef(manifest)) % 16 === 0) setImmediate(count);
    return manifest;
  };
  onTestFinished(() => void (SessionRow.prototype.manifestOf = manifestOf));
  const result = await read();
  await nextTurn();
  SessionRow.prototype.manifestOf = manifestOf;
  count();
  return { result, most };
}

describe.each(ANY_STORE)("sessions with large heads on %s", (store, test) => {
  test("are listed without holding more than a page of them", async () => {
    const office = await expenses(store);
    for (const id of IDS) await office.service.start({ ...taxi, id, params });
    await office.restart();
    const { service, cluster } = office;
    const keys = { given: [], usesStoredKey: true };
    const reads = {
      list: () => service.list(),
      "a user's list": () => service.list({ user: mia }),
      prompts: () => service.prompts({ user: mia }),
      "a filtered list": () => service.list({ ended: false }),
      "aura sessions": () =>
        readStore(cluster.store ?? "", keys, async (services) => {
          return (await listingOf(services, { limit: 50 })).sessions;
        }),
    };
    for (const [name, read] of Object.entries(reads)) {
      const { result, most } = await manifestsHeld<readonly { readonly id: string }[]>(read);
      expect(
        result.map(({ id }) => id),
        name,
      ).toEqual(IDS);
      expect(most, name).toBeLessThanOrEqual(23);
    }
    const page = await service.list({ after: "claim-2", limit: 40 });
    expect(page.map(({ id }) => id)).toEqual(IDS.slice(3, 43));
  });

  test("are woken a few at a time when all are due", async () => {
    const office = await expenses(store);
    for (const id of IDS) await office.service.start({ ...taxi, id, params });
    await office.restart({}, undefined, 8 * DAY);
    const { cluster } = office;
    const { tables } = cluster.processes[0]?.machine ?? {};
    if (tables === undefined) throw new Error("the server has no tables");
    const { read } = tables;
    const reads = { running: 0, most: 0 };
    vi.spyOn(tables, "read").mockImplementation((id, after) => {
      reads.most = Math.max(reads.most, (reads.running += 1));
      return read(id, after).finally(() => (reads.running -= 1));
    });
    await cluster.pass(10);
    expect(cluster.outcomes).toHaveLength(IDS.length);
    // A manifest and its log have over 256 kB, so at most nine make a group.
    expect(reads.most).toBeLessThanOrEqual(9);
  });
});
