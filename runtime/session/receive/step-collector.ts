/**
 * Judges the events of one iteration of a step. An event is *accepted* (it counts), *rejected* (its
 * author is blamed), or *uncounted* (ignored without blame).
 *
 * Each event is judged once, and only when its causal past has arrived, or else a reveal could be
 * judged before its commitment. The cost per event is constant, because lists are built and sorted
 * only on request.
 */
import { rejected } from "../../../dsl/model/action.ts";
import type { Awaitable, Contribution, Rejection, Verdict } from "../../../dsl/model/action.ts";
import type { Blame } from "../../../dsl/errors/errors.ts";
import type { AnyEvent } from "../../../dsl/model/event.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { readPayload } from "../../event/group-signed.ts";
import type { Validation } from "../../event/record.ts";
import type { Ledger } from "../../ledger/ledger.ts";
import type { SessionMonitor } from "../../monitor/monitor.ts";
import { andThen, settled } from "../../task.ts";
import type { Task } from "../../task.ts";
import { awaited } from "../../value/parse.ts";
import { dateDisagreement } from "../../wait/aborts.ts";
import type { ExplainedVerdict } from "../actions/views.ts";
import type { CausalPast } from "../role/causal-past.ts";
import type { Parser } from "../../value/parse.ts";

/**
 * A parsed payload. `uncounted` is set if its author parsed it differently, so that its event is
 * ignored without blame.
 */
export type Reading = Validation & { readonly uncounted?: ExplainedVerdict | undefined };

/** The reason why an event does not count. A sealed step's explanation may quote its payload. */
export type Explanation = Omit<ExplainedVerdict, "accepted"> & { readonly isSealed: boolean };

/** Validates a payload with its schema, after decrypting it if it is sealed. */
type Read = (payload: unknown, author: string) => Awaitable<Reading>;

/** Runs the step's `accept`. */
export type Judge = (payload: unknown, author: string, hash: string) => Awaitable<Verdict>;

export interface CollectorOptions {
  readonly ledger: Ledger;
  readonly past: CausalPast;
  readonly monitor: Pick<SessionMonitor, "judge">;
  readonly session: string;
  readonly step: string;
  readonly iteration: number;
  readonly event: AnyEvent;
  readonly isSealed?: boolean;
  /** The devices that may write the step. */
  readonly authors: readonly string[];
  readonly read: Read;
  /** Returns the parser for an event's payload, which may replay a journalled output. */
  readonly parserOf?: (event: SignedEvent) => Parser;
  readonly judge: Judge;
  /** Wraps each call of `judge` whose verdict the role needs. It may repeat a call that throws. */
  readonly awaitVerdict?: (hash: string, judge: () => Awaitable<Verdict>) => Task<Verdict>;
  /** Makes new verdicts on the step's events durable. */
  readonly flush?: () => Task<void>;
  /** Called when the step's accepted events or its blamed authors may have changed. */
  readonly onChange?: (collector: StepCollector) => void;
}

interface Judged {
  readonly event: SignedEvent;
  readonly verdict: Verdict | ExplainedVerdict;
  /** The parsed payload. */
  readonly value?: unknown;
  /** For a violation: the hashes of the event and of those that it contradicts. */
  readonly evidence?: readonly string[];
}

/** Two different payloads from one author. */
interface Equivocation {
  /** The hashes of the author's two conflicting events. */
  readonly evidence: readonly string[];
  /**
   * True once the causal past of one of the two conflicting events is complete. Until then, this
   * device's next event could name neither as an ancestor.
   */
  isProvable: boolean;
}

export class StepCollector {
  readonly #options: CollectorOptions;
  readonly #authors: ReadonlySet<string>;
  /** The events to judge, which have just arrived or whose causal past has. */
  readonly #pending = new Map<string, SignedEvent>();
  /** Each author's first event in causal order, with its verdict. Later ones are ignored. */
  readonly #firstByAuthor = new Map<string, Judged>();
  readonly #equivocations = new Map<string, Equivocation>();
  readonly #faulty = new Set<string>();
  readonly #uncounted = new Set<string>();
  /** The hashes of all events that were ever accepted, or left uncounted without blame. */
  readonly #actedOn = new Set<string>();
  #count = 0;
  #accepted: readonly Contribution<unknown>[] | undefined;

  constructor(options: CollectorOptions) {
    this.#options = options;
    this.#authors = new Set(options.authors);
    for (const event of this.events()) this.take(event);
  }

  /** The number of the step's events that have been accepted. */
  get count(): number {
    return this.#count;
  }

  /** True if none of the step's events is waiting to be accepted, rejected or ignored. */
  get isJudged(): boolean {
    return this.#pending.size === 0;
  }

  /** Checks whether the author has an accepted event for this step. */
  has(author: string): boolean {
    return this.#firstByAuthor.get(author)?.verdict.accepted === true;
  }

  /**
   * The authors that are blamed for a rejected event. None of their events counts towards the step.
   */
  get faulty(): ReadonlySet<string> {
    return this.#faulty;
  }

  /** The authors whose event for this step is ignored without blaming them. */
  get uncounted(): ReadonlySet<string> {
    return this.#uncounted;
  }

