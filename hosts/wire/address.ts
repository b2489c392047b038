/** The host and URL of a listening WebSocket server. */
import { fileFault } from "../../dsl/errors/file-error.ts";
import { errorCode } from "../../runtime/platform/node-host.ts";

/** A host as `listen` takes it: an IPv6 address has no brackets. */
export function bareHost(host: string): string {
  return host.trim().replace(/^\[(.*)\]$/, "$1");
}

/** A URL cannot carry an IPv6 zone, which has no meaning on another machine anyway. */
export function webSocketUrl(host: string, port: number): string {
  const bare = bareHost(host) || "localhost";
  return `ws://${bare.includes(":") ? `[${bare.replace(/%.*/, "")}]` : bare}:${port}`;
}

/** The advice for an error of `listen`. */
export function listenRemedy(error: unknown): string {
  const code = errorCode(error);
  if (code === "EADDRINUSE") return "Choose a free port";
  if (code === "EACCES") return "Choose a port that this user may listen on";
  const isHost = ["EADDRNOTAVAIL", "ENOTFOUND", "EAI_AGAIN"].includes(code);
  return isHost ? "Choose an address of this machine" : fileFault(error).todo;
}
