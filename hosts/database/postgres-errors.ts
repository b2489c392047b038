/**
 * Translates PostgreSQL failures into errors with advice for an operator. No error includes any
 * part of the password.
 */
import { isError } from "../../dsl/support/built-ins.ts";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { fileError, UNKNOWN_REMEDY } from "../../dsl/errors/file-error.ts";
import type { Fault } from "../../dsl/errors/file-error.ts";
import { errorCode } from "../../runtime/platform/node-host.ts";
import { unusable } from "./owner.ts";
import type { DatabaseOwner } from "./owner.ts";
import type { StandbyState } from "./postgres-standby.ts";

const ENCODING_ADVICE =
  "Percent-encode the user name and password: # is %23, / is %2F, ? is %3F, @ is %40 and % is %25";

type Advice = readonly [codes: RegExp, todo: string];

function reachabilityAdvice({ postgres }: DatabaseOwner): string {
  return `Check the URL's host and port, and that the ${postgres} is running and reachable`;
}

function connectionAdvice({ postgres }: DatabaseOwner): string {
  return `Check the URL's host, port, password and sslmode, and that the ${postgres} is running and reachable`;
}

/** Returns the table of advice, matched against the SQLSTATE or Node's error code. */
function adviceFor(owner: DatabaseOwner): readonly Advice[] {
  const { program, postgres, freeSpace } = owner;
  return [
    [/^28P01$/, `Check the URL's user name and password. ${ENCODING_ADVICE}`],
    [
      /^28000$/,
      `Check the URL's user name and sslmode against the ${postgres}'s roles and pg_hba.conf`,
    ],
    [/^3D000$/, "Create that database, or correct its name in the URL"],
    [
      /^(?:42501|3F000)$/,
      "Grant the user CONNECT on the database, USAGE and CREATE on its schema, and access to the aura_* tables. With a synchronous standby, it also needs EXECUTE on pg_logical_emit_message",
    ],
    [/^42P01$/, `Finish restoring the database, or restart the ${program} to create empty tables`],
    [
      /^42703$/,
      `Undo the migration that changed the aura_* tables, or drop them all and restart the ${program} to create empty ones`,
    ],
    [/^23505$/, `Delete the duplicate rows that the ${postgres}'s log names`],
    // PgBouncer gives all its errors this code.
    [
      /^08P01$/,
      `See the pooler's log. If the ${postgres} behind it is down, wait for that. Otherwise check the URL against the pooler's users and databases. It must be in session or transaction mode. If it refuses a startup parameter, remove that from the URL, and name a schema with ?schema=`,
    ],
    [/^53100$/, `Free space on the database server, or ${freeSpace}`],
    [/^53300$/, `Raise the ${postgres}'s connection limit: a ${program} process uses up to seven`],
    [
      /^(?:57014|55P03|40P01)$/,
      `End the transaction that locks the aura_* tables (see pg_stat_activity), or reduce the ${postgres}'s load`,
    ],
    [
      /^25006$/,
      "Point the URL at the primary server, with a user for whom default_transaction_read_only is off",
    ],
    [/^57P0/, `Wait until the ${postgres} has restarted`],
    [/^ERR_TLS_CERT_ALTNAME_INVALID$/, `Use the host name that the ${postgres}'s certificate has`],
    [
      /^CERT_(?:HAS_EXPIRED|NOT_YET_VALID)$/,
      `Renew the ${postgres}'s certificate, or correct this clock`,
    ],
    [/^ERR_OSSL/, "Check that sslcert and sslkey name a PEM certificate and its unencrypted key"],
    [
      /CERT|SIGNATURE/,
      `Add sslrootcert=FILE to the URL, with the certificate of the ${postgres}'s CA`,
    ],
    [/^E(?!RR_)[A-Z_]+$/, reachabilityAdvice(owner)],
    [/^[\dA-Z]{5}$/, `See the ${postgres}'s log`],
  ];
}

/** The SQLSTATEs of bad data, a violated constraint, a deadlock, a limit, a busy lock and a full disk. */
const ROLLED_BACK = /^(?:22|23|40|54|55P03|53100)/;

