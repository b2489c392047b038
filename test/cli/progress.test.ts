/** Progress on stderr, and the default number of jobs. */
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { defaultJobs } from "../../cli/jobs/jobs.ts";
import { ProgressLine, eraseBeforeWrites, withProgress } from "../../cli/terminal/progress.ts";
import { virtualClock } from "../../runtime/index.ts";
import { aura } from "../codegen/workbench.ts";
import { root } from "../tidy/source.ts";

const ERASE = "\r\u001B[K";

/** What a command writes that finishes one of `runs` every `msPerRun`. */
function shown(terminal: { isTTY?: boolean; columns?: number }, runs: number, msPerRun: number) {
  const written: string[] = [];
  const time = virtualClock();
  const progress = new ProgressLine({ ...terminal, write: (text) => written.push(text) }, time);
  for (let done = 1; done <= runs; done += 1) {
    time.advance(msPerRun);
    progress.count(done, runs, "runs");
  }
  progress.erase();
  return written;
}

describe("progress", () => {
  beforeEach(() => void vi.stubEnv("TERM", "xterm"));
  afterEach(() => void vi.unstubAllEnvs());

  it("is not shown for a short run", () => {
    expect(shown({ isTTY: true }, 9, 100)).toEqual([]);
  });

  it("is erased before an action prints", () => {
    const [written, time] = [new Array<string>(), virtualClock()];
    const stream = { isTTY: true, write: (text: string) => written.push(text) };
    const progress = new ProgressLine(stream, time);
    const restore = eraseBeforeWrites(stream, progress);
    time.advance(2000);
    progress.show("half");
    stream.write("hello\n");
    restore();
    expect(written).toEqual([`${ERASE}half`, ERASE, "hello\n"]);
  });

  it("is one line on a terminal, which is erased at the end", () => {
    expect(shown({ isTTY: true }, 4, 500)).toEqual([
      `${ERASE}██████████░░░░░░░░░░ 2 of 4 runs`,
      `${ERASE}███████████████░░░░░ 3 of 4 runs`,
      `${ERASE}████████████████████ 4 of 4 runs`,
      ERASE,
    ]);
  });

  it("never wraps", () => {
    expect(shown({ isTTY: true, columns: 6 }, 1, 1000)).toEqual([`${ERASE}█████`, ERASE]);
  });

  it("is not written to a pipe or a dumb terminal", () => {
    expect(shown({}, 600, 100)).toEqual([]);
    vi.stubEnv("TERM", "dumb");
    expect(shown({ isTTY: true }, 600, 100)).toEqual([]);
  });

  it("is erased before an error is printed", async () => {
    const erase = vi.fn<() => void>();
    const failing = withProgress(undefined, (progress) => {
      progress.erase = erase;
      throw new RangeError("failed");
    });
    await expect(failing).rejects.toThrow(RangeError);
    expect(erase).toHaveBeenCalledOnce();
  });
});

describe("--jobs", () => {
  it.each([
    ["before the pace is known", 1, 1000, 500, 4, 1],
    ["if little work remains", 30, 100, 2000, 4, 1],
    ["no more than the work repays", 10, 90, 2000, 16, 3],
    ["no more than the cores", 10, 1000, 2000, 2, 2],
    ["no more than eight", 10, 1000, 2000, 64, 8],
  ])("by default: %s", (_, done, count, elapsedMs, cores, jobs) => {
    expect(defaultJobs(done, count, elapsedMs, cores)).toBe(jobs);
  });

  it.each(["0", "-1", "1.5", "257", "all", ""])("refuses '%s'", async (value) => {
    for (const command of ["simulate", "attack"]) {
      const { code, errors } = await aura(root, [command, "examples/09-lottery", "--jobs", value]);
      expect(code).toBe(2);
      expect(errors.join()).toMatch(/--jobs.* is invalid\. Give a whole number from 1 to 256\./);
    }
  });
});