  /** The reason why the runtime left an event uncounted, or rejected a sealed one. */
  get explanation(): Explanation | undefined {
    const { isSealed = false } = this.#options;
    return [...this.#firstByAuthor.values()].flatMap(({ verdict }) =>
      "explanation" in verdict ? [{ ...verdict, isSealed }] : [],
    )[0];
  }

  /** True if there is no device to blame. */
  get isClean(): boolean {
    const unblamed = this.#count + this.uncounted.size;
    return unblamed === this.#firstByAuthor.size && this.#equivocations.size === 0;
  }

  /**
   * Queues an admitted event of the step. Equivocation is detected at once, and everything else in
   * `judge`.
   */
  take(event: SignedEvent): void {
    const { ledger, past } = this.#options;
    const { author, hash } = event;
    const pair = ledger.equivocation(event);
    if (pair.length === 0) {
      this.#pending.set(hash, event);
      return;
    }
    if (this.#equivocations.get(author)?.evidence.join() === pair.join()) return;
    const equivocation = { evidence: pair, isProvable: false };
    this.#equivocations.set(author, equivocation);
    this.#setVerdict(author, undefined);
    for (const each of pair.flatMap((one) => ledger.get(one) ?? [])) {
      past.whenComplete(each, () => {
        equivocation.isProvable = true;
        this.#updateAuthor(author);
      });
    }
  }

  /**
   * Decides again whether to accept one author's events, or those of all authors, after the ledger
   * has withdrawn an event.
   */
  rebuild(author?: string): void {
    const all = [...this.#firstByAuthor.keys(), ...this.#equivocations.keys()];
    const authors = new Set(author === undefined ? all : [author]);
    for (const each of authors) {
      this.#equivocations.delete(each);
      this.#setVerdict(each, undefined);
    }
    for (const event of this.events()) if (authors.has(event.author)) this.take(event);
  }

  /**
   * Accepts, rejects or ignores each pending event that `isDue` selects. Returns true if there were
   * any.
   */
  judge(isDue: (event: SignedEvent) => boolean = () => true): Task<boolean> {
    return this.#judgePending(isDue, this.#options.awaitVerdict);
  }

  /** Judges the events that the role has continued without. Their checks never stall the role. */
  judgeLate(): Task<boolean> {
    return this.#judgePending(() => true);
  }

  *#judgePending(
    isDue: (event: SignedEvent) => boolean,
    awaitVerdict?: CollectorOptions["awaitVerdict"],
  ): Task<boolean> {
    if (this.#pending.size === 0) return false;
    const { ledger, session } = this.#options;
    let hasJudged = false;
    for (const event of ledger.ordered(session, [...this.#pending.values()])) {
      if (!this.#isNext(event) || !isDue(event)) continue;
      const judged = yield* this.#judge(event, awaitVerdict);
      // Events may have been admitted or retracted while `accept` ran.
      if (!this.#isNext(event)) continue;
      this.#pending.delete(event.hash);
      if (rejectionIn(judged) === undefined) this.#actedOn.add(event.hash);
      this.#setVerdict(event.author, judged);
      hasJudged = true;
    }
    if (hasJudged && this.#options.flush !== undefined) yield* this.#options.flush();
    return hasJudged;
  }

  /** Returns the accepted contributions, one per author, ordered by author. */
  accepted(): readonly Contribution<unknown>[] {
    if (this.#count === 0) return [];
    this.#accepted ??= [...this.#firstByAuthor.values()]
      .filter(({ verdict }) => verdict.accepted)
      .map(({ event: { author, hash }, value }) => Object.freeze({ author, payload: value, hash }))
      .sort((a, b) => (a.author < b.author ? -1 : 1));
    return this.#accepted;
  }

  /**
   * The hashes of the events that this device has acted on, by accepting them or by ignoring them
   * without blame. They stay even if their author has equivocated since.
   */
  get counted(): ReadonlySet<string> {
    return this.#actedOn;
  }

  /** Returns the step's events, in causal order. */
  events(): readonly SignedEvent[] {
    const { ledger, session, step, iteration } = this.#options;
    return ledger.events({ session, step, iteration });
  }

  /**
   * Returns the author's payload even if it does not count, or `undefined` if the author wrote none
   * or two. It is a promise if the schema is asynchronous.
   */
  written(author: string): unknown {
    const { ledger, event, session, step, iteration } = this.#options;
    const [own] = ledger.events({ session, step, iteration, authors: [author] });
    if (own?.type !== event.name || ledger.equivocation(own).length > 0) return undefined;
    const judged = this.#firstByAuthor.get(author);
    if (judged?.event.hash === own.hash && "value" in judged) return judged.value;
    return andThen(
      awaited(readPayload(event, own.payload, this.#options.parserOf?.(own))),
      (valid) => ("value" in valid ? valid.value : undefined),
    );
  }

  /** Returns the blame for rejected events and equivocations, with evidence. */
  blamed(): readonly Blame[] {
    return this.isClean ? [] : [...this.#rejectionBlame(), ...this.#allEquivocators()];
  }

  /** Returns the blame of the step's legitimate authors that equivocated. */
  equivocators(): readonly Blame[] {
    return this.#allEquivocators().filter(({ device }) => this.#authors.has(device));
  }

  /**
   * Checks that the event is its author's first for this step, and can be judged now. Otherwise it
   * removes the event from the pending set.
   */
  #isNext(event: SignedEvent): boolean {
    const { ledger, past, session } = this.#options;
    const { author, hash } = event;
    if (!this.#pending.has(hash)) return false;
    if (ledger.get(hash) !== undefined && !this.#equivocations.has(author)) {
      const first = this.#firstByAuthor.get(author)?.event;
      const isFirst = first === undefined || ledger.ordered(session, [first, event])[0] !== first;
      if (isFirst && past.isComplete(event)) return true;
      if (isFirst) past.whenComplete(event, () => void this.#pending.set(hash, event));
    }
    this.#pending.delete(hash);
    return false;
  }

  /** Replaces or removes the author's event for this step, with its verdict. */
  #setVerdict(author: string, judged: Judged | undefined): void {
    const had = this.has(author);
    if (judged === undefined) this.#firstByAuthor.delete(author);
    else this.#firstByAuthor.set(author, judged);
    this.#count += Number(this.has(author)) - Number(had);
    this.#updateAuthor(author);
  }

  /**
   * Updates whether the author is blamed, or its event ignored without blame, and notifies the
   * listener.
   */
  #updateAuthor(author: string): void {
    const first = this.#firstByAuthor.get(author);
    const isRefused = first !== undefined && rejectionIn(first) !== undefined;
    const isFaulty = isRefused || this.#equivocations.get(author)?.isProvable === true;
    if (first?.verdict.accepted === false && !isRefused) this.#uncounted.add(author);
    else this.#uncounted.delete(author);
    if (isFaulty && this.#authors.has(author)) this.#faulty.add(author);
    else this.#faulty.delete(author);
    this.#accepted = undefined;
    this.#options.onChange?.(this);
  }

  /** Returns the blame for rejected events, in causal order. */
  #rejectionBlame(): readonly Blame[] {
    const { ledger, session } = this.#options;
    const refused = [...this.#firstByAuthor.values()].filter((judged) => rejectionIn(judged));
    const events = refused.map(({ event }) => event);
    return ledger.ordered(session, events).flatMap(({ author, hash }): readonly Blame[] => {
      const judged = this.#firstByAuthor.get(author);
      const rejection = judged && rejectionIn(judged);
      if (rejection === undefined) return [];
      return [{ device: author, reason: rejection.reason, evidence: judged?.evidence ?? [hash] }];
    });
  }

  #allEquivocators(): readonly Blame[] {
    return [...this.#equivocations]
      .filter(([, { isProvable }]) => isProvable)
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([device, { evidence }]) => ({ device, reason: "Equivocation", evidence }));
  }

  /**
   * Checks one event in order: its author and type, its payload's schema, its conformance to the
   * protocol, and the step's `accept`.
   */
  *#judge(signed: SignedEvent, awaitVerdict: CollectorOptions["awaitVerdict"]): Task<Judged> {
    const { author, type, payload } = signed;
    const { event, read, judge, monitor } = this.#options;
    const refused = (reason: string, detail: string): Judged => {
      return { event: signed, verdict: rejected(reason, detail) };
    };
    if (!this.#authors.has(author)) {
      return refused("NotInRole", "its author does not play the role that writes this step");
    }
    if (type !== event.name) return refused("WrongEvent", `it is a ${type}, not a ${event.name}`);
    const reading = yield* settled(read(payload, author));
    if ("issue" in reading && reading.wasAsync === true)
      return { event: signed, verdict: { accepted: false, explanation: reading.issue } };
    if ("issue" in reading) {
      const verdict = rejected(reading.code ?? "MalformedPayload", reading.issue);
      const local = this.#options.isSealed === true && { explanation: reading.issue };
      return { event: signed, verdict: { ...verdict, ...local } };
    }
    const { value, uncounted } = reading;
    // Return before the monitor runs, because its deadlines and quorums follow from this device's
    // own reading of the params.
    if (uncounted !== undefined) return { event: signed, verdict: uncounted, value };
    const conformance = monitor.judge(signed);
    if (conformance.status === "violates") {
      const { code, what, evidence } = conformance.violation;
      return { event: signed, verdict: rejected(code, what), value, evidence };
    }
    if (conformance.status === "conforms" && conformance.disputedDate !== undefined) {
      const explanation = dateDisagreement(conformance.disputedDate);
      return { event: signed, verdict: { accepted: false, explanation, differs: true }, value };
    }
    const run = (): Awaitable<Verdict> => judge(value, author, signed.hash);
    const verdict = yield* awaitVerdict?.(signed.hash, run) ?? settled(run());
    return { event: signed, verdict, value };
  }
}

/** Returns the rejection, if the verdict blames the author. */
function rejectionIn({ verdict }: Judged): Rejection | undefined {
  return verdict.accepted || verdict.reason === undefined ? undefined : verdict;
}
