/**
 * A server's lateness is nobody's fault: time in which its roles could have acted, but were not run, counts against no
 * deadline between them. Sleeps, waits for clients and the deadlines of open prompts keep running.
 */
import { Notifier } from "../time/notifier.ts";
import type { TimeSource } from "../time/time-source.ts";
import { withOutage } from "./outages.ts";
import type { Outage } from "./outages.ts";

/** The messages that a wait is for, or that a prompt leads to. */
export interface Awaited {
  readonly session: string;
  readonly labels: readonly string[];
  /** The epoch at which the wait began or the prompt opened, also if that was before a restart. */
  readonly since: number;
  /** Set for a sleep, and for a wait that involves a client. Stalls extend those, but lateness does not. */
  readonly ignoresLateness?: true;
  /** The deadline is a date. Nothing extends it if the message is left to a prompt. */
  readonly isDated?: true;
  /** Called at the deadline. Returns true if an action of the server is at fault and has been stalled, so that the wait continues. */
  readonly stallAuthor?: () => boolean;
  /** Set with `stallAuthor` if a timeout would fail the waiting role. */
  readonly isRequired?: true;
}

/** The epochs by which a timer may be late in a process that is only busy. */
export const JITTER = 1;
/** The share of a wait's remaining time that a suspension can take before a probe notices it. */
const PROBE_SHARE = 1 / 8;

/** One for all of the server's roles in a session. The host stores `outages`, and reports those that no timer shows. */
export class Lateness {
  readonly #changes = new Notifier();
  /** Calls back when a deadline may have moved closer. */
  readonly watch: Notifier["watch"] = this.#changes.watch;
  /** Set by a host that stores prompts: the epoch at which it stored this one, or `Infinity` until it has. */
  openingOf: ((idempotencyKey: string) => number) | undefined;
  readonly #time: TimeSource;
  readonly #parties: ReadonlySet<string>;
  readonly #ongoing = new Set<{ readonly from: number }>();
  /** Each with the epoch at which it expired, or `Infinity` while it is open. */
  readonly #prompts = new Map<Awaited, number>();
  /** The ends of the waits, each with its messages if lateness extends it. */
  readonly #timers = new Map<() => number, Awaited | undefined>();
  #past: readonly Outage[];
  #probe: { readonly at: number; readonly cancel: () => void } | undefined;

  /** @param parties the ids of the server's parties */
  constructor(time: TimeSource, parties: readonly string[], earlier: readonly Outage[] = []) {
    this.#time = time;
    this.#parties = new Set(parties);
    this.#past = earlier;
  }

  /** An outage that has not ended counts until now. */
  get outages(): readonly Outage[] {
    let all = this.#past;
    for (const { from } of this.#ongoing) all = withOutage(all, [from, this.#time.epoch()]);
    return all;
  }

  isOwn(parties: readonly string[]): boolean {
    return parties.every((party) => this.#parties.has(party));
  }

  /** Begins an outage, and returns how to end it. */
  begin(from: number = this.#time.epoch()): () => void {
    const outage = { from: Math.floor(from) };
    this.#ongoing.add(outage);
    return () => void (this.#ongoing.delete(outage) && this.#add(outage.from));
  }

  /** A wait for the answer to an open prompt is extended only by the outages before that prompt opened. */
  outagesFor({ session, labels, since }: Awaited): readonly Outage[] {
    const { outages } = this;
    if (outages.length === 0) return outages;
    const openings = [...this.#prompts]
      .filter(([prompt, end]) => prompt.session === session && since < end)
      .flatMap(([prompt]) =>
        prompt.labels.some((each) => labels.includes(each)) ? prompt.since : [],
      );
    const until = openings.length === 0 ? Infinity : Math.max(...openings);
    return outages
      .filter(([from]) => from < until)
      .map(([from, to]) => [from, Math.min(to, until)]);
  }

  /** Whether a prompt for one of these messages is open, or has expired while the wait lasted. */
  hasPromptFor({ session, labels, since }: Awaited): boolean {
    return [...this.#prompts].some(
      ([prompt, end]) =>
        prompt.session === session &&
        since <= end &&
        prompt.labels.some((each) => labels.includes(each)),
    );
  }

  /** Registers an open prompt, and returns how to close it. The waits for one that has expired get no further time. */
  addPrompt(prompt: Awaited): (end: "expired" | "withdrawn") => void {
    const spansOutage = (): boolean =>
      prompt.isDated === true || this.outages.some(([, to]) => to > prompt.since);
    this.#prompts.set(prompt, Infinity);
    if (spansOutage()) this.#changes.notify();
    return (end) => {
      this.#prompts.delete(prompt);
      // The copy keeps the opening after the host has removed the prompt.
      if (end === "expired" && spansOutage()) this.#prompts.set({ ...prompt }, this.#time.epoch());
    };
  }

  /** Registers a wait that ends at the given epoch, and returns how to remove it. */
  addTimer(end: () => number, awaited: Awaited | undefined): () => void {
    this.#timers.set(end, awaited);
    return () => void this.#timers.delete(end);
  }

  /** When the first of the server's running waits for this message ends, if it has one. */
  endOfWait(session: string, label: string): number | undefined {
    const ends = [...this.#timers].flatMap(([end, awaited]) =>
      awaited?.session === session && awaited.labels.includes(label) ? end() : [],
    );
    return ends.length === 0 ? undefined : Math.min(...ends);
  }

  /** The server's running waits for this message. */
  waitsFor(session: string, label: string): readonly Awaited[] {
    return [...this.#timers.values()].flatMap((awaited) =>
      awaited?.session === session && awaited.labels.includes(label) ? awaited : [],
    );
  }

  /** Call before a wait ends by time. An overdue timer shows that the process was suspended or lacked its lease. */
  checkTimers(): void {
    const ends = Array.from(this.#timers.keys(), (end) => end());
    this.#addIfOverdue(Math.min(this.#probe?.at ?? Infinity, ...ends));
  }

  /**
   * Call while a role works. Its work stops when the process is suspended, which may be long before a wait ends. So an
   * earlier timer is kept, whose delay shows when that was.
   */
  probe(): void {
    const now = this.#time.epoch();
    const ends = Array.from(this.#timers, ([end, awaited]) => (awaited ? end() : Infinity));
    const left = Math.min(...ends.filter((end) => end > now)) - now;
    const at = now + Math.max(1, Math.floor(left * PROBE_SHARE));
    if (at >= (this.#probe?.at ?? Infinity)) return;
    this.stopProbing();
    const cancel = this.#time.at(at, () => (this.stopProbing(), this.probe()));
    this.#probe = { at, cancel };
  }

  stopProbing(): void {
    if (this.#probe === undefined) return;
    this.#probe.cancel();
    this.#addIfOverdue(this.#probe.at);
    this.#probe = undefined;
  }

  #addIfOverdue(due: number): void {
    const from = Math.floor(due);
    if (from + JITTER < this.#time.epoch()) this.#add(from);
  }

  #add(from: number): void {
    this.#past = withOutage(this.#past, [from, this.#time.epoch()]);
  }
}
