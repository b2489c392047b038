/** The processes of one measurement, and a proxy that counts their traffic. */
import { fork } from "node:child_process";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import type { Order } from "./device.ts";

const PROBE = `data:text/javascript,process.on("disconnect", () => process.exit()).on("message", (order) => {
  const { user, system } = process.cpuUsage();
  if (order === "cpu") process.send((user + system) / 1000);
  else if (typeof order === "string") {
    gc();
    process.send(process.memoryUsage()[order]);
  }
})`;

export interface Party {
  /** The first output of the process. */
  readonly greeting: string;
  readonly ask: (order: Order | "cpu" | "heapUsed" | "external") => Promise<string>;
  readonly stop: () => Promise<unknown>;
}

export async function startParty(file: string, args: readonly string[]): Promise<Party> {
  const child = fork(file, args, {
    execArgv: ["--expose-gc", "--import", PROBE],
    stdio: ["ignore", "pipe", "inherit", "ipc"],
  });
  const exited = once(child, "exit");
  const next = async (event: Promise<unknown[]>): Promise<string> => {
    const answer = await Promise.race([event, exited.then(() => undefined)]);
    if (answer === undefined) throw new Error(`${file} has ended`);
    return String(answer[0]);
  };
  return {
    greeting: await next(once(child.stdout ?? child, "data")),
    ask: (order) => {
      child.send(order);
      return next(once(child, "message"));
    },
    stop: () => {
      child.kill("SIGKILL");
      return exited;
    },
  };
}

/** Counts TCP payload in both directions, which includes the WebSocket's framing. */
export async function countingProxy(target: string) {
  const url = new URL(target);
  const port = Number(url.port);
  let bytes = 0;
  const server = createServer({ noDelay: true }, (near) => {
    const far = connect({ host: "127.0.0.1", port, noDelay: true });
    for (const [from, to] of [
      [near, far],
      [far, near],
    ] as const)
      from
        .on("data", ({ length }) => (bytes += length))
        .on("error", () => to.destroy())
        .pipe(to);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const address = server.address();
  url.port = String(typeof address === "object" ? address?.port : 0);
  return { url: url.href, bytes: () => bytes, close: () => void server.close() };
}
