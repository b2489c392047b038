/**
 * The events of one step, judged: which of them count, and whom the others put the blame on. Each
 * event is judged once, and only when this device has everything that its author had seen: else a
 * reveal could be judged before the commitment that it opens has arrived. A new event costs as much
 * whether it is the tenth or the ten thousandth; lists are made and sorted when somebody asks for them.
 */
import { rejected } from "../../../dsl/action.ts";
import type { AnyEvent } from "../../../dsl/event.ts";
import type { Blame } from "../../../dsl/errors.ts";
import type { Awaitable, Contribution, Rejection, Verdict } from "../../../dsl/action.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { readPayload } from "../../event/group-signed.ts";
import type { Validation } from "../../event/record.ts";
import type { Ledger } from "../../ledger/ledger.ts";
import type { SessionMonitor } from "../../monitor/monitor.ts";
import { awaited } from "../../value/parse.ts";
import type { CausalPast } from "../role/causal-past.ts";
import type { Explained } from "../actions/views.ts";
import { andThen, settled } from "../../task.ts";
import type { Task } from "../../task.ts";

/** Reads the payload of an author's event: checks it by its schema, and opens it if it is sealed. */
type Read = (payload: unknown, author: string) => Awaitable<Validation>;

/** Judges the payload of an author's event. */
export type Judge = (payload: unknown, author: string, hash: string) => Awaitable<Verdict>;

export interface CollectorOptions {
  readonly ledger: Ledger;
  readonly past: CausalPast;
  readonly monitor: Pick<SessionMonitor, "judge">;
  readonly session: string;
  readonly step: string;
  readonly iteration: number;
  readonly event: AnyEvent;
  /** Device ids of those whose events count. */
  readonly authors: readonly string[];
  readonly read: Read;
  readonly judge: Judge;
  /** Makes new verdicts durable. */
  readonly flush?: () => Task<void>;
  /** Told when what counts, or whom to blame, may be another than before. */
  readonly onChange?: (collector: Collector) => void;
}

interface Judged {
  readonly event: SignedEvent;
  readonly verdict: Verdict | Explained;
  /** What the event says. */
  readonly value?: unknown;
  /** What an event that broke a rule contradicts, and the event. */
  readonly evidence?: readonly string[];
}

/** Two contents of one author. */
interface Equivocation {
  /** Hashes of two events that show it. */
  readonly evidence: readonly string[];
  /** The past of one of them is here: else, what this device writes next could show neither. */
  isShown: boolean;
}

export class Collector {
  readonly #options: CollectorOptions;
  readonly #authors: ReadonlySet<string>;
  /** Those to look at: they have come in, or what they lacked has. */
  readonly #open = new Map<string, SignedEvent>();
  /** By author: the first of its judged events, which is the one that counts, or does not. */
  readonly #firsts = new Map<string, Judged>();
  readonly #equivocations = new Map<string, Equivocation>();
  readonly #faulty = new Set<string>();
  readonly #uncounted = new Set<string>();
  /** Hashes of all that has ever counted, or was found not to. */
  readonly #counted = new Set<string>();
  #count = 0;
  #accepted: readonly Contribution<unknown>[] | undefined;

  constructor(options: CollectorOptions) {
    this.#options = options;
    this.#authors = new Set(options.authors);
    for (const event of this.events()) this.take(event);
  }

  /** How many contributions count. */
  get count(): number {
    return this.#count;
  }

  /** Whether a contribution of the author counts. */
  has(author: string): boolean {
    return this.#firsts.get(author)?.verdict.accepted === true;
  }

  /** Those of the authors whom the others blame. Nothing of theirs counts. */
  get faulty(): ReadonlySet<string> {
    return this.#faulty;
  }

  /** Those of the authors whose event does not count, and who are not to blame for it. */
  get uncounted(): ReadonlySet<string> {
    return this.#uncounted;
  }

  /** Why the runtime left an event uncounted, if it did. */
  get explanation(): string | undefined {
    return [...this.#firsts.values()].flatMap(({ verdict }) =>
      "explanation" in verdict ? [verdict.explanation] : [],
    )[0];
  }

  /** Whether there is nobody to blame. */
  get isClean(): boolean {
    const inOrder = this.#count + this.#uncounted.size;
    return inOrder === this.#firsts.size && this.#equivocations.size === 0;
  }

