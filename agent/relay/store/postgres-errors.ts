/** What a PostgreSQL failure means for a relay's operator. No error repeats any part of the password. */
import { ProtocolError } from "../../../dsl/errors.ts";
import { fileError } from "../../../dsl/file-error.ts";
import type { Fault } from "../../../dsl/file-error.ts";
import { errorCode } from "../../../runtime/store/node-host.ts";
import { unusable } from "./database.ts";

const ENCODE =
  "Percent-encode the user name and password: # is %23, / is %2F, ? is %3F, @ is %40 and % is %25";
const REACH = "Check the URL's host and port, and that the server is running and reachable";
export const SILENT: Fault = { what: "it did not answer in time", todo: REACH };

/** By SQLSTATE, or by Node's error code. */
const ADVICE: readonly (readonly [codes: RegExp, todo: string])[] = [
  [/^28P01$/, `Check the URL's user name and password. ${ENCODE}`],
  [/^28000$/, "Check the URL's user name and sslmode against the server's roles and pg_hba.conf"],
  [/^3D000$/, "Create that database, or correct its name in the URL"],
  [
    /^(?:42501|3F000)$/,
    "Grant the user CONNECT on the database, CREATE on its schema, and access to the aura_* tables",
  ],
  [/^42P01$/, "Finish restoring the database, or restart the relay to create empty tables"],
  [
    /^53100$/,
    "Free space on the database server, or delete an account's messages with `aura relay revoke NAME --purge`",
  ],
  [/^53300$/, "Raise the server's connection limit: a relay process uses up to seven"],
  [
    /^(?:57014|55P03|40P01)$/,
    "End the transaction that locks the aura_* tables (see pg_stat_activity), or reduce the server's load",
  ],
  [/^25006$/, "Point the URL at the primary server"],
  [/^57P0/, "Wait until the server has restarted"],
  [/^ERR_TLS_CERT_ALTNAME_INVALID$/, "Use the host name that the server's certificate has"],
  [/^CERT_(?:HAS_EXPIRED|NOT_YET_VALID)$/, "Renew the server's certificate, or correct this clock"],
  [/^ERR_OSSL/, "Check that sslcert and sslkey name a PEM certificate and its unencrypted key"],
  [/CERT|SIGNATURE/, "Add sslrootcert=FILE to the URL, with the certificate of the server's CA"],
  [/^E(?!RR_)[A-Z_]+$/, REACH],
  [/^[\dA-Z]{5}$/, "See the server's log"],
];
const OTHERWISE =
  "Check the URL's host, port, password and sslmode, and that the server is running and reachable";

export class PostgresErrors {
  /** The server and database, unless they may be a part of the password. */
  readonly #name: string | undefined;

  constructor(url: string, name: string) {
    this.#name = isAmbiguous(url) ? undefined : name;
  }

  of(cause: unknown): ProtocolError {
    if (cause instanceof ProtocolError) return cause;
    const first: unknown = cause instanceof AggregateError ? cause.errors[0] : cause;
    const code = errorCode(first);
    return this.with({
      what:
        this.#name !== undefined && first instanceof Error ? first.message : code || "it failed",
      todo: ADVICE.find(([codes]) => codes.test(code))?.[1] ?? OTHERWISE,
    });
  }

  with({ what, todo }: Fault): ProtocolError {
    if (this.#name !== undefined) return unusable(this.#name, { what, todo });
    return unusable("at the given URL", {
      what: `${what}, and the URL has an @ after a /, ? or #`,
      todo: `${ENCODE}. Otherwise: ${todo}`,
    });
  }
}

/** The error for a URL that `pg` refuses before it connects. It reads the certificate files then. */
export function urlError(url: string, cause: unknown): ProtocolError {
  const code = errorCode(cause);
  if (cause instanceof Error && "syscall" in cause) {
    // Reading a folder fails without a path. A value that is no path may be the key itself.
    const given = [...url.matchAll(/[?&]ssl(?:root)?(?:cert|key)=([^&#]*)/g)].map(
      ([, path]) => path,
    );
    const paths = "path" in cause ? String(cause.path) : given.join(" or ");
    if (paths.includes("-----"))
      return new ProtocolError({
        code: "Storage",
        what: "a TLS parameter of the database URL does not name a file",
        todo: "Pass the path of a PEM file, not its contents",
      });
    return fileError("Storage", `the database URL's TLS file ${paths} cannot be read`, cause);
  }
  const isSyntax = code === "ERR_INVALID_URL" || cause instanceof URIError;
  return new ProtocolError({
    code: "Storage",
    what: `the database URL is invalid${!isSyntax && cause instanceof Error ? ` (${cause.message})` : ""}`,
    todo: isSyntax
      ? `Use postgres://user:password@host:port/database. ${ENCODE}`
      : "Correct its parameters",
  });
}

/** An unencoded `/`, `?` or `#` in a password ends the URL's authority early, and leaves the real `@` behind it. */
function isAmbiguous(url: string): boolean {
  return /^[a-z]+:\/\/[^/?#]*:[^/?#]*[/?#].*@/s.test(
    url.replace(/[?&](?:user|password)=[^&]*/g, ""),
  );
}
