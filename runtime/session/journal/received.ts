/**
 * Journals which events a role continued with. Without this, a replay would see a larger quorum or an event that came
 * too late, and an `accept` that reads a clock or a database could blame an author whom it had accepted.
 */
import * as v from "valibot";
import { accepted } from "../../../dsl/action.ts";
import type { Authored, Awaitable, Verdict } from "../../../dsl/action.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { readPayload } from "../../event/group-signed.ts";
import { membersOf } from "../../event/session.ts";
import { callAuthor } from "../../interpreter/instruction.ts";
import type { Instruction, Wanted } from "../../interpreter/instruction.ts";
import { sameValue } from "../../value/canonical.ts";
import type { Acting } from "../action-context.ts";
import type { Collector } from "../collector.ts";
import type { Collectors } from "../collectors.ts";
import { refuseDoubleTransform } from "../format1-transform.ts";
import type { Notices } from "../notices.ts";
import { isPromise } from "../task.ts";
import type { Task } from "../task.ts";
import type { Contributions } from "../wait.ts";
import type { Waits } from "../waits.ts";

type Of<Kind extends Instruction["kind"]> = Extract<Instruction, { readonly kind: Kind }>;

interface ReceivedOptions extends Acting {
  readonly waits: Waits;
  readonly collectors: Collectors;
  readonly notices: Notices;
}

const entryShape = v.object({
  hashes: v.array(v.string()),
  /** The clock and the ledger when the role continued without some of the events. */
  at: v.optional(v.object({ epoch: v.number(), heads: v.array(v.string()) })),
});

type Entry = v.InferOutput<typeof entryShape>;

export class Received {
  readonly #options: ReceivedOptions;
  readonly #looks = new Map<string, number>();

  constructor(options: ReceivedOptions) {
    this.#options = options;
  }

  /** The events of `count` authors; after a restart, the same ones. */
  *events(wait: Of<"AwaitEvent" | "AwaitThreshold">, count: number): Task<Contributions> {
    const { session, ledger, time, waits, collectors, notices } = this.#options;
    const key = this.#keyOf(wait.wanted);
    const wanted = this.#withEarlierVerdicts(wait.wanted);
    const entry = this.#entry(key);
    const replayed =
      entry && this.#isReached(entry) ? yield* sameEvents(collectors.of(wanted), entry) : undefined;
    if (replayed !== undefined) {
      notices.tell(wanted.label, { kind: "received", from: replayed.map(({ author }) => author) });
      return replayed;
    }
    const events = yield* waits.events({ ...wait, wanted }, count);
    refuseDoubleTransform(events, wanted, this.#options);
    const isQuorum =
      wait.kind === "AwaitThreshold" && count < membersOf(session.participants, wanted.from).length;
    if (isQuorum || wait.onTimeout !== undefined)
      yield* this.#record(key, events, {
        epoch: time.epoch(),
        heads: [...ledger.heads(session.id)],
      });
    else if (wanted.accept !== undefined) yield* this.#record(key, events);
    return events;
  }

  branch(wait: Of<"AwaitBranch">): Task<string> {
    const alternatives = wait.alternatives.map((way) => {
      const wanted = this.#withEarlierVerdicts(way.wanted);
      return wanted === way.wanted ? way : { ...way, wanted };
    });
    return this.#options.waits.branch({ ...wait, alternatives });
  }

  /** The events that a `check` finds. */
  *look({ label, wanted: asked, isPerformed }: Of<"CheckForEvent">): Task<Contributions> {
    const { collectors, ledger } = this.#options;
    const iteration = this.#looks.get(label) ?? 0;
    this.#looks.set(label, iteration + 1);
    const key = this.#keyOf({ label, iteration });
    const entry = this.#entry(key);
    const turn = ledger.get(entry?.hashes[0] ?? "")?.iteration;
    const collector = isPerformed ? collectors.of(asked) : collectors.ofLatest(asked, turn);
    yield* collector.judge();
    const events = (entry && (yield* sameEvents(collector, entry))) ?? collector.accepted();
    yield* this.#record(key, events);
    return events;
  }

  /** A crash can lose received events or set the clock back. Continuing early would then look like a broken rule. */
  #isReached({ at }: Entry): boolean {
    const { ledger, time } = this.#options;
    if (at === undefined || time.epoch() < at.epoch) return false;
    return at.heads.every((hash) => ledger.get(hash) !== undefined);
  }

  /** `accept` is still called on replay, but cannot take back what it accepted. */
  #withEarlierVerdicts(wanted: Wanted): Wanted {
    const { accept } = wanted;
    const entry = accept && this.#entry(this.#keyOf(wanted));
    if (accept === undefined || entry === undefined) return wanted;
    const replay = (payload: unknown, context: Authored): Awaitable<Verdict> => {
      const verdict = callAuthor(accept, payload, context);
      const event = entry.hashes
        .map((hash) => this.#options.ledger.get(hash))
        .find((each) => each?.author === context.author);
      if (event === undefined || !isPayloadOf(event, payload, wanted)) return verdict;
      return isPromise(verdict) ? verdict.then(() => accepted) : accepted;
    };
    return { ...wanted, accept: replay };
  }

  #keyOf({ label, iteration }: Pick<Wanted, "label" | "iteration">): string {
    return `view ${this.#options.session.id} ${label} ${iteration}`;
  }

  #entry(key: string): Entry | undefined {
    const text = this.#options.secret.journal.recovered(key);
    return text === undefined ? undefined : v.parse(entryShape, JSON.parse(text));
  }

  *#record(key: string, events: Contributions, at?: Entry["at"]): Task<void> {
    const entry: Entry = { hashes: events.map(({ hash }) => hash), at };
    const { journal } = this.#options.secret;
    journal.record(key, JSON.stringify(entry));
    yield* journal.flush();
  }
}

/** The journalled events, if all of them still count. */
function* sameEvents(collector: Collector, { hashes }: Entry): Task<Contributions | undefined> {
  yield* collector.judge();
  const events = collector.accepted().filter(({ hash }) => hashes.includes(hash));
  return events.length === hashes.length ? events : undefined;
}

/** `accept` also judges drafts for the group and pinned contributions, which may differ from the accepted event. */
function isPayloadOf(
  signed: SignedEvent,
  payload: unknown,
  { event, sealed, pins }: Wanted,
): boolean {
  if (sealed !== undefined || pins !== undefined) return event.authorization === "device";
  const reading = readPayload(event, signed.payload);
  return "value" in reading && sameValue(reading.value, payload);
}
