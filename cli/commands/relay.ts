/**
 * `aura relay`: runs a relay, the untrusted server that stores and forwards devices' encrypted
 * messages. Its subcommands manage *credentials*: named access tokens, each with a storage quota.
 */
import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import { InvalidArgumentError, Option } from "commander";
import type { Command } from "commander";
import { CredentialJournal } from "../../hosts/relay/credential-journal.ts";
import { credentialsIn } from "../../hosts/relay/credentials.ts";
import type { RelayCredentials } from "../../hosts/relay/credentials.ts";
import { startRelay } from "../../hosts/relay/server.ts";
import type { DatabaseUse } from "../../hosts/relay/store/database.ts";
import { SQLITE_FILE, openDatabase, requireFolder } from "../../hosts/relay/store/open.ts";
import type { AddCommand, CommandHost } from "../../codegen/command.ts";
import { lookUp } from "../../codegen/files/text-file.ts";
import { secondsOf } from "../../dsl/model/duration.ts";
import type { Duration } from "../../dsl/model/duration.ts";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { fileError } from "../../dsl/errors/file-error.ts";
import { wallClock } from "../../runtime/time/wall-clock.ts";
import { between, portNumber } from "../flags/parsers.ts";
import { untilInterrupted } from "../terminal/interrupt.ts";
import { aligned } from "../terminal/table.ts";
import { decodeText } from "../../codegen/files/decode-text.ts";

interface RelayFlags {
  readonly host: string;
  readonly port: number;
  readonly folder: string;
  readonly database?: string;
  readonly tlsCert?: string;
  readonly tlsKey?: string;
  readonly retention?: number;
  readonly maxConnections?: number;
}

const parseSize = quantityParser(
  { b: 1, kb: 1e3, mb: 1e6, gb: 1e9, tb: 1e12, kib: 2 ** 10, mib: 2 ** 20, gib: 2 ** 30 },
  "500MB, 2GB",
);
const parseTimeWithUnit = quantityParser({ s: 1, min: 60, h: 3600, d: 86_400 }, "90m, 12h, 30d");
/**
 * Parses a retention period to seconds: first as an ordinary duration such as `90m`, and otherwise
 * with `parseTimeWithUnit`. That parser ignores case, so it has no unit `m`: `6M`, meant as months,
 * would delete messages after six minutes.
 */
const parseRetention = (text: string): number => {
  const seconds = secondsOf(text.trim());
  return parseTimeWithUnit(seconds === undefined ? text : `${seconds}s`);
};

function withUnit(seconds: number | undefined): Duration | "unlimited" | undefined {
  if (seconds === undefined) return undefined;
  return seconds === Infinity ? "unlimited" : `${BigInt(Math.ceil(seconds))}s`;
}

export const addRelay: AddCommand = (program, host) => {
  const relay = program
    .command("relay")
    .option("--host <address>", "address to listen on; use TLS for a public one", "127.0.0.1")
    .option("--port <number>", "port to listen on", portNumber, 4711)
    .option("--folder <path>", "data folder", ".aura/relay")
    .addOption(
      new Option("--database <url>", "use PostgreSQL instead of SQLite").env("AURA_RELAY_DATABASE"),
    )
    .option("--tls-cert <file>", "PEM certificate chain, to serve wss://")
    .option("--tls-key <file>", "its PEM private key")
    .option(
      "--retention <duration>",
      "how long messages are stored, such as 90m, 12h or unlimited (default: 30d)",
      parseRetention,
    )
    .option("--max-connections <number>", "per issued credential (default: 256)", between(1, 1e6))
    .configureHelp({ showGlobalOptions: true })
    .action(async (flags: RelayFlags) => {
      requireFolder(flags.folder, host.cwd);
      const server = await startRelay({
        host: flags.host,
        port: flags.port,
        database: flags.database,
        maxConnections: flags.maxConnections,
        retention: withUnit(flags.retention),
        folder: resolve(host.cwd, flags.folder),
        tls: readTlsFiles(flags, host),
        onError: ({ message }) => host.error(message),
      });
      const interrupted = untilInterrupted();
      host.out(
        `Devices reach this relay at ${server.url}${server.url.endsWith("/") ? "TOKEN, with a token from `aura relay issue`" : ""}`,
      );
      await interrupted;
      await server.close();
    });
  addCredentialCommands(relay, host);
};

/**
 * Adds `issue`, `revoke`, `quota` and `list`. They open the relay's database directly, instead of
 * contacting a running relay.
 */
