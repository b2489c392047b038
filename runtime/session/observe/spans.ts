/** Turns session notices into OpenTelemetry spans: one for each run of a role, with a child for each step. */
import { getOrMake } from "../../get-or-make.ts";
import { runEnds } from "./notice-runs.ts";
import type { Notice, Observer } from "./notices.ts";

/** The methods that `spansTo` needs from an `@opentelemetry/api` span. */
export interface SpanLike {
  updateName(name: string): unknown;
  addEvent(name: string, attributes?: Attributes): unknown;
  setStatus(status: { readonly code: number; readonly message?: string }): unknown;
  end(): void;
}

type Attributes = Record<string, string | number | string[]>;

/**
 * The method that `spansTo` needs from a tracer.
 * @tier advanced
 */
export interface TracerLike<Span extends SpanLike, Context> {
  startSpan(name: string, options?: { attributes?: Attributes }, context?: Context): Span;
}

/** The parts of `@opentelemetry/api` that nest spans. @tier advanced */
export interface TracingApi<Span extends SpanLike, Context> {
  readonly context: { active(): Context };
  readonly trace: { setSpan(context: Context, span: Span): Context };
}

/** `SpanStatusCode.ERROR`. */
const ERROR = 2;

/**
 * Returns an `observe` function that records OpenTelemetry spans: one for each run of a role, with
 * a child for each step.
 * @param api the `@opentelemetry/api` module
 * @tier everyday
 */
export function spansTo<Span extends SpanLike, Context>(
  tracer: TracerLike<Span, Context>,
  api: TracingApi<Span, Context>,
): Observer {
  const runs = new Map<Promise<unknown> | undefined, Map<string, RoleSpans>>();
  const spansOfRun = (end: Promise<unknown> | undefined): Map<string, RoleSpans> =>
    getOrMake(runs, end, () => {
      void end?.then(() => {
        runs.get(end)?.forEach((spans) => spans.end());
        return runs.delete(end);
      });
      return new Map<string, RoleSpans>();
    });
  return (notice) => {
    const roles = spansOfRun(runEnds.get(notice));
    const { session, device, role, protocol } = notice;
    const key = `${session} ${device} ${role}`;
    let spans = roles.get(key);
    if (spans === undefined) {
      const attributes = { "aura.session": session, "aura.device": device, "aura.role": role };
      const root = tracer.startSpan(protocol, { attributes });
      const inside = api.trace.setSpan(api.context.active(), root);
      spans = new RoleSpans(root, () => tracer.startSpan("end", {}, inside));
      roles.set(key, spans);
    }
    if (spans.record(notice)) roles.delete(key);
  };
}

class RoleSpans {
  readonly #root: SpanLike;
  readonly #startStepSpan: () => SpanLike;
  /** The spans of waiting steps. Parallel blocks can have several. */
  readonly #waiting = new Map<string, SpanLike>();
  /**
   * The span of the next step. It starts when the previous step ends, and is named by its first
   * notice.
   */
  #next: SpanLike | undefined;

  constructor(root: SpanLike, begin: () => SpanLike) {
    this.#root = root;
    this.#startStepSpan = begin;
    this.#next = begin();
  }

  /**
   * Updates the spans for a notice.
   * @returns true if the role has ended
   */
  record(notice: Notice): boolean {
    const { kind, step, epoch } = notice;
    if (kind === "blamed") {
      const { device, reason } = notice.blame;
      this.#root.addEvent("blamed", { "aura.blamed": device, "aura.reason": reason });
      return false;
    }
    if (kind === "returned" || kind === "aborted") {
      if (kind === "aborted") this.#root.setStatus({ code: ERROR, message: notice.reason });
      this.end();
      return true;
    }
    const span = this.#spanOf(step);
    if (kind === "waiting") {
      const { from, deadline } = notice;
      span.addEvent("waiting", {
        "aura.from": [...from],
        "aura.until": deadline,
        "aura.epoch": epoch,
        ...(notice.attempt !== undefined && { "aura.attempt": notice.attempt }),
      });
      this.#waiting.set(step, span);
      return false;
    }
    span.end();
    this.#waiting.delete(step);
    for (const stopped of "stopped" in notice ? notice.stopped : []) {
      this.#waiting.get(stopped)?.end();
      this.#waiting.delete(stopped);
    }
    this.#next ??= this.#startStepSpan();
    return false;
  }

  end(): void {
    for (const span of [...this.#waiting.values(), this.#next, this.#root]) span?.end();
  }

  #spanOf(step: string): SpanLike {
    const waiting = this.#waiting.get(step);
    if (waiting !== undefined) return waiting;
    const span = this.#next ?? this.#startStepSpan();
    this.#next = undefined;
    span.updateName(step);
    return span;
  }
}
