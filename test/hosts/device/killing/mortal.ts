/** Lets this process die right before or after one of the things that it does to its disk or its network. */
import { createRequire, syncBuiltinESMExports } from "node:module";
import { WebSocket } from "ws";

const onDisk = [
  "fsyncSync",
  "linkSync",
  "renameSync",
  "rmSync",
  "writeFileSync",
  "writeSync",
] as const;

type Act = (this: unknown, ...args: unknown[]) => unknown;

/** @param last the number of the operation, from 0: it is done where that is odd, and not where it is even */
export function dieAt(last: number): void {
  let count = 0;
  const die = (): void => void process.kill(process.pid, "SIGKILL");
  const mortal = (act: Act): Act =>
    function each(this: unknown, ...args) {
      const isLast = count === last;
      count += 1;
      if (isLast && last % 2 === 0) die();
      const result = act.apply(this, args);
      if (isLast) die();
      return result;
    };
  const disk: Record<string, (...args: readonly unknown[]) => unknown> = createRequire(
    import.meta.url,
  )("node:fs");
  for (const name of onDisk) {
    const act = disk[name];
    if (act !== undefined) disk[name] = mortal(act);
  }
  // Whoever has imported them by name has these from now on.
  syncBuiltinESMExports();
  const socket: { send: Act } = Object.create(WebSocket.prototype);
  Object.assign(WebSocket.prototype, { send: mortal(socket.send) });
}
