/** A server process of the crash test. Its `once` actions append to a file, and all of its answers are random. */
import { randomUUID } from "node:crypto";
import { appendFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { serve } from "../../../../hosts/server/index.ts";
import { ProtocolError } from "../../../../dsl/errors.ts";
import { brokerage } from "../../../fixtures/protocols/brokerage/generated/brokerage.protocol.ts";
import { localServer } from "../http.ts";
import type { Call } from "./evidence.ts";

const [name = "", store = "", file = ""] = process.argv.slice(2);
const report = (news: object): void => void process.send?.(news);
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
  // The paused process reports that it has lost leases and database connections, and its action as interrupted.
  onError: (error) => (wasPaused && isFromPause(error)) || retryOrReport(String(error)),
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

process.on("disconnect", () => process.exit());
process.on("message", (order: "pause" | readonly string[]) => {
  if (order === "pause") shouldPause = true;
  else void audit(order).then(report);
});
report({ port });

/** With a kill every second or two, three can hit one session, which then stalls for minutes. An operator would retry it. */
function retryOrReport(text: string): void {
  const id = /processes in a row have stopped.*service\.retry\("(\w+)"\)/.exec(text)?.[1];
  if (id === undefined) report({ error: text });
  else service.retry(id).catch((failure: unknown) => report({ error: String(failure) }));
}

function isFromPause(error: unknown): boolean {
  return (
    error instanceof ProtocolError && (error.reason === "LockLost" || error.code === "Storage")
  );
}

async function audit(sessions: readonly string[]): Promise<object> {
  const stored: string[] = [];
  for (const session of sessions)
    stored.push(...((await service.receipt(session))?.events.map(({ hash }) => hash) ?? []));
  return { stored, open: (await service.list()).length };
}
