import { once } from "node:events";
import type { Socket } from "node:net";
import { expect, it, onTestFinished } from "vitest";
import { WebSocket } from "ws";
import { connect } from "../../../hosts/client/index.ts";
import { serve } from "../../../hosts/server/index.ts";
import { twoBuyer } from "../../fixtures/protocols/two-buyer/generated/two-buyer.protocol.ts";
import { checkout } from "../../fixtures/protocols/checkout/generated/checkout.protocol.ts";
import { checkReceipt, virtualClock } from "../../../runtime/index.ts";
import { eventually } from "../relay/harness.ts";
import { localServer } from "./http.ts";
import { compute } from "../../runtime/scripts.ts";

async function site() {
  const { server, url } = await localServer();
  const sockets: Socket[] = [];
  const drop = (): void => sockets.splice(0).forEach((socket) => socket.destroy());
  server.on("connection", (socket) => sockets.push(socket));
  onTestFinished(() => void server.close());
  onTestFinished(drop);
  const shop = {
    server,
    role: "shop",
    authenticate: () => true,
    inputs: { cents: 450 },
    store: false,
  } as const;
  const customer = { url, role: "customer", params: { item: "tea" }, inputs: {} } as const;
  return { server, url, sockets, drop, shop, customer };
}

it("serves each authenticated client in a ledger of its own, beside another protocol", async () => {
  const { shop, customer, url } = await site();
  const saved: string[] = [];
  const service = serve(checkout, {
    ...shop,
    authenticate: ({ credential }) =>
      credential !== undefined && { id: credential, name: credential },
    inputs: async ({ params }) => ({ cents: params.item.length }),
    save: ({ order }, { user }) => saved.push(`${user.name}: ${order}`),
  });
  const runs = ["ann", "bob"].map((name) =>
    connect(checkout, { ...customer, credential: name, inputs: { address: `${name}'s` } }),
  );
  const [text = ""] = await Promise.all(
    runs.map(async (run) => JSON.stringify(await run.receipt())),
  );
  expect(saved.toSorted()).toEqual(["ann: tea to ann's", "bob: tea to bob's"]);
  expect(checkReceipt(text)).toMatchObject({
    outcome: { status: "completed" },
    members: [{}, { key: service.publicKey }],
  });
  expect(text).not.toContain("bob");
  await expect(connect(checkout, customer).result).rejects.toMatchObject({ code: "NotAdmitted" });
  const known = { ...customer, credential: "ann" };
  await expect(connect(checkout, { ...known, role: "shop" }).result).rejects.toThrow(
    '["customer"]',
  );
  await expect(connect({ ...checkout, digest: "00" }, known).result).rejects.toMatchObject({
    code: "Outdated",
  });
  await expect(connect(checkout, { ...known, signal: AbortSignal.abort() }).result).rejects.toThrow(
    /cancelled/,
  );
  await eventually(() => service.sessions).toBe(0);

  const inputs = {
    title: "Dune",
    budget: 50,
    limit: 40,
    address: "Lambda Lane",
    prices: { Dune: 80 },
    deliveryDate: "2027-01-04",
  };
  serve(twoBuyer, { ...shop, mayPlay: () => true, role: "seller", inputs });
  const { outcome, events } = await connect(twoBuyer, {
    url,
    role: ["buyer1", "buyer2"],
    inputs,
  }).receipt();
  expect(outcome.status).toBe("completed");
  expect(events.map(({ step }) => step)).toContain("Date");
});

it("resumes when the connection drops at every step, and saves once", async () => {
  const { shop, customer, drop } = await site();
  const saved: unknown[] = [];
  const service = serve(checkout, { ...shop, observe: drop, save: (result) => saved.push(result) });
  const run = connect(checkout, { ...customer, observe: drop });
  expect((await run.receipt()).outcome.status).toBe("completed");
  expect(saved).toEqual([await run.result]);
  await service.close();
});

it("tells the client about a failure on the server, without its details", async () => {
  const { shop, customer } = await site();
  const errors: unknown[] = [];
  const failing = { ...shop, onError: (error: unknown) => void errors.push(error) };
  const reasons = { inputs: "ActionFailed", authenticate: "Declined", save: "SaveFailed" };
  for (const [option, reason] of Object.entries(reasons)) {
    const service = serve(checkout, {
      ...failing,
      [option]: () => Promise.reject(new Error("database password")),
    });
    const ending = await connect(checkout, customer).result.catch((error: unknown) => error);
    expect(ending, option).toBeInstanceOf(Error);
    expect(ending, option).toMatchObject({ reason });
    expect(String(ending)).not.toContain("password");
    await service.close();
  }
  expect(errors).toHaveLength(3);
});

