/**
 * A journal of the relay's credentials in a file beside its SQLite database. Without it, restoring
 * the database from a backup while no relay runs would bring back revoked tokens and purged
 * (deleted) messages.
 *
 * An *account* here is one credential with its messages. Its sequence number, `last_seq`, rises
 * with each stored message, and by at least `CHANGE_STEP` with each change of the credential. The
 * relay and the `aura relay` commands append one line per change. Of an account's lines, the one
 * with the highest sequence number counts, so writers need no lock.
 */
import { closeSync, existsSync, fsyncSync, openSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import * as v from "valibot";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { fileError } from "../../dsl/errors/file-error.ts";
import { utf8ToBytes } from "../../runtime/crypto/hash.ts";
import { refuseNewer } from "../../runtime/format.ts";
import { writeWhole } from "../../runtime/platform/files.ts";
import { nodeFiles } from "../../runtime/platform/node-files.ts";
import { appliedToken, restoreAppliedToken } from "./default-token.ts";
import { CHANGE_STEP, DEFAULT_ACCOUNT, readCredentials, repeatChanges } from "./store/accounts.ts";
import type { CredentialRow, Credentials } from "./store/accounts.ts";
import type { Database } from "./store/database.ts";
import { databaseId } from "./store/settings.ts";

const FILE = "credentials.jsonl";
const VERSION = 1;
/**
 * The file is compacted when its line count exceeds twice the number of current lines by this many.
 */
const SPARE_LINES = 1000;
const sequence = v.pipe(v.number(), v.safeInteger());
/**
 * One line of the file: an account's credential, the id of its `database`, and the sequence number
 * below which its messages were `purged`.
 */
const line = v.object({
  version: v.literal(VERSION),
  database: v.string(),
  name: v.string(),
  token_hash: v.nullable(v.string()),
  quota: v.nullable(sequence),
  last_seq: sequence,
  purged: sequence,
});
type Line = v.InferOutput<typeof line>;
/**
 * The name on a special line that belongs to no account. It holds the hash of the default account's
 * token, as the relay last took it from the file `token` in its folder.
 */
const TOKEN_FILE = "/token";

export class CredentialJournal {
  readonly #database: Database;
  readonly #folder: string;
  /** `serve` in the running relay, and `manage` in a command such as `aura relay revoke`. */
  readonly #use: "serve" | "manage";
  readonly #onError: (error: Error) => void;
  #databaseId = "";
  #tokenFileLine: CredentialRow | undefined;
  #isBehind = false;

  /**
   * @param onError receives a notice when changes were reapplied after a restore, or the file
   * cannot be used. Neither stops the caller
   */
  constructor(
    database: Database,
    folder: string,
    use: "serve" | "manage",
    onError: (error: Error) => void,
  ) {
    this.#database = database;
    this.#folder = folder;
    this.#use = use;
    this.#onError = onError;
  }

  /** True if the file could not be read or written, so that `reconcile` must be called again. */
  get isBehind(): boolean {
    return this.#isBehind;
  }

  get #path(): string {
    return join(this.#folder, FILE);
  }

  /**
   * Reapplies the credential changes that the database lacks, and records those that the journal
   * file lacks. Only the serving relay reapplies a purge of a credential's messages.
   * @throws ProtocolError `Storage` if the database fails, `Outdated` if a newer release wrote the file
   */
  async reconcile(): Promise<void> {
    this.#databaseId = (await databaseId(this.#database)) ?? "";
    const inJournal = this.#read();
    if (inJournal === undefined) return;
    const inDatabase = await readCredentials(this.#database);
    const tokenLines = await this.#reconcileToken(inJournal, inDatabase);
    const purges = this.#use === "serve" ? inJournal.purges : new Map<string, number>();
    const repeated = await repeatChanges(this.#database, { ...inJournal, purges }, inDatabase);
    if (repeated > 0) this.#onError(restoredDatabaseError(this.#path, repeated));
    const missing = [...inDatabase.accounts.values()]
      .map((row) => this.#toLine(row, inDatabase.purges.get(row.name)))
      .filter((each) => isUnrecorded(each, inJournal));
    if (this.#append([...missing, ...tokenLines])) this.#isBehind = false;
  }

  /**
   * Appends a credential change, once it is committed. `purged` is the sequence number below which
   * messages are to be deleted.
   */
  record(row: CredentialRow, purged?: number): void {
    this.#append([this.#toLine(row, purged)]);
  }

  /**
   * Reconciles the hash of the default token that the relay last took from the file `token`. If the
   * database is older than the journal, the journal's hash is written to the database. Returns a
   * line to append if the two hashes then differ.
   */
  async #reconcileToken(inJournal: Credentials, inDatabase: Credentials): Promise<readonly Line[]> {
    const { token_hash: recorded, last_seq = 0 } = this.#tokenFileLine ?? {};
    const [journalSeq = 0, databaseSeq = 0] = [inJournal, inDatabase].map(
      ({ accounts }) => accounts.get(DEFAULT_ACCOUNT)?.last_seq,
    );
    if (typeof recorded === "string" && databaseSeq < journalSeq)
      await restoreAppliedToken(this.#database, recorded);
    const token_hash = await appliedToken(this.#database);
    if (token_hash === recorded) return [];
    return [this.#toLine({ name: TOKEN_FILE, token_hash, quota: null, last_seq: last_seq + 1 })];
  }

  #toLine({ name, token_hash, quota, last_seq }: CredentialRow, purged = 0): Line {
    return {
      version: VERSION,
      database: this.#databaseId,
      name,
      token_hash,
      quota,
      last_seq,
      purged,
    };
  }

  /**
   * Returns this database's credentials as the journal records them, or `undefined` if the file
   * cannot be read. The serving relay also compacts a bloated file.
   */
  #read(): Credentials | undefined {
    const texts = this.#attempt("read", () =>
      existsSync(this.#path) ? readFileSync(this.#path, "utf8").split("\n") : [],
    );
    if (texts === undefined) return undefined;
    const latest = latestLines(this.#path, texts);
    // Compact the file. A line that a command appends meanwhile is lost, but is recorded again from
    // the database.
    if (this.#use === "serve" && texts.length > 2 * latest.length + SPARE_LINES)
      this.#attempt("written", () =>
        writeWhole(nodeFiles, this.#folder, FILE, utf8ToBytes(serializeLines(latest))),
      );
    const own = latest.filter(({ database }) => database === this.#databaseId);
    const accounts = new Map(own.map((each) => [each.name, each]));
    this.#tokenFileLine = accounts.get(TOKEN_FILE);
    accounts.delete(TOKEN_FILE);
    return { accounts, purges: new Map(own.map(({ name, purged }) => [name, purged])) };
  }

  /** Appends lines to the file and flushes it. Returns false if that fails. */
  #append(lines: readonly Line[]): boolean {
    // A command never creates the file. It may run as another user, whose file the relay could not
    // write.
    if (lines.length === 0 || (this.#use === "manage" && !existsSync(this.#path))) return true;
    const append = (): true => {
      const file = openSync(this.#path, "a", 0o600);
      try {
        writeFileSync(file, serializeLines(lines));
        fsyncSync(file);
        nodeFiles.syncFolder(this.#folder);
        return true;
      } finally {
        closeSync(file);
      }
    };
    return this.#attempt("written", append) === true;
  }

  #attempt<T>(verb: "read" | "written", work: () => T): T | undefined {
    try {
      return work();
    } catch (error) {
      const failed = `a restore may undo changes of credentials, because ${this.#path} cannot be ${verb}`;
      if (!this.#isBehind) this.#onError(fileError("Storage", failed, error));
      this.#isBehind = true;
      return undefined;
    }
  }
}

/**
 * Serializes lines. Each begins with a line break, so that a line torn by a crash does not run into
 * the next.
 */
function serializeLines(lines: readonly Line[]): string {
  return lines.map((each) => `\n${JSON.stringify(each)}`).join("");
}

/**
 * Returns the latest line for each account of each database, with the highest purge recorded for
 * it.
 */
function latestLines(path: string, texts: readonly string[]): readonly Line[] {
  const latest = new Map<string, Line>();
  for (const record of texts.flatMap(parseLine)) {
    refuseNewer(path, record, VERSION);
    if (!v.is(line, record)) continue;
    const key = `${record.database} ${record.name}`;
    const before = latest.get(key) ?? record;
    const purged = Math.max(before.purged, record.purged);
    latest.set(key, { ...(record.last_seq >= before.last_seq ? record : before), purged });
  }
  return [...latest.values()];
}

function parseLine(text: string): readonly unknown[] {
  try {
    return [JSON.parse(text)];
  } catch {
    return [];
  }
}

/**
 * Returns true if the database's row has a change that the journal lacks. Storing messages also
 * raises the sequence number, but by less than `CHANGE_STEP`.
 */
function isUnrecorded(inDatabase: Line, { accounts, purges }: Credentials): boolean {
  const inJournal = accounts.get(inDatabase.name);
  if (inJournal === undefined || inDatabase.purged > (purges.get(inDatabase.name) ?? 0))
    return true;
  if (inDatabase.last_seq < inJournal.last_seq) return false;
  return (
    inDatabase.last_seq >= inJournal.last_seq + CHANGE_STEP ||
    inDatabase.token_hash !== inJournal.token_hash ||
    inDatabase.quota !== inJournal.quota
  );
}

function restoredDatabaseError(path: string, accounts: number): ProtocolError {
  return new ProtocolError({
    code: "InvalidState",
    what: `the database was older than ${path}, so the later changes of ${accounts} of its credentials were repeated, including any purge`,
    todo: "To return to the backup's state instead, stop the relay, delete that file and restore again",
  });
}
