/** A server process that plays every role of a claim, with a route for each method of its service. */
import { randomUUID } from "node:crypto";
import { json } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { ProtocolError } from "../../../../dsl/errors/errors.ts";
import { ask, serve } from "../../../../hosts/server/index.ts";
import { refund } from "../../../contracts/refund/generated/refund.protocol.ts";
import { localServer } from "../http.ts";
import { report, retryOrReport, retryStalled } from "./report.ts";

const [name = "", store = "", ...keys] = process.argv.slice(2);
const [secretKey, ...previousKeys] = keys.map((hex) => Buffer.from(hex, "hex"));

/** A side effect. The pauses let a kill come just before it, or just after. */
async function emit(news: object): Promise<void> {
  await sleep(Math.random() * 50);
  await new Promise((resolve) => process.send?.(news, resolve));
  await sleep(Math.random() * 100);
}

const service = serve(refund, {
  store,
  ...(secretKey && { secretKey, previousKeys }),
  role: ["employee", "manager", "finance", "provider"],
  onPrompt: (mail) => emit({ mail }),
  onError: (error): void => retryOrReport(service, String(error)),
  onOrphan: ({ step }, { id }) => report({ error: `${step} of ${id} is an orphan` }),
  actions: ({ id }) => ({
    employee: { Account: ask },
    manager: { Approve: ask },
    provider: { Settled: ask },
    finance: {
      Budget: () => `<Budget of ${id}>`,
      Review: () => `<Review of ${id}>`,
      Payout: async ({ idempotencyKey: key }) => {
        const answer = `<Payout of ${id}> ${randomUUID()}`;
        await emit({ payout: { id, key, answer, process: name } });
        return answer;
      },
      "More | Done": ({ Settled }) => (Settled.isLast ? "Done" : "More"),
      Done: ({ Account, Approve, Payout }) => ({
        account: Account,
        approval: Approve,
        payout: Payout,
      }),
    },
  }),
});
await service.ready;
await retryStalled(service);

export type Claims = typeof service;
export type Route = "start" | "prompts" | "answer" | "result" | "list" | "receipt" | "forget";

async function call(body: Promise<unknown>): Promise<object> {
  try {
    const [route, ...args] = (await body) as [Route, ...unknown[]];
    return { value: await Reflect.apply(service[route], service, args) };
  } catch (error) {
    return { code: error instanceof ProtocolError ? error.code : "Thrown", text: String(error) };
  }
}

const { server, port } = await localServer();
// Only a kill closes a connection.
server.keepAliveTimeout = 0;
server.on("request", (request, response) => {
  void call(json(request)).then((reply) => response.end(JSON.stringify(reply)));
});
process.on("SIGTERM", () => {
  server.close().closeAllConnections();
  void service.close().then(() => process.exit());
});
process.on("disconnect", () => process.exit());
report({ port });
