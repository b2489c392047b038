/**
 * Keeps a server's own downtime from timing its sessions out. If the server plays both the sender
 * and the receiver of a message and is down for an hour, the receiver's wait must not expire before
 * the sender has had its time. So each outage extends the deadlines of the waits between the
 * server's own roles. This extension is called lateness.
 *
 * An outage is any period in which those roles had work but could not do it, for example because
 * the process was stopped or was waiting for its store. Outages do not extend sleeps, waits for
 * clients, or the deadline of a prompt (a question to a person) that is already open.
 */
import { Notifier } from "../time/notifier.ts";
import type { TimeSource } from "../time/time-source.ts";
import { withOutage } from "./outages.ts";
import type { Outage } from "./outages.ts";

/**
 * Identifies the messages that a wait is for. A prompt is described in the same form, by the
 * messages that its answer leads to. A wait depends on a prompt if the two share a session and a
 * label.
 */
export interface AwaitedMessages {
  readonly session: string;
  readonly labels: readonly string[];
  /** The epoch at which the wait began or the prompt opened, even if that was before a restart. */
  readonly since: number;
  /**
   * Set for a sleep, and for a wait that involves a client. Only stalls (waits for an operator's
   * retry) extend those, and outages do not.
   */
  readonly ignoresLateness?: true;
  /**
   * Set if the deadline is a calendar date rather than a duration. Stalls and outages extend such a
   * deadline only if the wait depends on no prompt, because a person must answer by the date.
   */
  readonly isDated?: true;
  /**
   * Called at the deadline. If the server's own action for the message is overdue, this may stall
   * that step, so that it waits for an operator's retry. Returns true in that case, and the wait
   * continues.
   */
  readonly stallAuthor?: () => boolean;
  /** Set with `stallAuthor` if a timeout would fail the waiting role. */
  readonly isRequired?: true;
}

/**
 * The number of epochs by which a timer may be late in a busy process without counting as an
 * outage.
 */
export const JITTER = 1;
/**
 * The probe timer's interval, as a fraction of the remaining wait. It bounds the part of a
 * suspension that goes unnoticed.
 */
const PROBE_SHARE = 1 / 8;

/**
 * Tracks the outages of all the server's roles in one session. It detects an outage when a timer
 * fires late. The host reports other outages with `begin`, and stores `outages` across restarts.
 */
export class Lateness {
  readonly #changes = new Notifier();
  /** Calls back when a deadline that server outages extend may have moved closer. */
  readonly watch: Notifier["watch"] = this.#changes.watch;
  /**
   * Returns the epoch at which the host stored a prompt, or `Infinity` until it has. A host that
   * stores prompts sets this, and roles read it to get a prompt's `since`.
   */
  openingOf: ((idempotencyKey: string) => number) | undefined;
  readonly #time: TimeSource;
  readonly #parties: ReadonlySet<string>;
  readonly #ongoing = new Set<{ readonly from: number }>();
  /** The known prompts, each with the epoch at which it expired, or `Infinity` while it is open. */
  readonly #prompts = new Map<AwaitedMessages, number>();
  /**
   * The running waits. Each key returns the wait's current deadline. The value is the awaited
   * messages, or `undefined` if outages do not extend that wait.
   */
  readonly #timers = new Map<() => number, AwaitedMessages | undefined>();
  #past: readonly Outage[];
  #probe: { readonly at: number; readonly cancel: () => void } | undefined;

  /**
   * Starts tracking the server's outages, beginning with the stored `earlier` ones.
   * @param parties the participant ids under which the server plays its roles
   */
  constructor(time: TimeSource, parties: readonly string[], earlier: readonly Outage[] = []) {
    this.#time = time;
    this.#parties = new Set(parties);
    this.#past = earlier;
  }

