/**
 * Adapts URLs written for other PostgreSQL drivers to `pg`, and rejects those that would make `pg`
 * throw while connecting.
 */
import { Client } from "pg";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { urlError } from "./postgres-errors.ts";

export interface PostgresAddress {
  readonly url: string;
  /** The database and server, for use in error messages. */
  readonly name: string;
}

/**
 * The values of `ssl` that turn TLS off in postgres.js, asyncpg and JDBC; `SSL_ON` has those that
 * turn it on. `pg` would mistake an unknown string for an options object.
 */
const SSL_OFF = /^(?:false|off|no|disable)$/i;
const SSL_ON = /^(?:true|on|yes|allow|prefer|require|verify-ca|verify-full)$/i;
const HOST_LIST = /^[a-z]+:\/\/(?:[^/?#]*@)?[^/?#@]*,[^/?#@]*(?:[/?][^@]*)?$/;

export function parametersOf(url: string): URLSearchParams {
  return new URLSearchParams(/\?([^#]*)/.exec(url)?.[1]);
}

/**
 * Validates a database URL and converts it for `pg`.
 * @throws ProtocolError `Storage` if the URL is invalid or names several hosts
 */
export function addressOf(given: string): PostgresAddress {
  // In libpq, `sslrootcert=system` means the system's certificate authorities, not a file.
  const isSystem = parametersOf(given).get("sslrootcert") === "system";
  const url = isSystem ? overridden(given, "sslrootcert=&sslmode=verify-full") : given;
  const { host, port, database, ssl } = parse(url);
  if (host.includes(",") && !host.startsWith("/")) throw severalHosts();
  if (!(port >= 0 && port < 2 ** 16))
    throw invalid("has an invalid port", "Use a number up to 65535");
  return { url: withKnownSsl(url, ssl), name: `${database} at ${host}:${port}` };
}

function parse(url: string): Client {
  try {
    return new Client(url);
  } catch (error) {
    throw HOST_LIST.test(url) ? severalHosts() : urlError(url, error);
  }
}

function withKnownSsl(url: string, ssl: unknown): string {
  if (typeof ssl !== "string") return url;
  if (SSL_OFF.test(ssl)) return overridden(url, "ssl=0");
  if (SSL_ON.test(ssl)) return overridden(url, "ssl=1");
  throw invalid(
    "has an unknown value for ssl",
    "Replace it with sslmode=verify-full, no-verify or disable",
  );
}

/** Overrides URL parameters by appending them, since `pg` uses a parameter's last value. */
function overridden(url: string, parameters: string): string {
  return url.replace(
    /^[^#]*/,
    (start) => `${start}${start.includes("?") ? "&" : "?"}${parameters}`,
  );
}

function severalHosts(): ProtocolError {
  return invalid(
    "names several hosts",
    "Name one that always leads to the primary, such as a proxy or the cluster's writer endpoint",
  );
}

function invalid(what: string, todo: string): ProtocolError {
  return new ProtocolError({ code: "Storage", what: `the database URL ${what}`, todo });
}
