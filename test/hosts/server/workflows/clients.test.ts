/** Prompts on the server, beside roles that clients play. */
import { describe, expect } from "vitest";
import { ask } from "../../../../hosts/server/index.ts";
import { expense } from "../../../contracts/office/generated/expense.protocol.ts";
import { poll } from "../../../contracts/people/generated/poll.protocol.ts";
import { temporaryFolder } from "../../relay/harness.ts";
import { STORES, usePostgres } from "../cluster.ts";
import { ALL_STORES, DAY, FINE, expenses, mia, officeOf, refused, taxi } from "./office.ts";

usePostgres();

const role = ["finance", "provider"];
const manager = {
  role: "manager",
  credential: "mia",
  actions: { manager: { Approve: () => FINE } },
};

describe.each(ALL_STORES)("a started room on %s", (store, test) => {
  test("waits days for its user, admits nobody else, and does not begin again", async () => {
    const office = await expenses(store, { role });
    const { cluster } = office;
    await office.service.start(taxi);
    await office.service.answer("taxi", "Settled", "tx1", { key: "k" });
    await office.restart({}, expense, 2 * DAY);
    expect(await office.service.list({ user: mia })).toMatchObject([
      { id: "taxi", waiting: [{ roles: ["manager"] }] },
    ]);
    const ends = [];
    for (const changes of [
      { credential: "max" },
      { params: { cents: 9000 } },
      {},
      { params: { cents: 9000 } },
    ]) {
      const run = cluster.connect({ ...manager, room: "taxi", ...changes });
      await cluster.pass(1);
      ends.push(run.value ?? run.error?.code);
    }
    expect(ends).toEqual(["NotAdmitted", "InvalidInput", "fine tx1", "NotAdmitted"]);
    expect(await office.service.result("taxi")).toBe("fine tx1");
  });

  test("completes after its client has closed the page", async () => {
    const office = await expenses(store, { role });
    await office.service.start(taxi);
    const { run } = office.cluster.connect({ ...manager, room: "taxi", folder: temporaryFolder() });
    await expect.poll(office.steps).toEqual(["Settled"]);
    await run.close();
    await office.restart({}, expense, DAY);
    await office.service.answer("taxi", "Settled", "tx1");
    expect(await office.service.result("taxi")).toBe("fine tx1");
  });

  test("is the only way in with invitedOnly, and reports an early answer if nobody comes", async () => {
    const { service, cluster } = await expenses(store, {
      role,
      invitedOnly: true,
      roomTimeout: "10s",
    });
    const runs = [{}, { room: "taxi" }].map((place) =>
      cluster.connect({ ...manager, params: taxi.params, ...place }),
    );
    await cluster.pass(1);
    expect(runs.map(({ error }) => error?.code)).toEqual(["InvalidInput", "NotAdmitted"]);
    await service.start(taxi);
    await service.answer("taxi", "Settled", "tx1", { key: "k" });
    await cluster.pass(15);
    await refused(service.result("taxi"), "Aborted", { reason: "Timeout" });
    expect(cluster.orphans).toMatchObject([
      { answer: "tx1", idempotencyKey: "k", session: { protocol: "expense", params: taxi.params } },
    ]);
    expect(cluster.errors).toEqual([]);
  });

  test("has a family on the server, and a single role in a client", async () => {
    const { service, cluster, steps } = await officeOf(store, poll, {
      role: "voter",
      actions: { voter: { Vote: ask } },
    });
    await service.start({ id: "lunch", users: { host: "ann", voter: ["ben", "cy"] } });
    const host = cluster.connect({
      role: "host",
      room: "lunch",
      actions: { host: { Close: () => "soup" } },
    });
    expect(await steps()).toEqual(["Vote", "Vote"]);
    await service.answer("lunch", "Vote", true, { user: "cy" });
    await cluster.pass(1);
    expect([host.value, await service.result("lunch")]).toEqual(["soup", "soup"]);
  });
});

describe.each(ALL_STORES)("a client's own session on %s", (store, test) => {
  test.each([{}, { room: "taxi" }])(
    "has prompts that any process answers, and a history: %o",
    async (place) => {
      const { service, cluster } = await expenses(store, { role });
      const run = cluster.connect({ ...manager, params: taxi.params, ...place });
      await cluster.pass(30);
      const other = store === "memory" ? service : (await cluster.start()).service;
      if ("room" in place) await refused(other.start(taxi), "InvalidState");
      const id = (await other.prompts({ role: "provider" }))[0]?.id ?? "";
      await other.answer(id, "Settled", "tx1");
      await cluster.pass(1);
      expect([run.value, await other.result(id)]).toEqual(["fine tx1", "fine tx1"]);
      expect(await other.list({ user: mia, ended: true })).toMatchObject([
        { id, params: taxi.params, result: "fine tx1" },
      ]);
    },
  );
});

describe.each(STORES)("after a role has moved to connect on %s", (store, test) => {
  test("its earlier sessions still ask on the server", async () => {
    const office = await expenses(store);
    const early = office.cluster.connect({ ...manager, params: taxi.params });
    await office.service.start(taxi);
    await office.cluster.pass();
    await office.restart({ role });
    await office.service.answer("taxi", "Approve", FINE, { user: mia });
    expect([await office.steps(), early.error?.code]).toEqual([["Settled"], "InvalidInput"]);
  });
});
