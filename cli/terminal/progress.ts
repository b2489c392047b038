/**
 * Shows a long command's progress on one terminal line. Commands that finish within a second show
 * nothing.
 */
import type { CommandHost, StatusStream } from "../../codegen/command.ts";
import type { OnFile } from "../../codegen/generate.ts";
import type { TimeSource } from "../../runtime/time/time-source.ts";
import { wallClock } from "../../runtime/time/wall-clock.ts";

const FIRST_UPDATE_MS = 1000;
const UPDATE_MS = 100;
const BAR_WIDTH = 20;
const ERASE_LINE = "\r\u001B[K";

/**
 * A progress line that is redrawn only when it is updated. A timer would not fire, because the work
 * does not yield to the event loop.
 */
export class ProgressLine {
  readonly #stream: StatusStream | undefined;
  readonly #time: TimeSource;
  #nextDrawAt: number;
  #isDrawn = false;

  /** @param time a clock whose epochs are milliseconds */
  constructor(stream: StatusStream | undefined, time: TimeSource = wallClock({ epochMs: 1 })) {
    this.#stream = stream;
    this.#time = time;
    const isTerminal = stream?.isTTY === true && process.env["TERM"] !== "dumb";
    this.#nextDrawAt = isTerminal ? time.epoch() + FIRST_UPDATE_MS : Infinity;
  }

  /** Shows a progress bar with a count, such as "3 of 100 runs". */
  count(done: number, all: number, things: string): void {
    const full = Math.floor((BAR_WIDTH * done) / all);
    this.show(`${"█".repeat(full)}${"░".repeat(BAR_WIDTH - full)} ${done} of ${all} ${things}`);
  }

  show(text: string): void {
    const now = this.#time.epoch();
    if (now < this.#nextDrawAt) return;
    this.#nextDrawAt = now + UPDATE_MS;
    this.#isDrawn = true;
    // Truncate to the terminal's width, because a wrapped line cannot be erased.
    const columns = this.#stream?.columns ?? 0;
    const width = (columns > 0 ? columns : 80) - 1;
    this.#stream?.write(ERASE_LINE + text.slice(0, width));
  }

  /** Prints a permanent warning line in place of the progress line. */
  warn(text: string): void {
    this.erase();
    this.#stream?.write(`warning: ${text}\n`);
  }

  erase(): void {
    if (this.#isDrawn) this.#stream?.write(ERASE_LINE);
    this.#isDrawn = false;
  }
}

/** Runs `work` with a progress line, and erases the line afterwards, even if `work` throws. */
export async function withProgress<T>(
  stream: StatusStream | undefined,
  work: (progress: ProgressLine) => T | Promise<T>,
): Promise<T> {
  const progress = new ProgressLine(stream);
  const streams =
    stream === process.stderr && process.stderr.isTTY ? [process.stdout, process.stderr] : [];
  const restores = streams.map((each) => eraseBeforeWrites(each, progress));
  try {
    return await work(progress);
  } finally {
    progress.erase();
    for (const restore of restores) restore();
  }
}

/**
 * Patches a stream to erase the progress line before other output, such as logging by the user's
 * actions. Returns a function that removes the patch.
 */
export function eraseBeforeWrites(stream: StatusStream, progress: ProgressLine): () => void {
  const write = Reflect.get(stream, "write");
  Reflect.set(stream, "write", (...parts: unknown[]): unknown => {
    if (typeof parts[0] !== "string" || !parts[0].startsWith(ERASE_LINE)) progress.erase();
    return Reflect.apply(write, stream, parts);
  });
  return () => void Reflect.set(stream, "write", write);
}

/** Like `withProgress`, for synchronous work on files. */
export function withFileProgress<T>(host: CommandHost, work: (onFile: OnFile) => T): T {
  const progress = new ProgressLine(host.status);
  try {
    return work((done, all) => progress.count(done, all, "files"));
  } finally {
    progress.erase();
  }
}
