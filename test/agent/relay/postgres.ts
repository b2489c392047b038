/** A throwaway PostgreSQL cluster that listens only on a socket in its own folder. */
import { execFile, execFileSync, spawn } from "node:child_process";
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { chownSync, existsSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { Client } from "pg";

const DEBIAN = "/usr/lib/postgresql";

/** The folder of the server's programs, if they are installed. */
export const postgresBin: string | undefined = [
  ...(existsSync(DEBIAN) ? readdirSync(DEBIAN).map((version) => join(DEBIAN, version, "bin")) : []),
  ...(process.env["PATH"] ?? "").split(delimiter),
].find((folder) => ["initdb", "postgres"].every((name) => existsSync(join(folder, name))));

export class Postgres {
  readonly #folder = mkdtempSync(join(tmpdir(), "aura-pg-"));
  /** PostgreSQL refuses to run as root. */
  readonly #user = process.getuid?.() === 0 ? { uid: nobody("-u"), gid: nobody("-g") } : undefined;
  #process: ChildProcess | undefined;
  #schemas = 0;

  static async create(): Promise<Postgres> {
    const cluster = new Postgres();
    const [cwd, user] = [cluster.#folder, cluster.#user];
    if (user !== undefined) chownSync(cwd, user.uid, user.gid);
    await promisify(execFile)(
      program("initdb"),
      ["-D", "data", "-U", "aura", "-A", "trust", "--no-sync", "--no-locale"],
      { cwd, ...user },
    );
    await cluster.start();
    return cluster;
  }

  get pid(): number | undefined {
    return this.#process?.pid;
  }

  /** The URL of an empty schema. */
  async fresh(): Promise<string> {
    const schema = `relay${(this.#schemas += 1)}`;
    await this.#query(`CREATE SCHEMA ${schema}`);
    return `${this.#url}&options=${encodeURIComponent(`-c search_path=${schema}`)}`;
  }

  async start(): Promise<void> {
    const cwd = this.#folder;
    const child = spawn(program("postgres"), ["-D", "data", "-k", cwd, "-h", ""], {
      cwd,
      stdio: "ignore",
      ...this.#user,
    });
    this.#process = child;
    while (
      !(await this.#query("SELECT 1").then(
        () => true,
        () => false,
      ))
    ) {
      if (child.exitCode !== null) throw new Error("PostgreSQL did not start");
      await sleep(50);
    }
  }

  /** All server processes quit at once, without a checkpoint. The next start recovers from the write-ahead log. */
  async crash(): Promise<void> {
    if (this.#process?.kill("SIGQUIT") === true) await once(this.#process, "exit");
  }

  async remove(): Promise<void> {
    await this.crash();
    rmSync(this.#folder, { recursive: true, force: true });
  }

  get #url(): string {
    return `postgres://aura@localhost:5432/postgres?host=${encodeURIComponent(this.#folder)}`;
  }

  async #query(sql: string): Promise<void> {
    const client = new Client(this.#url);
    await client.connect();
    try {
      await client.query(sql);
    } finally {
      await client.end();
    }
  }
}

function program(name: string): string {
  if (postgresBin === undefined) throw new Error("PostgreSQL is not installed");
  return join(postgresBin, name);
}

function nobody(flag: string): number {
  return Number(execFileSync("id", [flag, "nobody"], { encoding: "utf8" }));
}
