/**
 * A copy of the credentials beside a SQLite database, so that a restore does not undo their changes even if no relay is
 * running. The relay and the commands append one line per change. Of an account's lines, the one with the highest
 * sequence number counts, so writers need no lock.
 */
import { closeSync, existsSync, fsyncSync, openSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import * as v from "valibot";
import { ProtocolError } from "../../dsl/errors.ts";
import { fileError } from "../../dsl/file-error.ts";
import { refuseNewer } from "../../runtime/format.ts";
import { CHANGE_STEP, readCredentials, repeatChanges } from "./store/accounts.ts";
import type { CredentialRow, Credentials } from "./store/accounts.ts";
import type { Database } from "./store/database.ts";
import { readSetting } from "./store/settings.ts";

const FILE = "credentials.jsonl";
const VERSION = 1;
const sequence = v.pipe(v.number(), v.safeInteger());
const line = v.object({
  version: v.literal(VERSION),
  /** The setting `id` of the database. It is empty for one that version 0.2 created. */
  database: v.string(),
  name: v.string(),
  token_hash: v.nullable(v.string()),
  quota: v.nullable(sequence),
  last_seq: sequence,
  purged: sequence,
});
type Line = v.InferOutput<typeof line>;

export class CredentialJournal {
  readonly #database: Database;
  readonly #path: string;
  readonly #use: "serve" | "manage";
  readonly #onError: (error: Error) => void;
  #id = "";
  #isBehind = false;

  /** @param onError is told of repeated changes, and of a file that cannot be used. Neither stops the caller */
  constructor(
    database: Database,
    folder: string,
    use: "serve" | "manage",
    onError: (error: Error) => void,
  ) {
    this.#database = database;
    this.#path = join(folder, FILE);
    this.#use = use;
    this.#onError = onError;
  }

  /** Whether the file could not be read or written, and `reconcile` is to be called again. */
  get isBehind(): boolean {
    return this.#isBehind;
  }

  /**
   * Repeats the changes that the database lacks, and records those that the file lacks. Deleting the messages of a
   * repeated purge is left to the caller.
   *
   * @throws ProtocolError `Storage` if the database fails, `Outdated` if a newer release wrote the file
   */
  async reconcile(): Promise<void> {
    this.#id = (await readSetting(this.#database, "id")) ?? "";
    const text = this.#attempt("read", () =>
      existsSync(this.#path) ? readFileSync(this.#path, "utf8") : "",
    );
    if (text === undefined) return;
    const [known, stored] = [this.#parse(text), await readCredentials(this.#database)];
    const repeated = await repeatChanges(this.#database, known, stored);
    if (repeated > 0) this.#onError(olderThan(this.#path, repeated));
    const missing = [...stored.accounts.values()]
      .map((row) => this.#lineOf(row, stored.purges.get(row.name)))
      .filter((each) => isNews(each, known));
    if (this.#append(missing)) this.#isBehind = false;
  }

  /** Call it once the change is committed. `purged` is the sequence number below which messages are to be deleted. */
  record(row: CredentialRow, purged?: number): void {
    this.#append([this.#lineOf(row, purged)]);
  }

  #lineOf({ name, token_hash, quota, last_seq }: CredentialRow, purged = 0): Line {
    return { version: VERSION, database: this.#id, name, token_hash, quota, last_seq, purged };
  }

  #parse(text: string): Credentials {
    const [accounts, purges] = [new Map<string, CredentialRow>(), new Map<string, number>()];
    for (const record of text.split("\n").flatMap(parseLine)) {
      refuseNewer(this.#path, record, VERSION);
      if (!v.is(line, record) || record.database !== this.#id) continue;
      const { name, last_seq, purged } = record;
      if (last_seq >= (accounts.get(name)?.last_seq ?? 0)) accounts.set(name, record);
      if (purged > (purges.get(name) ?? 0)) purges.set(name, purged);
    }
    return { accounts, purges };
  }

  /** Returns whether nothing failed. */
  #append(lines: readonly Line[]): boolean {
    // A command may run as another user, whose file the relay could not write.
    if (lines.length === 0 || (this.#use === "manage" && !existsSync(this.#path))) return true;
    const append = (): true => {
      const file = openSync(this.#path, "a", 0o600);
      try {
        // A line that a crash has cut off must not run into the next.
        writeFileSync(file, lines.map((each) => `\n${JSON.stringify(each)}`).join(""));
        fsyncSync(file);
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

function parseLine(text: string): readonly unknown[] {
  try {
    return [JSON.parse(text)];
  } catch {
    return [];
  }
}

/** Messages raise the sequence number too, but by less than a change does. */
function isNews(stored: Line, { accounts, purges }: Credentials): boolean {
  const known = accounts.get(stored.name);
  if (known === undefined || stored.purged > (purges.get(stored.name) ?? 0)) return true;
  if (stored.last_seq < known.last_seq) return false;
  return (
    stored.last_seq >= known.last_seq + CHANGE_STEP ||
    stored.token_hash !== known.token_hash ||
    stored.quota !== known.quota
  );
}

function olderThan(path: string, accounts: number): ProtocolError {
  return new ProtocolError({
    code: "InvalidState",
    what: `the database was older than ${path}, so the later changes of ${accounts} of its credentials were repeated`,
    todo: "To return to the backup's credentials instead, stop the relay, delete that file and restore again",
  });
}
