/** The collectors of a session: one for each turn of each step that this role waits for. */
import { accepted, rejected } from "../../../dsl/action.ts";
import { ProtocolError } from "../../../dsl/errors.ts";
import type { Awaitable, Contribution, Verdict } from "../../../dsl/action.ts";
import type { Blame, ErrorPlace } from "../../../dsl/errors.ts";
import { addressedStep } from "../../event/addressed.ts";
import { detached } from "../../event/detached.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { draftOf, readSigned } from "../../event/group-signed.ts";
import type { GroupEvent } from "../../event/group-signed.ts";
import type { Validation } from "../../event/record.ts";
import { openPayload, sealedEvent } from "../../event/sealed.ts";
import { membersOf } from "../../event/session.ts";
import type { Alternative, Wanted } from "../../interpreter/instruction.ts";
import { iterationOf } from "../../interpreter/counts.ts";
import type { SessionMonitor } from "../../monitor/monitor.ts";
import { awaited } from "../../value/parse.ts";
import { actionContext } from "../actions/action-context.ts";
import type { Acting } from "../actions/action-context.ts";
import { Collector } from "./step-collector.ts";
import type { CollectorOptions } from "./step-collector.ts";
import type { CausalPast } from "../role/causal-past.ts";
import { BranchCollector } from "./branch-collector.ts";
import { lastingVerdict } from "../journal/verdicts.ts";
import { Views } from "../actions/views.ts";
import { asPin } from "./pins.ts";
import { allOf, andThen, settled } from "../../task.ts";
import type { Task } from "../../task.ts";
import { restart } from "./quorum.ts";
import { getOrMake } from "../../get-or-make.ts";

export interface CollectorsOptions extends Acting {
  /** Fires when the role gives up. */
  readonly signal: AbortSignal;
  readonly past: CausalPast;
  readonly monitor: SessionMonitor;
  readonly place: (label: string) => ErrorPlace;
}

export class Collectors {
  readonly views = new Views();
  readonly #options: CollectorsOptions;
  readonly #byKey = new Map<string, Collector>();
  /** The same by the slot that they look at. */
  readonly #bySlot = new Map<string, Collector[]>();
  /** The latest wait for each: its turn is the one that judges. */
  readonly #wanted = new Map<string, Wanted>();
  /** The waits for one of several branches, by the collectors of their first events. */
  readonly #branches = new Map<Collector, BranchCollector[]>();
  /** Those of which two branches were taken: in an honest session none. */
  readonly #contradictory = new Set<BranchCollector>();
  /** Those whose value all devices take to be the same. */
  readonly #agreed = new Set<Collector>();
  /** Those in which there is somebody to blame: in an honest session none. */
  readonly #faulty = new Set<Collector>();
  /** Counts what may have changed in any of the collectors. */
  #changes = 0;

  constructor(options: CollectorsOptions) {
    this.#options = options;
  }

  /**
   * The collector of a wait; the first wait for the turn of the step makes it. A branch that is not
   * taken is waited for again, and what is known by then judges its event.
   */
  of(wanted: Wanted, key = keyOf(wanted)): Collector {
    this.#wanted.set(key, wanted);
    const existing = this.#byKey.get(key);
    if (existing !== undefined) return existing;
    const { ledger, past, monitor, session } = this.#options;
    const step = this.#stepOf(wanted);
    const { iteration } = wanted;
    const options: CollectorOptions = {
      ledger,
      past,
      monitor,
      session: session.id,
      step,
      iteration,
      event: wanted.event,
      authors: membersOf(session.participants, wanted.from),
      read: (payload, author) => this.#read(wanted, payload, author),
      judge: (payload, author, hash) =>
        this.#judge(this.#wanted.get(key) ?? wanted, payload, author, hash),
      flush: () => this.#options.secret.journal.flush(),
      onChange: (changed) => this.#changed(changed),
    };
    const { pins: first } = wanted;
    const collector = new Collector(
      first === undefined
        ? options
        : asPin(options, {
            session,
            place: this.#options.place(wanted.label),
            pins: () => this.#wanted.get(key)?.pins ?? first,
            check: (contribution, { collect }) => this.#recheck(contribution, collect),
          }),
    );
    this.#byKey.set(key, collector);
    const slot = keyOf({ label: step, iteration });
    this.#bySlot.set(slot, [...(this.#bySlot.get(slot) ?? []), collector]);
    return collector;
  }

