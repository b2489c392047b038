/** Translates the URLs of other PostgreSQL drivers for `pg`, and refuses those on which it would throw while it connects. */
import { Client } from "pg";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { urlError } from "./postgres-errors.ts";

export interface PostgresAddress {
  readonly url: string;
  /** The database and its server, for errors. */
  readonly name: string;
}

/** Values of `ssl` in postgres.js, asyncpg and JDBC. `pg` takes an unknown text for an object. */
const SSL_OFF = /^(?:false|off|no|disable)$/i;
const SSL_ON = /^(?:true|on|yes|allow|prefer|require|verify-ca|verify-full)$/i;
const HOST_LIST = /^[a-z]+:\/\/(?:[^/?#]*@)?[^/?#@]*,[^/?#@]*(?:[/?][^@]*)?$/;

export function parametersOf(url: string): URLSearchParams {
  return new URLSearchParams(/\?([^#]*)/.exec(url)?.[1]);
}

/** @throws ProtocolError `Storage` */
export function addressOf(given: string): PostgresAddress {
  // For libpq, this names the system's certificate authorities and not a file.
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

/** `pg` takes the last value of a parameter. */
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