it("gives both sides the reason for which a session ended", async () => {
  const { shop, customer } = await site();
  const errors: unknown[] = [];
  /** Serves the shop with an extra first step, and connects. Resolves once the server has begun. */
  const begin = async (action: () => Promise<never>) => {
    let hasBegun = false;
    const first = compute("Price", () => {
      hasBegun = true;
      return action();
    });
    const scripts = Object.fromEntries(
      Object.entries(checkout.scripts).map(([role, script]) => [
        role,
        role === "shop" ? { ...script, steps: [first, ...script.steps] } : script,
      ]),
    );
    const service = serve(
      { ...checkout, scripts },
      {
        ...shop,
        limits: { sessions: 1 },
        onError: (error) => void errors.push(error),
      },
    );
    const run = connect(checkout, customer);
    await eventually(() => hasBegun).toBe(true);
    const expectBoth = async (expected: object): Promise<void> => {
      await expect(run.result).rejects.toMatchObject({ code: "Aborted", ...expected });
      await eventually(() => errors.length).toBe(1);
      expect(errors.pop()).toMatchObject(expected);
      await service.close();
    };
    return { service, run, expectBoth };
  };
  const throwing = await begin(() => Promise.reject(new Error("no price")));
  await throwing.expectBoth({ reason: "ActionFailed" });

  const cancelled = await begin(() => new Promise(() => undefined));
  cancelled.run.cancel("Timeout: x");
  await cancelled.expectBoth({ reason: "Cancelled", detail: "Timeout: x" });

  const busy = await begin(() => new Promise(() => undefined));
  await expect(connect(checkout, customer).result).rejects.toMatchObject({ reason: "ServerFull" });
  await busy.service.close();
  await busy.expectBoth({ reason: "ServerClosing" });
});

it("limits handshakes, message sizes and session bytes", async () => {
  const { shop, customer, url } = await site();
  const time = virtualClock();
  const limits = { handshakes: 1, sessionBytes: 10_000 };
  const dial = async (path: string): Promise<WebSocket> => {
    serve(checkout, { ...shop, time, limits, path });
    const socket = new WebSocket(url + path, "aura.checkout");
    await once(socket, "open");
    return socket;
  };
  const silent = await dial("/silent");
  await expect(once(new WebSocket(`${url}/silent`, "aura.checkout"), "open")).rejects.toThrow(
    /503/,
  );
  time.advance(10);
  await once(silent, "close");
  for (const size of [10, 200_000]) {
    const socket = await dial(`/${size}`);
    socket.send(new Uint8Array(size));
    await once(socket, "close");
  }
  const long = {
    ...customer,
    url: `${url}/silent`,
    params: { item: "tea" },
    inputs: { address: "x".repeat(9000) },
  };
  const { result } = connect(checkout, long);
  await expect(result).rejects.toThrow(/limits.sessionBytes/);
  await expect(result).rejects.toMatchObject({ reason: "LimitExceeded" });
});

it.each(["client", "server"])("the %s detects a half-open connection", async (side) => {
  const { shop, customer, sockets } = await site();
  const [clientTime, serverTime] = [virtualClock(), virtualClock()];
  let isStalled = false;
  const service = serve(checkout, {
    ...shop,
    time: serverTime,
    inputs: () => {
      // The connection stays open, but carries nothing in either direction.
      for (const socket of sockets) socket.pause().cork();
      isStalled = true;
      return {};
    },
  });
  const run = connect(checkout, { ...customer, time: clientTime });
  await eventually(() => isStalled).toBe(true);
  if (side === "server") serverTime.advance(150);
  await eventually(() => service.sessions).toBe(side === "server" ? 0 : 1);
  for (let second = 0; second < 21; second += 1) clientTime.advance(1);
  expect(await run.result.then(({ order }) => order, String)).toMatch(
    side === "server" ? /no longer has the session/ : /^tea to/,
  );
  expect(await run.result.catch((error: unknown) => error)).toMatchObject(
    side === "server" ? { reason: "ServerRestarted" } : {},
  );
  expect(sockets).toHaveLength(2);
});