  /** The collector of a step that this role only looks at: of `turn`, or of the latest that has an event. */
  ofLatest(wanted: Wanted, turn?: number): Collector {
    const { ledger, session } = this.#options;
    const authors = membersOf(session.participants, wanted.from);
    const events = ledger.events({ session: session.id, step: this.#stepOf(wanted), authors });
    const iteration =
      turn ?? events.reduce((latest, event) => Math.max(latest, event.iteration), 0);
    // A key of its own: a wait for the step, should one come, judges for itself.
    return this.of({ ...wanted, iteration }, `look ${keyOf({ ...wanted, iteration })}`);
  }

  /** A wait for one of several branches. */
  ofBranches(alternatives: readonly Alternative[]): BranchCollector {
    const { ledger, past, session } = this.#options;
    const ways = alternatives.map((way) => ({ ...way, collector: this.of(way.wanted) }));
    const collector = new BranchCollector({ ledger, past, session: session.id, ways });
    for (const way of ways) getOrMake(this.#branches, way.collector, () => []).push(collector);
    this.#changes += 1;
    this.#compare(collector);
    return collector;
  }

  /** An event of the session is here. */
  take(event: SignedEvent): void {
    const slot = keyOf({ label: event.step, iteration: event.iteration });
    for (const collector of this.#bySlot.get(slot) ?? []) collector.take(event);
  }

  /** An event was taken back: its author's step is judged anew from the ledger, or all that followed. */
  lose({ step, iteration, author }: SignedEvent, isFollowed: boolean): void {
    if (isFollowed) for (const collector of this.#byKey.values()) collector.rebuild();
    const slot = keyOf({ label: step, iteration });
    for (const collector of this.#bySlot.get(slot) ?? []) collector.rebuild(author);
  }

  /** From now on, another version of this step's value is everybody's business. */
  agree(wanted: Wanted): void {
    this.#agreed.add(this.of(wanted));
  }

  /**
   * A value that all devices took to be the same turns out to exist in two versions. What follows
   * from the other one cannot be judged: its authors are honest, and would be blamed.
   */
  divided(label: string): ProtocolError | undefined {
    const agreed = [...this.#faulty].filter((collector) => this.#agreed.has(collector));
    const versions = agreed.flatMap((collector) => collector.divided());
    const blamed = [...versions, ...[...this.#contradictory].flatMap((each) => each.twoBranches())];
    if (blamed.length === 0) return undefined;
    const what =
      versions.length > 0
        ? "a device equivocated on a value that all must agree on"
        : "two branches of one choice were taken at once";
    const where = this.#options.place(label);
    return new ProtocolError({ code: "Rejected", what, todo: restart, where, blamed });
  }

  /** Counts what may have changed of what counts and of whom to blame. */
  get changes(): number {
    return this.#changes;
  }

  /** Judges what came too late to matter, for the sake of blame; the role is done either way. */
  *judgeTheRest(): Task<void> {
    for (const collector of this.#byKey.values()) {
      try {
        yield* collector.judge();
      } catch {
        // A check of the author's that throws: whoever writes late must not end the session by it.
      }
    }
  }

  /** Hashes of all that has counted. */
  counted(): readonly string[] {
    return [...this.#byKey.values()].flatMap((each) => [...each.counted]);
  }

  /** Everyone who is to blame so far, with evidence. */
  blamed(): readonly Blame[] {
    const events = [...this.#faulty].flatMap((each) => each.blamed());
    return [...events, ...[...this.#contradictory].flatMap((each) => each.twoBranches())];
  }

  #changed(collector: Collector): void {
    this.#changes += 1;
    if (collector.isClean) this.#faulty.delete(collector);
    else this.#faulty.add(collector);
    for (const each of this.#branches.get(collector) ?? []) this.#compare(each);
  }

  #compare(branches: BranchCollector): void {
    if (branches.twoBranches().length > 0) this.#contradictory.add(branches);
    else this.#contradictory.delete(branches);
  }

  #stepOf({ label, addressed }: Wanted): string {
    return addressed === undefined ? label : addressedStep(label, this.#options.device.id);
  }

  #read(wanted: Wanted, payload: unknown, from: string): Awaitable<Validation> {
    const { session, device } = this.#options;
    const { event, sealed, iteration } = wanted;
    const step = this.#stepOf(wanted);
    const { account, id, groupKey } = session;
    const place = { account, session: id, step, iteration, author: from, type: event.name };
    const type = sealed === undefined ? event : sealedEvent(event);
    const reading = readSigned(type, { ...place, payload }, groupKey);
    if (sealed === undefined || "issue" in reading) return awaited(reading);
    const to = device.id;
    return openPayload(reading.value, { session, step, iteration, event, from, to }, device).then(
      awaited,
    );
  }

  /** @param hash absent for a draft */
  #judge(wanted: Wanted, payload: unknown, author: string, hash?: string): Awaitable<Verdict> {
    const { accept, performed, only } = wanted;
    const divided = this.divided(wanted.label);
    if (divided !== undefined) throw divided;
    if (only !== undefined && only !== author) {
      // No proof of a fault: an honest author may have computed another selection.
      return { accepted: false };
    }
    if (accept === undefined) return { accepted: true };
    // The turn that the wait belongs to: a later one may have begun when a late event is judged.
    const written = (label: string): unknown => {
      const iteration = iterationOf(performed, "wait", label) - 1;
      return this.#byKey.get(keyOf({ label, iteration }))?.written(author);
    };
    const { signal, secret } = this.#options;
    const known = {
      facts: wanted.facts,
      turns: wanted.turns,
      call: `accept ${keyOf(wanted)} ${author}`,
    };
    // `earlier` is synchronous, so asynchronous schemas parse the earlier collects first.
    const collects = Object.keys(wanted.facts).filter((label) =>
      Array.isArray(wanted.facts[label]),
    );
    const verdict = andThen(allOf(collects.map(written)), (values) => {
      const earlier = (label: string): unknown =>
        detached(collects.includes(label) ? values[collects.indexOf(label)] : written(label));
      const context = actionContext(this.#options, known, () => signal, { author, earlier });
      return this.views.judge(accept, detached(payload), context);
    });
    return hash === undefined ? verdict : lastingVerdict(secret.journal, hash, verdict);
  }

  /** What this role's check says of an event that is not here yet; `undefined` where it does not wait for it. */
  *foresee({ step, iteration, author, type, payload }: GroupEvent): Task<Verdict | undefined> {
    const wanted = this.#wanted.get(keyOf({ label: step.split(".", 1)[0] ?? "", iteration }));
    if (wanted === undefined || this.#stepOf(wanted) !== step) return undefined;
    const reading = yield* settled(this.#read(wanted, draftOf(payload), author));
    if ("issue" in reading) return rejected("MalformedPayload", reading.issue);
    const isOfStep =
      type === wanted.event.name &&
      membersOf(this.#options.session.participants, wanted.from).includes(author);
    if (!isOfStep) return rejected("NotItsStep", "its author does not write this step");
    return yield* settled(this.#judge(wanted, reading.value, author));
  }

  /** Whether a contribution that a pin names counts here, too. */
  #recheck({ author, payload, hash }: Contribution<unknown>, collect: Wanted): Awaitable<Verdict> {
    const key = keyOf(collect);
    const counted = this.#byKey.get(key)?.accepted() ?? [];
    if (counted.some((each) => each.hash === hash)) return accepted;
    return this.#judge(this.#wanted.get(key) ?? collect, payload, author, hash);
  }
}

function keyOf({ label, iteration }: Pick<Wanted, "label" | "iteration">): string {
  return `${label} ${iteration}`;
}
