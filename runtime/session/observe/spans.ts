/** What a device does in its sessions, as OpenTelemetry's spans: one a session and role, and in it one a step. */
import type { Notice, Observer } from "./notices.ts";

/** What is needed of a span of `@opentelemetry/api`. */
export interface SpanLike {
  updateName(name: string): unknown;
  addEvent(name: string, attributes?: Attributes): unknown;
  setStatus(status: { readonly code: number; readonly message?: string }): unknown;
  end(): void;
}

type Attributes = Record<string, string | number | string[]>;

/** What is needed of a tracer. */
export interface TracerLike<Span extends SpanLike, Context> {
  startSpan(name: string, options?: { attributes?: Attributes }, context?: Context): Span;
}

/** What is needed of the module `@opentelemetry/api` itself: it says which span is in which. */
export interface TracingApi<Span extends SpanLike, Context> {
  readonly context: { active(): Context };
  readonly trace: { setSpan(context: Context, span: Span): Context };
}

/** `SpanStatusCode.ERROR`. */
const ERROR = 2;

/**
 * An `observe` that makes spans.
 *
 * @param api all of `@opentelemetry/api`
 */
export function spansTo<Span extends SpanLike, Context>(
  tracer: TracerLike<Span, Context>,
  api: TracingApi<Span, Context>,
): Observer {
  const roles = new Map<string, RoleSpans>();
  return (notice) => {
    const { session, device, role, protocol } = notice;
    const key = `${session} ${device} ${role}`;
    let spans = roles.get(key);
    if (spans === undefined) {
      const attributes = { "aura.session": session, "aura.device": device, "aura.role": role };
      const whole = tracer.startSpan(protocol, { attributes });
      const inside = api.trace.setSpan(api.context.active(), whole);
      spans = new RoleSpans(whole, () => tracer.startSpan("end", {}, inside));
      roles.set(key, spans);
    }
    if (spans.tell(notice)) roles.delete(key);
  };
}

class RoleSpans {
  readonly #whole: SpanLike;
  readonly #begin: () => SpanLike;
  /** Steps that wait: blocks that are side by side do so at once. */
  readonly #waiting = new Map<string, SpanLike>();
  /** The one that began when the last step ended: its name is known with the first notice of it. */
  #next: SpanLike | undefined;

  constructor(whole: SpanLike, begin: () => SpanLike) {
    [this.#whole, this.#begin] = [whole, begin];
    this.#next = begin();
  }

  /** @returns whether the role has ended */
  tell(notice: Notice): boolean {
    const { kind, step, epoch } = notice;
    if (kind === "blamed") {
      const { device, reason } = notice.blame;
      this.#whole.addEvent("blamed", { "aura.blamed": device, "aura.reason": reason });
      return false;
    }
    if (kind === "returned" || kind === "aborted") {
      if (kind === "aborted") this.#whole.setStatus({ code: ERROR, message: notice.reason });
      for (const span of [...this.#waiting.values(), this.#next, this.#whole]) span?.end();
      return true;
    }
    const span = this.#spanOf(step);
    if (kind === "waiting") {
      const { from, deadline } = notice;
      span.addEvent("waiting", {
        "aura.from": [...from],
        "aura.until": deadline,
        "aura.epoch": epoch,
      });
      this.#waiting.set(step, span);
      return false;
    }
    span.end();
    this.#waiting.delete(step);
    this.#next ??= this.#begin();
    return false;
  }

  #spanOf(step: string): SpanLike {
    const waiting = this.#waiting.get(step);
    if (waiting !== undefined) return waiting;
    const span = this.#next ?? this.#begin();
    this.#next = undefined;
    span.updateName(step);
    return span;
  }
}
