/** Stamps a role's side effects, and follows the commit points that make them final, also after the role has ended. */
import { toHex } from "../../crypto/hash.ts";
import { labelOf } from "../../event/addressed.ts";
import { FINAL_STEP, clockStep, clockedStep } from "../../event/commit.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { recentSessions } from "../../ledger/live.ts";
import { hasCommitPoint } from "../../monitor/local-types.ts";
import { epochsIn } from "../../time/durations.ts";
import { isServer } from "../finish/served.ts";
import type { Doubt } from "../journal/doubt.ts";
import type { Finality } from "../journal/finality.ts";
import type { Journal } from "../journal/journal.ts";
import { tellError } from "../journal/orphan.ts";
import type { RoleEffects } from "../journal/role-effects.ts";
import { CausalPast } from "../role/causal-past.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { clockIn, covers, merged, ownPart, stampOf } from "./commit-clock.ts";
import type { Clock } from "./commit-clock.ts";
import { awaitedCommitters, commitPointsOf, isBinding } from "./commit-rule.ts";
import type { CommitPoint, Witness } from "./commit-rule.ts";
import type { Decision } from "./decision.ts";
import { ANSWER_WITHIN, SERVER_WITHIN, inDoubt } from "./reports.ts";

const [TERMS, STATE, STAMP] = ["commit terms", "commit state", "commit stamp "];

type Owner = Pick<RoleEnv, "ledger" | "device" | "time">;

interface Terms {
  readonly secret: string;
  readonly points: readonly CommitPoint[];
}

interface State {
  /** The number of stamps so far. */
  readonly count: number;
  /** The role's side effects that precede one of its messages, and those that are final. */
  readonly published: Clock;
  readonly final: Clock;
  /** On a server: what is final for any role. */
  readonly shared: Clock;
  /** The wait for further commit points has been given up. */
  readonly isOver: boolean;
}

const START: State = { count: 0, published: {}, final: {}, shared: {}, isOver: false };

/** `undefined` for a protocol without commit points. */
export function openCommits(env: RoleEnv): Commits | undefined {
  if (!Object.values(env.scripts).some(hasCommitPoint)) return undefined;
  const { journal } = env.secret;
  const entry =
    journal.recovered(TERMS) ??
    JSON.stringify({
      secret: toHex(env.device.random(16)),
      points: commitPointsOf(env),
    } satisfies Terms);
  journal.record(TERMS, entry);
  return new Commits(env, env.effects, readEntry(entry));
}

/** For a role that ended before a restart. */
export function recoverCommits(owner: Owner, effects: RoleEffects): Commits | undefined {
  const entry = effects.options.journal.recovered(TERMS);
  return entry === undefined ? undefined : new Commits(owner, effects, readEntry(entry));
}

export class Commits implements Finality {
  readonly #owner: Owner;
  readonly #effects: RoleEffects;
  readonly #journal: Journal;
  readonly #terms: Terms;
  /** Of this run's open actions, by their journal keys. */
  readonly #stamps = new Map<string, Clock>();
  /** The commit points that are not known to count yet. */
  readonly #pending = new Map<SignedEvent, Clock>();
  readonly #unsubscribe: () => void;
  #state: State;
  /** Valid until the next event. */
  #missing: readonly string[] | undefined;
  #cancelTimer: (() => void) | undefined;

  constructor(owner: Owner, effects: RoleEffects, terms: Terms) {
    const { ledger } = owner;
    const { journal, session, off } = effects.options;
    [this.#owner, this.#effects, this.#journal, this.#terms] = [owner, effects, journal, terms];
    this.#state = { ...START, ...readEntry(journal.recovered(STATE) ?? "{}") };
    const nested = terms.points.some(({ isNested }) => isNested) ? recentSessions(ledger) : [];
    for (const id of new Set([session.id, ...nested.map((each) => each.id)]))
      for (const event of ledger.events({ session: id })) this.#take(event);
    this.#count();
    this.#unsubscribe = ledger.subscribe((event) => {
      this.#missing = undefined;
      this.#take(event);
      if (this.#count() || effects.hasStopped) effects.review();
    });
    off?.addEventListener("abort", this.close);
  }

  get shared(): Clock {
    return this.#state.shared;
  }

  get isBusy(): boolean {
    return (
      this.#cancelTimer !== undefined && this.#effects.device.hosting.rule.decider === "server"
    );
  }