  /** An event of this step is here. Who wrote two contents is known at once; all else is judged later. */
  take(event: SignedEvent): void {
    const { ledger, past } = this.#options;
    const { author, hash } = event;
    const pair = ledger.equivocation(event);
    if (pair.length === 0) {
      this.#open.set(hash, event);
      return;
    }
    if (this.#equivocations.get(author)?.evidence.join() === pair.join()) return;
    const equivocation = { evidence: pair, isShown: false };
    this.#equivocations.set(author, equivocation);
    this.#settle(author, undefined);
    for (const each of pair.flatMap((one) => ledger.get(one) ?? [])) {
      past.whenWhole(each, () => {
        equivocation.isShown = true;
        this.#change(author);
      });
    }
  }

  /** Something was taken back: what the ledger has of an author, or of all, is judged anew. */
  rebuild(author?: string): void {
    const all = [...this.#firsts.keys(), ...this.#equivocations.keys()];
    const authors = new Set(author === undefined ? all : [author]);
    for (const each of authors) {
      this.#equivocations.delete(each);
      this.#settle(each, undefined);
    }
    for (const event of this.events()) if (authors.has(event.author)) this.take(event);
  }

  /** Judges what has come in, was not judged, and is due. Was there anything? */
  *judge(isDue: (event: SignedEvent) => boolean = () => true): Task<boolean> {
    if (this.#open.size === 0) return false;
    const { ledger, session } = this.#options;
    let isNew = false;
    for (const event of ledger.ordered(session, [...this.#open.values()])) {
      if (!this.#isNext(event) || !isDue(event)) continue;
      const judged = yield* this.#judge(event);
      // Meanwhile something may have come, or have been taken back.
      if (!this.#isNext(event)) continue;
      this.#open.delete(event.hash);
      if (rejectionIn(judged) === undefined) this.#counted.add(event.hash);
      this.#settle(event.author, judged);
      isNew = true;
    }
    if (isNew && this.#options.flush !== undefined) yield* this.#options.flush();
    return isNew;
  }

  /** One contribution an author, ordered by author. */
  accepted(): readonly Contribution<unknown>[] {
    this.#accepted ??= [...this.#firsts.values()]
      .filter(({ verdict }) => verdict.accepted)
      .map(({ event: { author, hash }, value }) => Object.freeze({ author, payload: value, hash }))
      .sort((a, b) => (a.author < b.author ? -1 : 1));
    return this.#accepted;
  }

  /** Hashes of all that this device has acted on, even where its author has written another since. */
  get counted(): ReadonlySet<string> {
    return this.#counted;
  }

  /** All that has come in, in causal order. */
  events(): readonly SignedEvent[] {
    const { ledger, session, step, iteration } = this.#options;
    return ledger.events({ session, step, iteration });
  }

  /** What `author` wrote here, whether or not it counts; `undefined` if nothing or two things. A promise if the schema is asynchronous. */
  written(author: string): unknown {
    const { ledger, event, session, step, iteration } = this.#options;
    const [own] = ledger.events({ session, step, iteration, authors: [author] });
    if (own?.type !== event.name || ledger.equivocation(own).length > 0) return undefined;
    const judged = this.#firsts.get(author);
    if (judged?.event.hash === own.hash && "value" in judged) return judged.value;
    return andThen(awaited(readPayload(event, own.payload)), (valid) =>
      "value" in valid ? valid.value : undefined,
    );
  }

  /** Whom to blame, with the events that show it. */
  blamed(): readonly Blame[] {
    return this.isClean ? [] : [...this.#refused(), ...this.#equivocators()];
  }

  /** Those whose events count here, and who wrote two different ones. */
  divided(): readonly Blame[] {
    return this.#equivocators().filter(({ device }) => this.#authors.has(device));
  }

  /** Whether the event is to be judged now, so that it can take the place of its author's first. */
  #isNext(event: SignedEvent): boolean {
    const { ledger, past, session } = this.#options;
    const { author, hash } = event;
    if (!this.#open.has(hash)) return false;
    if (ledger.get(hash) !== undefined && !this.#equivocations.has(author)) {
      const first = this.#firsts.get(author)?.event;
      const isFirst = first === undefined || ledger.ordered(session, [first, event])[0] !== first;
      if (isFirst && past.isWhole(event)) return true;
      if (isFirst) past.whenWhole(event, () => void this.#open.set(hash, event));
    }
    this.#open.delete(hash);
    return false;
  }

  /** From now on, this is what the author has contributed. */
  #settle(author: string, judged: Judged | undefined): void {
    const had = this.has(author);
    if (judged === undefined) this.#firsts.delete(author);
    else this.#firsts.set(author, judged);
    this.#count += Number(this.has(author)) - Number(had);
    this.#change(author);
  }

  #change(author: string): void {
    const first = this.#firsts.get(author);
    const isRefused = first !== undefined && rejectionIn(first) !== undefined;
    const isFaulty = isRefused || this.#equivocations.get(author)?.isShown === true;
    if (first?.verdict.accepted === false && !isRefused) this.#uncounted.add(author);
    else this.#uncounted.delete(author);
    if (isFaulty && this.#authors.has(author)) this.#faulty.add(author);
    else this.#faulty.delete(author);
    this.#accepted = undefined;
    this.#options.onChange?.(this);
  }

  /** In causal order. */
  #refused(): readonly Blame[] {
    const { ledger, session } = this.#options;
    const refused = [...this.#firsts.values()].filter((judged) => rejectionIn(judged));
    const events = refused.map(({ event }) => event);
    return ledger.ordered(session, events).flatMap(({ author, hash }): readonly Blame[] => {
      const judged = this.#firsts.get(author);
      const rejection = judged && rejectionIn(judged);
      if (rejection === undefined) return [];
      return [{ device: author, reason: rejection.reason, evidence: judged?.evidence ?? [hash] }];
    });
  }

  #equivocators(): readonly Blame[] {
    return [...this.#equivocations]
      .filter(([, { isShown }]) => isShown)
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([device, { evidence }]) => ({ device, reason: "Equivocation", evidence }));
  }

  *#judge(signed: SignedEvent): Task<Judged> {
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
    if ("issue" in reading) return refused(reading.code ?? "MalformedPayload", reading.issue);
    const { value } = reading;
    const conformance = monitor.judge(signed);
    if (conformance.status === "violates") {
      const { code, what, evidence } = conformance.violation;
      return { event: signed, verdict: rejected(code, what), value, evidence };
    }
    return { event: signed, verdict: yield* settled(judge(value, author, signed.hash)), value };
  }
}

/** Why the event is refused, where it puts the blame on its author. */
function rejectionIn({ verdict }: Judged): Rejection | undefined {
  return verdict.accepted || verdict.reason === undefined ? undefined : verdict;
}
