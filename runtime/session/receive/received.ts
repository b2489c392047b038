/**
 * Journals which events a role continued with. Without this, a replay would see a larger quorum or an event that came
 * too late.
 */
import * as v from "valibot";
import { membersOf } from "../../event/session.ts";
import type { Instruction, Wanted } from "../../interpreter/instruction.ts";
import type { Acting } from "../actions/action-context.ts";
import type { Collector } from "./step-collector.ts";
import type { Collectors } from "./collectors.ts";
import { refuseDoubleTransform } from "../../compat/format1/double-transform.ts";
import type { Notices } from "../observe/notices.ts";
import type { Task } from "../../task.ts";
import type { Contributions } from "./quorum.ts";
import type { Waits } from "./step-waits.ts";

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
    const { wanted } = wait;
    const entry = this.#entry(key);
    const replayed =
      entry && this.#isReached(entry) ? yield* sameEvents(collectors.of(wanted), entry) : undefined;
    if (replayed !== undefined) {
      notices.tell(wanted.label, { kind: "received", from: replayed.map(({ author }) => author) });
      return replayed;
    }
    const events = yield* waits.events(wait, count);
    refuseDoubleTransform(events, wanted, this.#options);
    const isQuorum =
      wait.kind === "AwaitThreshold" && count < membersOf(session.participants, wanted.from).length;
    if (isQuorum || wait.onTimeout !== undefined)
      yield* this.#record(key, events, {
        epoch: time.epoch(),
        heads: [...ledger.heads(session.id)],
      });
    return events;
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
