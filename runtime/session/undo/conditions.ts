/**
 * Tracks the conditions that can require a side effect to be undone or reported although its role
 * succeeds: an optional call around it fails, no receiver continues with its optional message, or a
 * step fails after the role's end. If none of these happens, the effect *counts*. A call or message
 * is optional if the session can continue without it. For example, a bidder reserves money and
 * sends its bid after the seller has continued with the other bids. The session succeeds, but the
 * reservation must be undone.
 *
 * The conditions of a step with an `undo` are read from the scripts. Those of a step without one
 * are journalled as a `Dependency`, because they must be checked even after a restart without the
 * scripts.
 */
import { boundedCache } from "../../bounded-cache.ts";
import { getOrMake } from "../../get-or-make.ts";
import { ownEnd } from "../../ledger/role-records.ts";
import type { EffectTable } from "../journal/effect-table.ts";
import type { Site } from "../journal/effect.ts";
import type { Journal } from "../journal/journal.ts";
import { CausalPast } from "../role/causal-past.ts";
import type { Owner } from "./owner.ts";
import { eventOf, messageOf, messageVerdict } from "./message-counts.ts";
import type { Message } from "./message-counts.ts";
import { callDecision, isRequired } from "./decision.ts";
import type { Decision, DecisionOrMissing } from "./decision.ts";
import { readDependency } from "./dependencies.ts";
import type { Dependency } from "./dependencies.ts";
import { laterDecision } from "./later-steps.ts";
import { optionalCalls } from "./scopes.ts";
import type { Scope } from "./scopes.ts";
import type { Undoer } from "./undoer.ts";

/** The journal key prefix for a step that may have to be undone although its session succeeds. */
const UNSETTLED = "undo unsettled ";
/**
 * The journal entry for each state of a step: undecided (`open`), kept, or to be undone. A kept
 * step's entry is empty, because a later run has nothing to do for it.
 */
const ENTRIES = { open: "open", keep: "", undo: "undo" } as const;

/**
 * The optional calls and the message whose failure can require a step's `undo` although its role
 * succeeds, as the scripts show them.
 */
interface ScriptConditions {
  /** This device's role in the session that has the step, which may be a nested one. */
  readonly scope: Scope;
  /** The optional calls around the step, the innermost first. */
  readonly calls: readonly Scope[];
  /** The message whose payload the step's action computes, if any. */
  readonly message: Message | undefined;
}

/**
 * Checks whether an earlier run has left a step with an `undo` whose side effect is not known to be
 * kept.
 */
export function wasUnsettled(journal: Journal, key: string): boolean {
  return (journal.recovered(UNSETTLED + key) ?? ENTRIES.keep) !== ENTRIES.keep;
}

export class Conditions {
  readonly #owner: Owner;
  readonly #table: EffectTable;
  readonly #undoer: Undoer | undefined;
  readonly #onChange: () => void;
  /**
   * For each side effect, the conditions in the scripts that can require its undo although its role
   * succeeds. This map and the next two are keyed by the action's journal key.
   */
  readonly #scriptConditions = new Map<string, ScriptConditions>();
  /**
   * For each step without an `undo`, the conditions under which its side effect must be reported,
   * parsed from the journal.
   */
  readonly #dependencies = new Map<string, Dependency>();
  /** The final decisions to keep or undo a side effect. */
  readonly #settled = new Map<string, Decision>();
  /** The verdicts on calls, by session. Each is valid until that session's next event. */
  readonly #verdicts = new Map<string, DecisionOrMissing>();
  readonly #subscriptions = new Map<string, () => void>();
  /** A cached `CausalPast` for each session, which the messages of a loop share. */
  readonly #pasts = boundedCache<CausalPast>(8);

  /**
   * Restores from the journal the conditions under which earlier runs' side effects must be undone.
   * @param onChange called when a verdict may have changed
   */
  constructor(owner: Owner, table: EffectTable, undoer: Undoer | undefined, onChange: () => void) {
    this.#owner = owner;
    this.#table = table;
    this.#undoer = undoer;
    this.#onChange = onChange;
    for (const key of table.all.keys()) {
      const entry = table.options.journal.recovered(UNSETTLED + key);
      if (entry === undefined || undoer?.sites.has(key) !== true) continue;
      this.#trackConditions(key, undoer.sites.at(key));
      if (entry !== ENTRIES.open) this.#settled.set(key, entry === ENTRIES.undo ? "undo" : "keep");
    }
  }

