/**
 * Runs an `aura` command as a child process, and prints its output with its name before each line.
 */
import { spawn } from "node:child_process";
import type { ChildProcessWithoutNullStreams } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";

const command = fileURLToPath(
  new URL("aura.js", import.meta.resolve("aura-choreography/package.json")),
);
/** The time limit in milliseconds, after which a child process is terminated. */
const MOST = 120_000;
const NAME_WIDTH = 8;
const LINE_WIDTH = 96;

export type Print = (line: string) => void;

export class Program {
  readonly #name: string;
  readonly #print: Print;
  readonly #process: ChildProcessWithoutNullStreams;
  readonly #said: string[] = [];
  readonly #listeners = new Set<() => void>();

  /** Starts `aura` with these arguments. */
  constructor(name: string, args: readonly string[], print: Print) {
    this.#name = name;
    this.#print = print;
    this.#process = spawn(process.execPath, [command, ...args], { timeout: MOST });
    for (const stream of [this.#process.stdout, this.#process.stderr])
      createInterface({ input: stream }).on("line", (line) => this.#hear(line));
    this.#process.on("exit", () => this.#wake());
  }

  /** Writes a line to the process's stdin. */
  type(line: string): void {
    this.#show(`> ${line}`);
    this.#process.stdin.write(`${line}\n`);
  }

  /**
   * Waits for the next output line that matches, and returns the first capture group or else the
   * whole match.
   */
  async says(pattern: RegExp): Promise<string> {
    for (;;) {
      for (let line = this.#said.shift(); line !== undefined; line = this.#said.shift()) {
        const match = pattern.exec(line);
        if (match !== null) return match[1] ?? match[0];
      }
      if (this.#hasEnded)
        throw new Error(`${this.#name} exited without printing ${String(pattern)}`);
      await new Promise<void>((resolve) => this.#listeners.add(resolve));
    }
  }

  /** Kills the process abruptly, to simulate a power loss. */
  async kill(): Promise<void> {
    const ended = once(this.#process, "exit");
    this.#process.kill("SIGKILL");
    await ended;
  }

  /** Stops the process cleanly, and throws unless it exits with 0. */
  async close(): Promise<void> {
    if (this.#hasEnded) return;
    const ended = once(this.#process, "exit");
    this.#process.kill("SIGTERM");
    await ended;
    if (this.#process.exitCode !== 0) throw new Error(`${this.#name} did not exit cleanly`);
  }

  get #hasEnded(): boolean {
    return this.#process.exitCode !== null || this.#process.signalCode !== null;
  }

  #hear(line: string): void {
    this.#show(line);
    this.#said.push(line);
    this.#wake();
  }

  #wake(): void {
    for (const wake of this.#listeners) wake();
    this.#listeners.clear();
  }

  #show(line: string): void {
    const text = line.length > LINE_WIDTH ? `${line.slice(0, LINE_WIDTH - 1)}…` : line;
    this.#print(`${this.#name.padEnd(NAME_WIDTH)} ${text}`);
  }
}
