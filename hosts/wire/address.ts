/** Formats the host and URL of a listening WebSocket server, and explains failures to listen. */
import { fileFault } from "../../dsl/errors/file-error.ts";
import { errorCode } from "../../runtime/platform/node-host.ts";

/**
 * Returns a host in the form that Node's `listen` takes, which has no brackets around an IPv6
 * address.
 */
export function bareHost(host: string): string {
  return host.trim().replace(/^\[(.*)\]$/, "$1");
}

/**
 * Builds a server's `ws://` URL. It drops an IPv6 zone, which a URL cannot carry and which has no
 * meaning on another machine.
 */
export function webSocketUrl(host: string, port: number): string {
  const bare = bareHost(host) || "localhost";
  return `ws://${bare.includes(":") ? `[${bare.replace(/%.*/, "")}]` : bare}:${port}`;
}

/** Returns the advice to show for an error of `listen`. */
export function listenRemedy(error: unknown): string {
  const code = errorCode(error);
  if (code === "EADDRINUSE") return "Choose a free port";
  if (code === "EACCES") return "Choose a port that this user may listen on";
  const isHost = ["EADDRNOTAVAIL", "ENOTFOUND", "EAI_AGAIN"].includes(code);
  return isHost ? "Choose an address of this machine" : fileFault(error).todo;
}