export class PostgresErrors {
  /**
   * The database and server name for errors. Undefined if the URL may have an unencoded password,
   * since the parsed name could then contain part of it.
   */
  readonly #name: string | undefined;
  readonly #owner: DatabaseOwner;
  readonly #faults = new WeakMap<ProtocolError, Fault>();
  readonly #rolledBack = new WeakSet<ProtocolError>();

  constructor(url: string, name: string, owner: DatabaseOwner) {
    this.#owner = owner;
    this.#name = mayHaveUnencodedPassword(url) ? undefined : name;
  }

  /** Converts anything that the driver threw to a `Storage` error with advice. */
  of(cause: unknown): ProtocolError {
    if (cause instanceof ProtocolError) return cause;
    // A host with several addresses fails with an AggregateError.
    const first: unknown =
      isError(cause) && "errors" in cause && Array.isArray(cause.errors) ? cause.errors[0] : cause;
    const code = errorCode(first);
    // pg reports a failed handshake or a lost connection as a plain Error without a code.
    const isFromDriver = code === "" && isError(first) && first.name === "Error";
    const advice = adviceFor(this.#owner).find(([codes]) => codes.test(code));
    const error = this.with({
      what: this.#name !== undefined && isError(first) ? first.message : code || "it failed",
      todo: advice?.[1] ?? (isFromDriver ? connectionAdvice(this.#owner) : UNKNOWN_REMEDY),
    });
    if (ROLLED_BACK.test(code)) this.#rolledBack.add(error);
    return error;
  }

  /** Checks whether an error of `of` shows that its statement took no effect. */
  isRolledBack(error: unknown): boolean {
    return error instanceof ProtocolError && this.#rolledBack.has(error);
  }

  /** Returns the error for a database call that missed its deadline. */
  silent(standby: StandbyState): ProtocolError {
    const also = standby === "none" ? "" : ", as well as its synchronous standby";
    return this.with({
      what: "it did not answer in time",
      todo: reachabilityAdvice(this.#owner) + also,
    });
  }

  closed(): ProtocolError {
    return this.with(this.#owner.closed);
  }

  /** Builds the error for a fault, naming the database if that cannot reveal the password. */
  with(fault: Fault): ProtocolError {
    const error = this.#errorNamingDatabase(fault);
    this.#faults.set(error, fault);
    return error;
  }

  /** Returns an error's cause and advice without the database's name. */
  faultOf(cause: unknown): Fault {
    const error = this.of(cause);
    return this.#faults.get(error) ?? error;
  }

  #errorNamingDatabase({ what, todo }: Fault): ProtocolError {
    if (this.#name !== undefined) return unusable(this.#owner, this.#name, { what, todo });
    return unusable(this.#owner, "at the given URL", {
      what: `${what}, and the URL has an @ after a /, ? or #`,
      todo: `${ENCODING_ADVICE}. Otherwise: ${todo}`,
    });
  }
}

/**
 * Returns the error for a URL that `pg` rejects before connecting, which is also when it reads the
 * certificate files.
 */
export function urlError(url: string, cause: unknown): ProtocolError {
  const code = errorCode(cause);
  if (isError(cause) && "syscall" in cause) {
    // The error from reading a folder has no `path`, so take the paths from the URL. Never print a
    // value that is the key itself.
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
  const isSyntax = code === "ERR_INVALID_URL" || (isError(cause) && cause.name === "URIError");
  return new ProtocolError({
    code: "Storage",
    what: `the database URL is invalid${!isSyntax && isError(cause) ? ` (${cause.message})` : ""}`,
    todo: isSyntax
      ? `Use postgres://user:password@host:port/database. ${ENCODING_ADVICE}`
      : "Correct its parameters",
  });
}

/**
 * Detects a password with an unencoded `/`, `?` or `#`, which ends the URL's authority before the
 * real `@`.
 */
function mayHaveUnencodedPassword(url: string): boolean {
  return /^[a-z]+:\/\/[^/?#]*:[^/?#]*[/?#].*@/s.test(
    url.replace(/[?&](?:user|password)=[^&]*/g, ""),
  );
}
