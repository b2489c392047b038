/** A TCP proxy in front of a test's relay, whose connections can be stalled and then fed by hand. */
import { once } from "node:events";
import { connect, createServer } from "node:net";
import type { Socket } from "node:net";
import { setImmediate as nextTurn } from "node:timers/promises";
import { onTestFinished } from "vitest";

export async function proxyTo(target: string) {
  const url = new URL(target);
  const port = Number(url.port);
  const directions: (readonly [from: Socket, to: Socket])[] = [];
  const server = createServer((near) => {
    const far = connect(port, "127.0.0.1");
    for (const [from, to] of [
      [near, far],
      [far, near],
    ] as const) {
      directions.push([from, to]);
      from.on("error", () => to.destroy()).pipe(to);
    }
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => {
    for (const [socket] of directions) socket.destroy();
    server.close();
  });
  const address = server.address();
  url.port = String(typeof address === "object" ? address?.port : 0);
  return {
    url: url.href,
    connections: () => directions.length / 2,
    /** Waits until no more bytes arrive. Both ends are in this process, so each hop takes a turn of its event loop. */
    settle: async () => {
      const received = () => directions.reduce((sum, [from]) => sum + from.bytesRead, 0);
      for (let before = -1; before !== received();) {
        before = received();
        for (let hop = 0; hop < 4; hop += 1) await nextTurn();
      }
    },
    /** The present connections stay open and carry nothing. */
    stall: () => directions.forEach(([from]) => from.unpipe().pause()),
    /** Carries up to this many bytes in each direction. */
    carry: (bytes: number) => {
      for (const [from, to] of directions) {
        const chunk: unknown = from.read(Math.min(bytes, from.readableLength));
        if (chunk instanceof Uint8Array) to.write(chunk);
      }
    },
  };
}
