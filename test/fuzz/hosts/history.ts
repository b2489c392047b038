/** What the applications saw while a story was played on one host. The model judges nothing else. */
import { CallLog } from "./call-log.ts";
import type { Step } from "./contract.ts";

export interface Fact {
  readonly kind: // Of an action. A prompt starts when it is shown.
    | "started"
    | "answered"
    | "threw"
    // It threw, and has attempts left.
    | "stumbled"
    // Its signal fired.
    | "interrupted"
    // A receiver's `accept` has passed the device's message.
    | "delivered"
    // Of an effect.
    | "undone"
    | "orphaned"
    | "kept elsewhere"
    | "in doubt"
    // Of a device.
    | "joined"
    | "role completed"
    | "saved"
    | "completed"
    | "failed"
    | "stopped"
    | "resumed"
    | "cancelled"
    | "rejected";
  readonly device: string;
  readonly step?: Step | undefined;
  /** The idempotency key. */
  readonly key?: string;
  /** An answer, a result, a role, or the reason of an error. */
  readonly value?: unknown;
}

export interface Entry extends Fact {
  readonly index: number;
  /** Seconds since the start. */
  readonly time: number;
}

export class History {
  readonly entries: Entry[] = [];
  readonly calls = new CallLog(() => this.now());
  now = (): number => 0;

  add(fact: Fact): void {
    this.entries.push({ ...fact, index: this.entries.length, time: this.now() });
  }

  all(kind: Fact["kind"], device?: string, step?: Step): readonly Entry[] {
    return this.entries.filter(
      (entry) =>
        entry.kind === kind &&
        (device === undefined || entry.device === device) &&
        (step === undefined || entry.step === step),
    );
  }

  has(kind: Fact["kind"], device?: string, step?: Step): boolean {
    return this.all(kind, device, step).length > 0;
  }

  /** The device whose action had this idempotency key. */
  deviceOf(key: string): string {
    return this.all("started").find((entry) => entry.key === key)?.device ?? "nobody";
  }

  hasResult(device: string): boolean {
    return this.has("saved", device) || this.has("completed", device);
  }

  hasEnded(device: string): boolean {
    return this.has("completed", device) || this.has("failed", device);
  }

  /** A `Home` that comes back to an aborted session gets no run, so it neither ends nor waits. */
  isWaiting(device: string): boolean {
    const latest = (kind: Fact["kind"]): number => this.all(kind, device).at(-1)?.index ?? -1;
    return latest("joined") > latest("stopped") && !this.hasEnded(device);
  }

  isAway(device: string): boolean {
    return this.all("stopped", device).length > this.all("resumed", device).length;
  }

  /** Seconds from the last stop until that device came back, or the last thing happened. */
  get lastAbsence(): number {
    const stop = this.all("stopped").at(-1);
    if (stop === undefined) return 0;
    const end = this.isAway(stop.device) ? this.entries.at(-1) : this.all("resumed").at(-1);
    return (end ?? stop).time - stop.time;
  }

  toString(): string {
    const texts = this.entries.map(({ time, device, kind, step, value }, index) => {
      const clock = time === this.entries[index - 1]?.time ? "" : `[${time}s] `;
      const detail =
        step?.label ?? (["failed", "role completed"].includes(kind) ? `(${String(value)})` : "");
      return `${clock}${device} ${kind} ${detail}`.trim();
    });
    return texts.join(", ");
  }
}

/** What an action returns. The schema strips `id`, which a refund needs. The history omits its stamp. */
export function answerOf(device: string, { label }: Step): object {
  return { from: device, id: `${label} of ${device}` };
}
