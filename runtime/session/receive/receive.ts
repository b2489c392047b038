/**
 * Receives a step's events, and journals which ones the role continued with. Without the journal, a replay would see a
 * larger quorum, or an event that came too late.
 */
import * as v from "valibot";
import type { Instruction, Wanted } from "../../interpreter/instruction.ts";
import { dependsOnTiming, quorumOf } from "../../interpreter/wait-rule.ts";
import type { EventsWait } from "../../interpreter/wait-rule.ts";
import type { Task } from "../../task.ts";
import type { Notices } from "../observe/notices.ts";
import { mayStall } from "../role/overdue.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { countedName } from "../role/role-env.ts";
import type { Collectors } from "./collectors.ts";
import type { Contributions } from "./quorum.ts";
import type { StepCollector } from "./step-collector.ts";
import type { StepWaits } from "./step-waits.ts";

type Check = Extract<Instruction, { readonly kind: "CheckForEvent" }>;

interface ReceiverHooks {
  readonly waits: StepWaits;
  readonly collectors: Collectors;
  readonly notices: Notices;
}

/** A journal entry: the hashes of the events that the role continued with. */
const entryShape = v.object({
  hashes: v.array(v.string()),
  /**
   * The clock and the ledger's heads at the moment when the role continued without some of the
   * events.
   */
  at: v.optional(v.object({ epoch: v.number(), heads: v.array(v.string()) })),
});

type Entry = v.InferOutput<typeof entryShape>;

export class Receiver {
  readonly #env: RoleEnv;
  readonly #hooks: ReceiverHooks;
  /** The number of times that each `check` step has run. */
  readonly #checks = new Map<string, number>();

  constructor(env: RoleEnv, hooks: ReceiverHooks) {
    this.#env = env;
    this.#hooks = hooks;
  }

  /** Waits for the step's events. After a restart, returns the same ones. */
  *receive(wait: EventsWait): Task<Contributions> {
    const { session, ledger, time } = this.#env;
    const { waits, collectors, notices } = this.#hooks;
    const { wanted } = wait;
    const key = this.#keyOf(wanted);
    const entry = this.#entry(key);
    const replayed =
      entry && this.#hasCaughtUpWith(entry)
        ? yield* journalledEvents(this.#env, collectors.of(wanted), entry)
        : undefined;
    if (replayed !== undefined) {
      notices.tell(wanted.label, { kind: "received", from: replayed.map(({ author }) => author) });
      return replayed;
    }
    const events = yield* waits.events(wait);
    // A wait that needs every author always ends with the same events, and needs no journal entry.
    if (dependsOnTiming(quorumOf(wait, session.participants)))
      yield* this.#record(key, events, {
        epoch: time.epoch(),
        heads: [...ledger.heads(session.id)],
      });
    return events;
  }

  /**
   * Returns the events that a `check` step finds for another step, without waiting. If this role
   * has performed that step, it reads that iteration. Otherwise it reads the latest iteration that
   * has an event or, in a replay, the one that it found before.
   */
  *check({ label: step, wanted, isPerformed }: Check): Task<Contributions> {
    const label = countedName(this.#env, step);
    const { collectors } = this.#hooks;
    const iteration = this.#checks.get(label) ?? 0;
    this.#checks.set(label, iteration + 1);
    const key = this.#keyOf({ label, iteration });
    const entry = this.#entry(key);
    const journalledIteration = this.#env.ledger.get(entry?.hashes[0] ?? "")?.iteration;
    const collector = isPerformed
      ? collectors.of(wanted)
      : collectors.ofLatest(wanted, journalledIteration);
    yield* collector.judge();
    const events =
      (entry && (yield* journalledEvents(this.#env, collector, entry))) ?? collector.accepted();
    yield* this.#record(key, events);
    return events;
  }

  /**
   * Checks that the clock and the ledger have caught up with the moment at which the role continued
   * before the restart. A crash can lose events or set the clock back. A role that then continued
   * at once would seem to its peers to have cut its wait short.
   */
  #hasCaughtUpWith({ at }: Entry): boolean {
    const { ledger, time } = this.#env;
    if (at === undefined || time.epoch() < at.epoch) return false;
    return at.heads.every((hash) => ledger.get(hash) !== undefined);
  }

  #keyOf({ label, iteration }: Pick<Wanted, "label" | "iteration">): string {
    return `view ${this.#env.session.id} ${label} ${iteration}`;
  }

  #entry(key: string): Entry | undefined {
    const text = this.#env.secret.journal.recovered(key);
    return text === undefined ? undefined : v.parse(entryShape, JSON.parse(text));
  }

  *#record(key: string, events: Contributions, at?: Entry["at"]): Task<void> {
    const entry: Entry = { hashes: events.map(({ hash }) => hash), at };
    const { journal } = this.#env.secret;
    journal.record(key, JSON.stringify(entry));
    yield* journal.flush();
  }
}

/** Returns the step's events that the journal lists, if all of them are still accepted. */
function* journalledEvents(
  env: RoleEnv,
  collector: StepCollector,
  { hashes }: Entry,
): Task<Contributions | undefined> {
  // On a host that can stall, judge only the journalled events, so that a late one cannot stall a
  // step that the role has passed.
  yield* collector.judge(({ hash }) => hashes.includes(hash) || !mayStall(env));
  const events = collector.accepted().filter(({ hash }) => hashes.includes(hash));
  return events.length === hashes.length ? events : undefined;
}