  /**
   * Starts tracking the conditions that can undo a step although its role succeeds, such as the
   * failure of an optional call. Call it before an action with an `undo`.
   */
  add(key: string, site: Site): void {
    if (!this.#scriptConditions.has(key) && this.#trackConditions(key, site))
      this.#record(key, ENTRIES.open);
  }

  /**
   * Returns the verdict on whether a side effect counts, that is, no optional call, optional
   * message or later step that it depends on has failed. Returns `undefined` if it has no such
   * condition or has been settled as kept.
   */
  verdictAt(key: string): DecisionOrMissing | undefined {
    const settled = this.#settled.get(key);
    if (settled !== undefined) return settled === "keep" ? undefined : verdictOf(settled);
    const scripted = this.#scriptConditions.get(key);
    if (scripted !== undefined) return this.#verdictByScripts(key, scripted);
    const table = this.#table;
    // An earlier run left this step undecided, and this run lacks its scripts. Only the role's own
    // use of the answer then shows that the side effect can be kept.
    if (wasUnsettled(table.options.journal, key))
      return table.all.get(key)?.use === "used" ? undefined : verdictOf(undefined);
    // Without a host, nothing outlives the role to follow its peers' records.
    const entry = table.host.isHosted ? table.dependencyOf(key) : undefined;
    if (entry === undefined) return undefined;
    const dependency = getOrMake(this.#dependencies, key, () => readDependency(entry));
    return verdictOf(this.#decisionOn(dependency));
  }

  /**
   * Checks whether the step has an `undo` that may be needed even if its role succeeds, and is not
   * known to be kept.
   */
  isUnsettled(key: string): boolean {
    return this.#scriptConditions.has(key) && this.#settled.get(key) !== "keep";
  }

  /**
   * Makes the decision to keep or undo a side effect final. For a step with an `undo`, it is
   * durable after the journal's next flush.
   */
  settle(key: string, decision: Decision): void {
    if (this.#settled.has(key) || !(this.#scriptConditions.has(key) || this.#dependencies.has(key)))
      return;
    this.#settled.set(key, decision);
    if (this.#scriptConditions.has(key)) this.#record(key, ENTRIES[decision]);
  }

  /**
   * Checks whether the step is in an optional call or message that a peer may have continued with.
   */
  isShared(key: string): boolean {
    const scripted = this.#scriptConditions.get(key);
    return scripted !== undefined && !this.#isUnsent(scripted);
  }

  /** Returns the optional calls around a step with an `undo`. */
  callsAround(key: string): readonly Scope[] {
    return this.#scriptConditions.get(key)?.calls ?? [];
  }

  /** Returns the optional calls around a step with an `undo` that have failed on this device. */
  failedCalls(key: string): readonly Scope[] {
    return this.callsAround(key).filter(({ env }) => ownEnd(env).abort !== undefined);
  }

  /**
   * Frees the undo conditions of side effects that have left the effect table. Call it after
   * `undoer.sites` is pruned.
   */
  prune(): void {
    for (const map of [this.#scriptConditions, this.#dependencies, this.#settled])
      for (const key of map.keys())
        if (!this.#table.all.has(key) && this.#undoer?.sites.has(key) !== true) map.delete(key);
    const needed = new Set([
      ...[...this.#scriptConditions.values()].flatMap(sessionsOf),
      ...[...this.#dependencies.values()].map(({ session }) => session.id),
    ]);
    for (const session of this.#subscriptions.keys())
      if (!needed.has(session)) this.#unsubscribe(session);
  }

  close(): void {
    for (const session of this.#subscriptions.keys()) this.#unsubscribe(session);
  }

  /**
   * Combines the verdicts on a step's optional calls and message. The step is undone if the other
   * roles continued without any one of them, and kept once all have been used.
   */
  #verdictByScripts(key: string, scripted: ScriptConditions): DecisionOrMissing {
    const { scope, calls, message } = scripted;
    const verdicts = [
      ...calls.map((call) =>
        getOrMake(this.#verdicts, call.env.session.id, () => callDecision(call, call.collectors)),
      ),
      ...(message === undefined ? [] : [messageVerdict(scope.env, message)]),
    ];
    const isLost = this.#isUnsent(scripted) || this.#isUnseenInAbortedCall(key, scope);
    if (isLost || verdicts.some(({ decision }) => decision === "undo")) return verdictOf("undo");
    const isKept = verdicts.every(({ decision }) => decision === "keep");
    const missing = verdicts.flatMap((verdict) => verdict.missing);
    return { decision: isKept ? "keep" : undefined, missing };
  }

  /**
   * Decides whether to keep the side effect of a step without `undo`, by one of its journalled
   * conditions. The effect is kept if no ledger record decides in time.
   */
  #decisionOn({ session, script, subject, until }: Dependency): Decision | undefined {
    const { ledger, device, time } = this.#owner;
    const table = this.#table;
    // Keep the effect if its session, a segment of an unbounded loop, has been dropped with the
    // records that would decide it.
    if (ledger.hasExpired?.(session.id) === true) return "keep";
    this.#subscribe(session.id);
    const past = this.#pasts.getOrMake(session.id, () => new CausalPast(ledger));
    const author = { ledger, device, session, script, past };
    const decision =
      "awaited" in subject
        ? laterDecision(author, subject)
        : messageVerdict(author, subject).decision;
    const getsNoMoreRecords =
      table.host.isLedgerFinal || (table.hasStopped && !table.isEndRecorded);
    return decision ?? (getsNoMoreRecords || time.epoch() >= until ? "keep" : undefined);
  }

  /** Checks that the step's message was never written, and never will be. */
  #isUnsent({ scope: { env }, message }: ScriptConditions): boolean {
    // A missing message proves nothing if the ledger has dropped the stream segment that had it.
    if (message === undefined || env.ledger.hasExpired?.(env.session.id) === true) return false;
    const canNoLongerSend = this.#table.hasStopped || ownEnd(env).abort !== undefined;
    return canNoLongerSend && eventOf(env, message) === undefined;
  }

  /**
   * Checks whether a step in a call must be undone whatever the call's outcome: this role has
   * aborted the call, the call can complete without it, and it sent no message after the step, so
   * no peer depends on the step.
   */
  #isUnseenInAbortedCall(key: string, scope: Scope): boolean {
    if (scope.caller === undefined || ownEnd(scope.env).abort === undefined || isRequired(scope))
      return false;
    return this.#undoer?.sites.isPublished(key, scope.env.session.id) === false;
  }

  /**
   * Reads from the scripts the optional calls and message that a step's side effect depends on, and
   * subscribes to the sessions that decide them. Returns true if the step has any.
   */
  #trackConditions(key: string, site: Site): boolean {
    const scope = this.#undoer?.scopes.get(site.session.id);
    if (scope === undefined) return false;
    const scripted = { scope, calls: optionalCalls(scope), message: messageOf(scope.env, site) };
    if (scripted.calls.length === 0 && scripted.message?.receivers === undefined) return false;
    this.#scriptConditions.set(key, scripted);
    for (const session of sessionsOf(scripted)) this.#subscribe(session);
    return true;
  }

  #subscribe(session: string): void {
    const onEvent = (): void => {
      this.#verdicts.delete(session);
      this.#onChange();
    };
    getOrMake(this.#subscriptions, session, () =>
      this.#owner.ledger.subscribe(onEvent, { session }),
    );
  }

  #unsubscribe(session: string): void {
    this.#subscriptions.get(session)?.();
    this.#subscriptions.delete(session);
    this.#verdicts.delete(session);
  }

  #record(key: string, entry: string): void {
    this.#table.options.journal.record(UNSETTLED + key, entry);
  }
}

function sessionsOf({ scope, calls }: ScriptConditions): readonly string[] {
  return [scope, ...calls].map(({ env }) => env.session.id);
}

function verdictOf(decision: Decision | undefined): DecisionOrMissing {
  return { decision, missing: [] };
}
