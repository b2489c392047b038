/** A mock of a model's HTTP API, on loopback. It streams one word per line. Asked for a story, it stalls after four words. */
import { once } from "node:events";
import { createServer } from "node:http";
import type { ServerResponse } from "node:http";
import { text } from "node:stream/consumers";

export interface Provider {
  readonly url: string;
  /** Resolves once the requests so far have closed. */
  readonly idle: () => Promise<unknown>;
  readonly close: () => void;
}

async function answer(prompt: string, response: ServerResponse): Promise<void> {
  const isStory = prompt.includes("story");
  for (const word of (isStory ? "Once upon a time" : "It is four").split(" "))
    await new Promise((sent) => response.write(`${word}\n`, sent));
  if (!isStory) response.end();
}

export async function startProvider(log: (line: string) => void): Promise<Provider> {
  const closed: Promise<unknown>[] = [];
  const server = createServer((request, response) => {
    response.on("close", () => {
      if (!response.writableEnded) log("The provider sees its request closed.");
    });
    closed.push(once(response, "close"));
    text(request)
      .then((prompt) => answer(prompt, response))
      .catch(() => response.destroy());
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const address = server.address();
  if (address === null || typeof address === "string") throw new Error("the mock has no port");
  return {
    url: `http://127.0.0.1:${address.port}/`,
    idle: () => Promise.all(closed),
    close: () => server.close().closeAllConnections(),
  };
}
