/** A call with `each` and `inputs` between the devices of an account, and in a server's room. */
import { expect, it, onTestFinished } from "vitest";
import { connect } from "../../hosts/client/index.ts";
import { serve } from "../../hosts/server/index.ts";
import { estimate } from "../fixtures/protocols/workers/generated/estimate.protocol.ts";
import { localServer } from "./server/http.ts";
import { World } from "./device/world/world.ts";

const quick = {
  worker: { Map: { Sum: ({ Chunk }: { Chunk: readonly number[] }) => Chunk.length } },
};
const stuck = { worker: { Map: { Sum: () => new Promise<number>(() => undefined) } } };
const master = {
  Split: ({ participants }: { participants: { worker: readonly string[] } }) =>
    Object.fromEntries(participants.worker.map((id) => [id, [1, 2]])),
};

it("does without a device whose action hangs", async () => {
  const world = new World();
  const laptop = await world.account(["laptop", "phone", "tablet", "watch"]);
  const saved: unknown[] = [];
  for (const id of ["phone", "tablet", "watch"]) {
    const actions = id === "phone" ? stuck : quick;
    world.home(id).handle(estimate, () => ({ actions, save: (total) => void saved.push(total) }));
  }
  const run = laptop.start(estimate, {
    participants: { master: "laptop", worker: ["phone", "tablet", "watch"] },
    actions: { master },
  });
  const total = { of: ["tablet", "watch"], sum: 4 };
  expect(await world.run(run.result)).toEqual(total);
  await world.pass(30);
  expect(saved).toEqual([total, total, total]);
});

it("does without a client whose action hangs", async () => {
  const { server, url } = await localServer();
  onTestFinished(() => void server.close());
  const service = serve(estimate, {
    server,
    role: "master",
    families: { worker: 3 },
    authenticate: ({ credential }) => credential !== undefined && { id: credential },
    actions: { master },
  });
  const runs = [quick, stuck, quick].map((actions, index) =>
    connect(estimate, { url, room: "job", role: "worker", credential: `${index}`, actions }),
  );
  const totals = await Promise.all(runs.map(({ result }) => result));
  expect(totals.map(({ sum }) => sum)).toEqual([4, 4, 4]);
  expect((await runs[0]?.receipt())?.outcome.status).toBe("completed");
  await service.close();
});
