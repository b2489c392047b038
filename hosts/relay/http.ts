/** The relay's HTTP or HTTPS server, with its health and metrics endpoints. */
import { X509Certificate, createPrivateKey } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import type { IncomingMessage, Server, ServerResponse } from "node:http";
import { createServer as createTlsServer } from "node:https";
import { isError } from "../../dsl/support/built-ins.ts";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { bareHost, listenRemedy, webSocketUrl } from "../wire/address.ts";
import type { Metrics } from "./metrics.ts";
import type { RelayServerOptions } from "./options.ts";

const PASS_PEM = "Pass a PEM certificate chain and its unencrypted PEM key";

export function httpServer({ tls }: RelayServerOptions): Server {
  if (tls === undefined) return createServer();
  const parsed = <T>(part: string, parse: () => T): T => {
    try {
      return parse();
    } catch (cause) {
      throw invalid(`the TLS ${part} is unusable`, cause, PASS_PEM);
    }
  };
  const key = parsed("key", () => createPrivateKey(Buffer.from(tls.key)));
  const certificate = parsed("certificate", () => new X509Certificate(Buffer.from(tls.cert)));
  // Check the pair here. OpenSSL compares key and certificate only if they use the same algorithm,
  // and otherwise fails every handshake.
  if (!certificate.checkPrivateKey(key))
    throw new ProtocolError({
      code: "InvalidInput",
      what: "the TLS key does not belong to the certificate",
      todo: `${PASS_PEM}. The relay's own certificate comes first`,
    });
  const pem = { cert: Buffer.from(tls.cert), key: Buffer.from(tls.key) };
  return parsed("certificate", () => createTlsServer({ ...pem, handshakeTimeout: 10_000 }));
}

/** Starts listening, and returns the relay's URL without a token. */
export async function listen(
  server: Server,
  { host = "127.0.0.1", port = 4711, tls }: RelayServerOptions,
): Promise<string> {
  try {
    await once(server.listen({ port, host: bareHost(host), backlog: 4096 }), "listening");
  } catch (cause) {
    throw invalid(`the relay cannot listen at ${host}:${port}`, cause, listenRemedy(cause));
  }
  const address = server.address();
  const url = webSocketUrl(
    host,
    typeof address === "object" && address !== null ? address.port : port,
  );
  return tls === undefined ? url : url.replace("ws:", "wss:");
}

export async function respond(
  { url = "" }: IncomingMessage,
  response: ServerResponse,
  metrics: Metrics,
  isHealthy: () => Promise<boolean>,
): Promise<void> {
  const [path] = url.split("?");
  const send = (status: number, text: string, type = "text/plain"): void =>
    void response
      .writeHead(status, { "Content-Type": type, "Cache-Control": "no-store" })
      .end(text);
  if (path === "/metrics") send(200, await metrics.text(), metrics.registry.contentType);
  else if (path !== "/health") send(426, "This is a relay.\n");
  else if (await isHealthy()) send(200, "ok\n");
  else send(503, "unavailable\n");
}

function invalid(what: string, cause: unknown, todo: string): ProtocolError {
  return new ProtocolError({
    code: "InvalidInput",
    what: `${what} (${isError(cause) ? cause.message : "unknown"})`,
    todo,
    cause,
  });
}