  /** All outages so far. One that has not ended counts until now. */
  get outages(): readonly Outage[] {
    let all = this.#past;
    for (const { from } of this.#ongoing) all = withOutage(all, [from, this.#time.epoch()]);
    return all;
  }

  /** Checks whether the server plays all of these participants. */
  isOwn(parties: readonly string[]): boolean {
    return parties.every((party) => this.#parties.has(party));
  }

  /**
   * Begins an outage, a period in which the server's roles cannot do their work, and returns a
   * function that ends it.
   */
  begin(from: number = this.#time.epoch()): () => void {
    const outage = { from: Math.floor(from) };
    this.#ongoing.add(outage);
    return () => void (this.#ongoing.delete(outage) && this.#addOutageSince(outage.from));
  }

  /**
   * Returns the outages that extend a wait. A wait for the answer to a prompt is extended only by
   * the outages before that prompt opened.
   */
  outagesFor({ session, labels, since }: AwaitedMessages): readonly Outage[] {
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

  /**
   * Checks whether a prompt for one of the awaited messages is open, or expired during the wait.
   */
  hasPromptFor({ session, labels, since }: AwaitedMessages): boolean {
    return [...this.#prompts].some(
      ([prompt, end]) =>
        prompt.session === session &&
        since <= end &&
        prompt.labels.some((each) => labels.includes(each)),
    );
  }

  /**
   * Registers an open prompt, and returns a function that closes it. If the prompt has a date or
   * overlaps an outage, it limits the extension of the waits that depend on it. Watchers are then
   * notified, and the limit remains after the prompt has expired. A withdrawn prompt is forgotten.
   */
  addPrompt(prompt: AwaitedMessages): (end: "expired" | "withdrawn") => void {
    const limitsExtension = (): boolean =>
      prompt.isDated === true || this.outages.some(([, to]) => to > prompt.since);
    this.#prompts.set(prompt, Infinity);
    if (limitsExtension()) this.#changes.notify();
    return (end) => {
      this.#prompts.delete(prompt);
      // Keep a copy, which preserves the opening time after the host has removed the prompt.
      if (end === "expired" && limitsExtension())
        this.#prompts.set({ ...prompt }, this.#time.epoch());
    };
  }

  /**
   * Registers a role's running wait, whose deadline the server's outages may extend. Returns a
   * function that removes it.
   * @param end returns the wait's current deadline
   * @param awaited `undefined` if outages do not extend this wait, which then only helps to detect
   * them
   */
  addTimer(end: () => number, awaited: AwaitedMessages | undefined): () => void {
    this.#timers.set(end, awaited);
    return () => void this.#timers.delete(end);
  }

  /**
   * Returns the earliest deadline of the server's running waits for this message, if there are any.
   */
  endOfWait(session: string, label: string): number | undefined {
    const ends = [...this.#timers].flatMap(([end, awaited]) =>
      awaited?.session === session && awaited.labels.includes(label) ? end() : [],
    );
    return ends.length === 0 ? undefined : Math.min(...ends);
  }

  /** Returns the server's running waits for this message. */
  waitsFor(session: string, label: string): readonly AwaitedMessages[] {
    return [...this.#timers.values()].flatMap((awaited) =>
      awaited?.session === session && awaited.labels.includes(label) ? awaited : [],
    );
  }

  /**
   * Records an outage if a timer is overdue, which shows that the process was suspended or did not
   * hold the session's lease. Call it before a wait times out.
   */
  checkTimers(): void {
    const ends = Array.from(this.#timers.keys(), (end) => end());
    this.#addIfOverdue(Math.min(this.#probe?.at ?? Infinity, ...ends));
  }

  /**
   * Keeps a short timer running, whose delay shows when the process was suspended. Call it while a
   * role works, because a suspension may begin long before any deadline.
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

  /** Cancels the timer of `probe`, and records an outage if it is overdue. */
  stopProbing(): void {
    if (this.#probe === undefined) return;
    this.#probe.cancel();
    this.#addIfOverdue(this.#probe.at);
    this.#probe = undefined;
  }

  #addIfOverdue(due: number): void {
    const from = Math.floor(due);
    if (from + JITTER < this.#time.epoch()) this.#addOutageSince(from);
  }

  #addOutageSince(from: number): void {
    this.#past = withOutage(this.#past, [from, this.#time.epoch()]);
  }
}