  /** The record after which no commit point counts. */
  get finalRecord(): SignedEvent | undefined {
    const { device, options } = this.#effects;
    const { server } = device.hosting.rule;
    if (server === undefined) return undefined;
    return this.#owner.ledger.events({
      session: options.session.id,
      step: FINAL_STEP,
      authors: [server],
    })[0];
  }

  /** The clock of one action, the same in a replay. It is durable after the journal's next flush. */
  stamp(key: string, thread: string): Clock {
    const known = this.#stampAt(key);
    if (known !== undefined) return known;
    this.#save({ count: this.#state.count + 1 });
    const stamp = { [thread]: stampOf(this.#terms.secret, thread, this.#state.count) };
    this.#stamps.set(key, stamp);
    this.#journal.record(STAMP + key, JSON.stringify(stamp));
    return stamp;
  }

  /** Frees the stamps of actions that are settled. */
  prune(): void {
    for (const key of this.#stamps.keys())
      if (!this.#effects.all.has(key)) this.#stamps.delete(key);
  }

  /** Call before the journal's last flush before a message. */
  publish(own: Clock): void {
    const published = merged(this.#state.published, own);
    if (published !== this.#state.published) this.#save({ published });
  }

  /** The commit point follows these side effects, whatever its record says. */
  include(commit: SignedEvent, own: Clock): void {
    this.#pending.set(commit, {
      ...this.#pending.get(commit),
      ...merged(this.#own(this.#pending.get(commit)), own),
    });
    if (this.#count()) this.#effects.review();
  }

  isFinal(key: string): boolean {
    return this.#isIn(this.#state.final, key);
  }

  missing(key: string): readonly string[] {
    const { published, isOver } = this.#state;
    if (isOver || !this.#isIn(published, key) || this.isFinal(key)) return [];
    return (this.#missing ??= awaitedCommitters(
      this.#witness(),
      this.#effects.options.role,
      this.#terms.points,
    ));
  }

  hold(doubt: () => Omit<Doubt, "settle">): void {
    const { time } = this.#owner;
    const {
      hosting: { rule },
      options,
    } = this.#effects.device;
    const after = (seconds: number): number => time.epoch() + epochsIn(seconds, time);
    const tell = (): void => {
      const open = doubt();
      if (open.steps.length > 0)
        tellError(inDoubt({ ...open, settle: (given) => this.choose(given) }, "commit"), options);
    };
    if (this.#effects.options.off?.aborted === true) return;
    if (rule.decider === "peers") this.#cancelTimer ??= time.at(after(ANSWER_WITHIN), tell);
    else if (rule.leadEnd?.aborted !== false)
      this.#cancelTimer ??= time.at(after(SERVER_WITHIN), () => this.#effects.endHolding());
  }

  choose(decision: Decision): void {
    const { published, final, isOver } = this.#state;
    if (
      isOver ||
      awaitedCommitters(this.#witness(), this.#effects.options.role, this.#terms.points).length ===
        0
    )
      return;
    this.#save({ isOver: true, final: decision === "keep" ? published : final });
    this.#effects.review();
  }

  readonly close = (): void => {
    this.#unsubscribe();
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    this.#effects.options.off?.removeEventListener("abort", this.close);
  };

  /** A message and its record can arrive in either order. */
  #take({ session, author, iteration, step: given }: SignedEvent): void {
    const step = clockedStep("commit", given) ?? given;
    if (
      !this.#terms.points.some(({ label, device }) => device === author && label === labelOf(step))
    )
      return;
    const [commit, record] = [step, clockStep("commit", step)].map(
      (each) => this.#owner.ledger.events({ session, step: each, iteration, authors: [author] })[0],
    );
    if (commit !== undefined && record !== undefined) this.#pending.set(commit, clockIn(record));
  }

  /** Returns whether more has become final. */
  #count(): boolean {
    const [{ finalRecord }, env] = [this, this.#witness()];
    const clocks = finalRecord === undefined ? [] : [clockIn(finalRecord)];
    for (const [commit, clock] of this.#pending) {
      if (
        finalRecord === undefined ? !isBinding(env, commit) : commit.author !== finalRecord.author
      )
        continue;
      this.#pending.delete(commit);
      clocks.push(clock);
    }
    const before = this.#state;
    const final = clocks.map((clock) => this.#own(clock)).reduce(merged, before.final);
    const shared = isServer(env) ? clocks.reduce(merged, before.shared) : before.shared;
    if (before.isOver || (final === before.final && shared === before.shared)) return false;
    this.#save({ final, shared });
    return true;
  }

  #own(clock: Clock = {}): Clock {
    return ownPart(this.#terms.secret, clock);
  }

  #isIn(clock: Clock, key: string): boolean {
    const stamp = this.#stampAt(key);
    return stamp !== undefined && covers(clock, stamp);
  }

  #stampAt(key: string): Clock | undefined {
    const entry = this.#journal.recovered(STAMP + key);
    return entry === undefined ? this.#stamps.get(key) : readEntry(entry);
  }

  /** A new one each time: a lasting `CausalPast` would remember every event of a stream. */
  #witness(): Witness {
    const { ledger, device } = this.#owner;
    const { options, device: host } = this.#effects;
    return {
      ledger,
      device,
      session: options.session,
      hosting: host.hosting,
      past: new CausalPast(ledger),
    };
  }

  #save(change: Partial<State>): void {
    this.#state = { ...this.#state, ...change };
    this.#journal.record(STATE, JSON.stringify(this.#state));
  }
}

function readEntry(entry: string): Terms & Partial<State> & Clock;
// The journal is authenticated, and this file wrote the entry that its key stands for.
function readEntry(entry: string): unknown {
  const value: unknown = JSON.parse(entry);
  return value;
}
