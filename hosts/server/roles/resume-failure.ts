/** Gets a stored role's `actions` and `inputs` again, and says why that failed. */
import { causeOf } from "../../../runtime/session/host/stall.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { secondAfter } from "../../wire/seconds.ts";

interface Limits {
  readonly time: TimeSource;
  /** A cancelled role still needs its `undo` functions, so it waits `closeSeconds` more for them. */
  readonly cancelled: AbortSignal;
  readonly closeSeconds: number;
  readonly abandoned: AbortSignal;
}

/** None of the role's deadlines fires meanwhile. */
const OPTION_SECONDS = 60;

/** The application's `actions` or `inputs` have failed, or the journal cannot be used. The role has not ended. */
export class ResumeFailure extends Error {}

export function resumeFailure(cause: unknown): ResumeFailure {
  return cause instanceof ResumeFailure ? cause : new ResumeFailure(causeOf(cause), { cause });
}

/** The application's own error, if there is one. */
export function thrownBy(failure: unknown): unknown {
  return failure instanceof ResumeFailure ? (failure.cause ?? failure) : failure;
}

/** @throws ResumeFailure */
export function callToResume(
  name: string,
  call: () => unknown,
  { time, cancelled, closeSeconds, abandoned }: Limits,
): Promise<unknown> {
  const stops: (() => void)[] = [];
  const on = (signal: AbortSignal, listener: () => void): void => {
    if (signal.aborted) return listener();
    signal.addEventListener("abort", listener);
    stops.push(() => signal.removeEventListener("abort", listener));
  };
  return new Promise((resolve, reject) => {
    const fail = (why: string, cause?: unknown): void =>
      reject(new ResumeFailure(`the ${name} function ${why}`, { cause }));
    const limit = (seconds: number): void =>
      void stops.push(
        time.at(secondAfter(time, seconds), () => fail(`did not return within ${seconds} s`)),
      );
    limit(OPTION_SECONDS);
    on(cancelled, () => limit(closeSeconds));
    on(abandoned, () => fail("was cut off"));
    new Promise((answer) => answer(call())).then(resolve, (error: unknown) =>
      fail(`threw: ${causeOf(error)}`, error),
    );
  }).finally(() => stops.forEach((stop) => stop()));
}
