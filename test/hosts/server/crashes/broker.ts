/** A server process of the crash test. Its `once` actions append to a file, and all of its answers are random. */
import { randomUUID } from "node:crypto";
import { appendFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { serve } from "../../../../hosts/server/index.ts";
import { ProtocolError } from "../../../../dsl/errors/errors.ts";
import { brokerage } from "../../../fixtures/protocols/brokerage/generated/brokerage.protocol.ts";
import { localServer } from "../http.ts";
import type { Call } from "./evidence.ts";
import { report, retryOrReport, retryStalled } from "./report.ts";

const [name = "", store = "", file = ""] = process.argv.slice(2);
let [shouldPause, wasPaused] = [false, false];

async function act(call: Pick<Call, "session" | "step" | "key" | "basis">): Promise<string> {
  const answer = randomUUID();
  const record = (more: object): void =>
    appendFileSync(file, `${JSON.stringify({ ...call, process: name, answer, ...more })}\n`);
  const [start, pauses] = [Date.now(), shouldPause];
  shouldPause = false;
  wasPaused ||= pauses;
  record({ start, pauses });
  if (pauses) process.kill(process.pid, "SIGSTOP");
  await sleep(Math.random() * 150);
  record({ start, pauses, end: Date.now() });
  return answer;
}

const { server, port } = await localServer();
const service = serve(brokerage, {
  server,
  store,
  role: "broker",
  lease: "10s",
  authenticate: ({ credential }) => credential,
  mayPlay: () => true,
  // The paused process reports that it has lost leases and database connections, and its action as interrupted.
  onError: (error): unknown =>
    (wasPaused && isFromPause(error)) || retryOrReport(service, String(error)),
  onOrphan: ({ resumes, step }) => void (resumes || report({ error: `${step} is an orphan` })),
  actions: ({ session }) => ({
    broker: {
      Charge: ({ idempotencyKey: key }) => act({ session, step: "Charge", key, basis: "" }),
      Book: ({ idempotencyKey: key, Charge }) => act({ session, step: "Book", key, basis: Charge }),
      Price: ({ Bid, Ask, Charge, Book }) => ({
        cents: Bid.cents + Ask.cents,
        text: `${Charge} ${Book} ${randomUUID()}`,
      }),
      Close: ({ Price, Agree }) => ({ cents: Price.cents, text: `${Agree.text} ${randomUUID()}` }),
    },
  }),
});
await service.ready;
await retryStalled(service);

process.on("disconnect", () => process.exit());
process.on("message", (order: "pause" | readonly string[]) => {
  if (order === "pause") shouldPause = true;
  else void audit(order).then(report);
});
report({ port });

function isFromPause(error: unknown): boolean {
  return (
    error instanceof ProtocolError && (error.reason === "LockLost" || error.code === "Storage")
  );
}

async function audit(sessions: readonly string[]): Promise<object> {
  const stored: string[] = [];
  for (const session of sessions)
    stored.push(...((await service.receipt(session))?.events.map(({ hash }) => hash) ?? []));
  return { stored, open: (await service.list()).map((session) => JSON.stringify(session)) };
}
