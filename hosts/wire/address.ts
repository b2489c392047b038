/** The host and URL of a listening WebSocket server. */

/** A host as `listen` takes it: an IPv6 address has no brackets. */
export function bareHost(host: string): string {
  return host.trim().replace(/^\[(.*)\]$/, "$1");
}

/** A URL cannot carry an IPv6 zone, which has no meaning on another machine anyway. */
export function webSocketUrl(host: string, port: number): string {
  const bare = bareHost(host) || "localhost";
  return `ws://${bare.includes(":") ? `[${bare.replace(/%.*/, "")}]` : bare}:${port}`;
}
