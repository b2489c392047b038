/** Servers for the contracts of this folder. They close with the test. */
import { expect, onTestFinished } from "vitest";
import { connect } from "../../../hosts/client/index.ts";
import { ask, serve } from "../../../hosts/server/index.ts";
import type { TimeSource } from "../../../runtime/index.ts";
import { localServer } from "../../hosts/server/http.ts";
import { expense } from "./generated/expense.protocol.ts";
import { review } from "./generated/review.protocol.ts";

interface Options {
  readonly secretKey?: Uint8Array;
  readonly time?: TimeSource;
  /** The `actions` function throws it. */
  readonly failure?: Error;
}

/** Every value that a list must not show contains "sesame". */
export const mia = { id: "u7", name: "Mia", token: "sesame" };
export const params = { purpose: "sesame rolls" };
export const patiently = { timeout: 30_000 };
const own = { provider: { Settled: ask }, finance: { Done: () => "paid for sesame" } } as const;

export async function office(store: string, { failure, ...options }: Options = {}) {
  const service = serve(expense, {
    store,
    role: ["manager", "finance", "provider"],
    actions: () => {
      if (failure !== undefined) throw failure;
      return { ...own, manager: { Approve: ask } };
    },
    onError: () => undefined,
    ...options,
  });
  onTestFinished(() => service.close());
  await service.ready;
  const asks = async (id: string, step: string) => {
    await expect.poll(() => service.prompts({ id }), patiently).toMatchObject([{ step }]);
  };
  const claim = async (id: string, manager: string | typeof mia = mia) => {
    await service.start({ id, params, users: { manager } });
    await asks(id, "Approve");
  };
  const approve = async (id: string) => {
    await service.answer(id, "Approve", { note: "sesame" }, { user: mia });
    await asks(id, "Settled");
  };
  const settle = async (id: string) => {
    await approve(id);
    await service.answer(id, "Settled", "tx1");
    await service.result(id);
  };
  return { service, claim, approve, settle };
}

export async function reviewed(store: string, id: string, reviewer: readonly string[]) {
  const service = serve(review, {
    store,
    role: ["leadAuthor", "reviewer"],
    actions: { reviewer: { Vote: ask } },
  });
  onTestFinished(() => service.close());
  await service.start({ id, users: { reviewer } });
  await expect.poll(() => service.prompts({ id }), patiently).toHaveLength(reviewer.length);
  return service;
}

/** The manager is a client. */
export async function frontOffice(store: string) {
  const { server, url } = await localServer();
  const service = serve(expense, {
    store,
    server,
    role: ["finance", "provider"],
    authenticate: () => mia,
    actions: own,
  });
  onTestFinished(() => service.close().then(() => void server.close()));
  await service.ready;
  const visit = (Approve: () => Promise<{ note: string }>) =>
    connect(expense, { url, role: "manager", params, actions: { manager: { Approve } } });
  return { service, visit };
}
