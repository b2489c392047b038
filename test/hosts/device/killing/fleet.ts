/** The devices of an account and their relay, each a process: they are killed, and started again. */
import { fork } from "node:child_process";
import type { ChildProcess } from "node:child_process";
import { mkdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { buildSync } from "esbuild";
import { eventHash } from "../../../../runtime/event/envelope.ts";
import { readFolder } from "../../../../runtime/ledger/store/contents.ts";
import { nodeFiles } from "../../../../runtime/platform/node-files.ts";
import type { Beginning, News, Order } from "./messages.ts";

type Heard<Kind extends News["kind"]> = Extract<News, { readonly kind: Kind }>;

/** Builds the program of a device, once for all of them. */
export function buildDevice(folder: string): string {
  const outfile = join(folder, "device.mjs");
  mkdirSync(folder, { recursive: true });
  symlinkSync(join(process.cwd(), "node_modules"), join(folder, "node_modules"));
  const entryPoints = [join(import.meta.dirname, "device.ts")];
  const form = { format: "esm", platform: "node", packages: "external" } as const;
  buildSync({ entryPoints, outfile, bundle: true, ...form });
  return outfile;
}

export class Mortal {
  readonly beginning: Beginning;
  /** Hashes of its events that others have seen. */
  readonly seen = new Set<string>();
  readonly #program: string;
  readonly #hear: (from: Mortal, news: News) => void;
  readonly #waiting = new Set<(news: News) => void>();
  #process: ChildProcess | undefined;
  #said = "";

  constructor(
    program: string,
    beginning: Beginning,
    hear: (from: Mortal, news: News) => void = () => undefined,
  ) {
    this.#program = program;
    this.beginning = beginning;
    this.#hear = hear;
  }

  get isAlive(): boolean {
    return this.#process?.exitCode === null && this.#process.signalCode === null;
  }

  start(more: Partial<Beginning> = {}): void {
    const about = JSON.stringify({ ...this.beginning, ...more });
    const child = fork(this.#program, [about], { stdio: ["ignore", "pipe", "pipe", "ipc"] });
    this.#process = child;
    const note = (text: unknown): void =>
      void (this.#said = (this.#said + String(text)).slice(-4000));
    for (const stream of [child.stdout, child.stderr]) stream?.on("data", note);
    child.on("message", (news: News) => {
      this.#hear(this, news);
      for (const hear of this.#waiting) hear(news);
    });
    child.on("error", () => undefined);
    child.on("exit", (code, signal) => {
      const what = `${this.beginning.id} ended with ${code ?? signal}: ${this.#said}`;
      if (signal !== "SIGKILL") this.#hear(this, { kind: "fault", what });
    });
  }

  tell(order: Order): void {
    if (this.isAlive) this.#process?.send(order, () => undefined);
  }

  /** The next news of this kind. */
  hears<const Kind extends News["kind"]>(kind: Kind, withinMs = 30_000): Promise<Heard<Kind>> {
    const hearing = this.#process;
    return new Promise((resolve, reject) => {
      const isOfKind = (news: News): news is Heard<Kind> => news.kind === kind;
      const done = (): void => {
        this.#waiting.delete(hear);
        clearTimeout(timer);
        hearing?.off("exit", fail);
      };
      const hear = (news: News): void => {
        if (!isOfKind(news)) return;
        done();
        resolve(news);
      };
      const fail = (): void => {
        done();
        reject(new Error(`${this.beginning.id} says no ${kind}: ${this.#said}`));
      };
      const timer = setTimeout(fail, withinMs);
      hearing?.once("exit", fail);
      this.#waiting.add(hear);
    });
  }

  /** Returns when it is dead. */
  async kill(): Promise<void> {
    const dying = this.#process;
    if (dying === undefined || !this.isAlive) return;
    const dead = new Promise((resolve) => dying.once("exit", resolve));
    dying.kill("SIGKILL");
    await dead;
  }

  /** Hashes of its events that others have seen, and that it has lost. */
  lost(): readonly string[] {
    const { events, documents } = readFolder(nodeFiles, `${this.beginning.folder}/ledger`);
    const kept = [
      ...events.flatMap((file) => file.events),
      ...documents.flatMap((file) => file.events()),
    ].map(eventHash);
    const has = new Set(kept);
    return [...this.seen].filter((hash) => !has.has(hash));
  }
}