function addCredentialCommands(relay: Command, host: CommandHost): void {
  const withCredentials = async <T>(
    work: (credentials: RelayCredentials) => Promise<T>,
    use: DatabaseUse = "manage",
  ): Promise<T> => {
    const flags = relay.opts<RelayFlags>();
    const folder = resolve(host.cwd, flags.folder);
    requireFolder(flags.folder, host.cwd);
    if (
      flags.database === undefined &&
      lookUp(resolve(folder, SQLITE_FILE), host.cwd) === undefined
    )
      throw invalid(
        `${folder} has no relay database`,
        "Pass the relay's --folder or --database, or run `aura relay` first",
      );
    const clock = wallClock({ epochMs: 1 });
    const database = await openDatabase(folder, flags.database, clock, use);
    try {
      const warn = ({ message }: Error): void => host.error(message);
      database.warnings?.forEach(warn);
      if (database.isShared) return await work(credentialsIn(database, clock));
      // SQLite only: changes also go to a journal file, so that restoring the database from a
      // backup cannot bring back a revoked token or purged messages.
      const journal = new CredentialJournal(database, folder, "manage", warn);
      const beforeChange = journal.reconcile.bind(journal);
      const record = journal.record.bind(journal);
      return await work(
        credentialsIn(database, clock, { beforeChange, onChange: record, onPurge: record }),
      );
    } finally {
      await database.close();
    }
  };
  relay
    .command("issue <name>")
    .description("print a new token for one account; its URL is wss://HOST/TOKEN")
    .option("--quota <size>", "storage limit (default: 1GB)", parseSize)
    .action(async (name: string, { quota }: { readonly quota?: number }) =>
      host.out(await withCredentials(({ issue }) => issue(name, { quotaBytes: quota }))),
    );
  relay
    .command("revoke <name>")
    .description("refuse a token and close its connections")
    .option("--purge", "also delete its messages")
    .action(async (name: string, flags: { readonly purge?: boolean }) => {
      await withCredentials(({ revoke }) => revoke(name, flags));
      host.out(`Revoked ${name}.`);
    });
  relay
    .command("quota <name>")
    .description("change a credential's storage limit")
    .argument("<size>", "such as 500MB, or unlimited", parseSize)
    .action(async (name: string, bytes: number) => {
      await withCredentials(({ setQuota }) => setQuota(name, bytes));
      host.out(`The quota of ${name} is ${megabytes(bytes)}.`);
    });
  relay
    .command("list")
    .description("show the credentials and their storage use")
    .action(async () => {
      const rows = (await withCredentials(({ list }) => list(), "read")).map((each) => [
        each.name,
        each.revoked ? "revoked" : "active",
        megabytes(each.usedBytes),
        megabytes(each.quotaBytes),
      ]);
      for (const line of aligned([["name", "state", "used", "quota"], ...rows])) host.out(line);
    });
}

function readTlsFiles(
  { tlsCert, tlsKey }: RelayFlags,
  { cwd }: CommandHost,
): { cert: string; key: string } | undefined {
  const read = (flag: string, file: string | undefined): string => {
    if (file === undefined)
      throw invalid(`${flag} is missing`, "Pass both --tls-cert and --tls-key");
    try {
      return decodeText(readFileSync(resolve(cwd, file)));
    } catch (error) {
      // Do not echo the argument if it looks like the private key itself, as PEM or base64.
      if (/-----|\n|^(?:LS0t|M[A-I])[A-Za-z\d+/= ]{50,}$/.test(file))
        throw invalid(
          `${flag} does not name a file`,
          "Pass the path of a PEM file, not its contents",
        );
      throw fileError("InvalidInput", `the ${flag} file ${file} cannot be read`, error);
    }
  };
  return (tlsCert ?? tlsKey) === undefined
    ? undefined
    : { cert: read("--tls-cert", tlsCert), key: read("--tls-key", tlsKey) };
}

/** Returns a parser for a number with one of the given units, or for `unlimited`. */
function quantityParser(
  units: Readonly<Record<string, number>>,
  examples: string,
): (text: string) => number {
  return (text) => {
    if (text === "unlimited") return Infinity;
    const [, amount, unit = ""] =
      /^(\d+(?:\.\d+)?) ?([a-z]+)$/.exec(text.trim().toLowerCase()) ?? [];
    const value = Math.round(Number(amount) * (units[unit] ?? Number.NaN));
    if (Number.isSafeInteger(value) && value > 0) return value;
    throw new InvalidArgumentError(`Give a value such as ${examples} or unlimited.`);
  };
}

function megabytes(bytes: number): string {
  return bytes === Infinity ? "unlimited" : `${Number((bytes / 1e6).toFixed(3))} MB`;
}

function invalid(what: string, todo: string): ProtocolError {
  return new ProtocolError({ code: "InvalidInput", what, todo });
}
