/**
 * Follows the steps that may have to be undone although the session succeeds: those inside an optional call, and optional
 * messages. Each is kept only if its calls are, and if its message was counted.
 */
import { ProtocolError } from "../../../dsl/errors.ts";
import { abortedStep } from "../../event/record.ts";
import type { Session } from "../../event/session.ts";
import { ownEnd } from "../../ledger/role-records.ts";
import { startAgain } from "../../wait/aborts.ts";
import { abortRecord } from "../finish/abort-record.ts";
import type { CallMade, Finishing } from "../finish/complete.ts";
import { UNSETTLED } from "../journal/undo.ts";
import type { Site } from "../journal/undo.ts";
import { writeRecordAlone } from "../send/write.ts";
import { eventOf, messageOf, messageVerdict, requestTallies } from "./counted.ts";
import type { Message } from "./counted.ts";
import { callVerdict, isRequired } from "./decision.ts";
import type { Decision, Verdict } from "./decision.ts";
import { holdCall } from "./hold.ts";
import { Scopes, optionalCalls } from "./scopes.ts";
import type { Scope } from "./scopes.ts";
import type { Sites } from "./sites.ts";

/** The journal's entries under `UNSETTLED`. A step that is kept needs no further run, so its entry is empty. */
const ENTRIES = { open: "open", keep: "", undo: "undo" } as const;

interface Condition {
  readonly scope: Scope;
  readonly calls: readonly Scope[];
  readonly message: Message | undefined;
}

export class Conditions {
  readonly #role: Finishing;
  readonly #sites: Sites;
  readonly #scopes: Scopes;
  readonly #onChange: () => void;
  /** By the action's journal key. */
  readonly #conditions = new Map<string, Condition>();
  readonly #settled = new Map<string, Decision>();
  readonly #open = new Set<string>();
  /** Each is valid until its session's next event. */
  readonly #verdicts = new Map<Scope, Verdict>();
  readonly #stops = new Map<Scope, () => void>();

  /** @param onChange called when a decision may have changed */
  constructor(role: Finishing, sites: Sites, onChange: () => void) {
    [this.#role, this.#sites, this.#onChange] = [role, sites, onChange];
    this.#scopes = new Scopes(role);
    this.#follow(role);
    const { journal } = role.env.secret;
    for (const name of journal.keys) {
      if (!name.startsWith(UNSETTLED)) continue;
      const [key, entry] = [name.slice(UNSETTLED.length), journal.recovered(name)];
      if (sites.has(key)) this.#watch(key, sites.at(key));
      if (entry !== ENTRIES.open) this.#settled.set(key, entry === ENTRIES.undo ? "undo" : "keep");
      if (this.isUnsettled(key)) this.#open.add(key);
    }
  }

  /** The unsettled steps that are not undone yet, oldest first. */
  get open(): ReadonlySet<string> {
    return this.#open;
  }

  has(key: string): boolean {
    return this.#conditions.has(key);
  }

  /** Whether the step is conditional, and not known to be kept. */
  isUnsettled(key: string): boolean {
    return this.has(key) && this.#settled.get(key) !== "keep";
  }

  /** Call before the action. */
  add(key: string, site: Site): void {
    this.#scopes.add(site.session);
    if (!this.has(key) && this.#watch(key, site)) this.#record(key, ENTRIES.open);
    if (this.isUnsettled(key)) this.#open.add(key);
  }

  /** Call before the step's message is sent. */
  request(key: string, session: Session): void {
    const role = this.#scopes.running(session);
    if (role && Array.isArray(this.#conditions.get(key)?.message?.receivers)) requestTallies(role);
  }

  verdictAt(key: string): Verdict {
    const condition = this.#conditions.get(key);
    const settled = condition === undefined ? "keep" : this.#settled.get(key);
    if (condition === undefined || settled !== undefined) return { decision: settled, missing: [] };
    const { scope, calls, message } = condition;
    const verdicts = [
      ...calls.map((call) => this.#verdictOn(call)),
      ...(message === undefined ? [] : [messageVerdict(scope.env, message)]),
    ];
    const isLost = this.isUnsent(key) || this.#isLeftBehind(key, scope);
    if (isLost || verdicts.some(({ decision }) => decision === "undo"))
      return { decision: "undo", missing: [] };
    const isKept = verdicts.every(({ decision }) => decision === "keep");
    const missing = verdicts.flatMap((verdict) => verdict.missing);
    return { decision: isKept ? "keep" : undefined, missing };
  }

  /** It is durable after the journal's next flush. */
  settle(key: string, decision: Decision): void {
    if (!this.has(key) || this.#settled.has(key)) return;
    this.#settled.set(key, decision);
    this.#record(key, ENTRIES[decision]);
    if (decision === "keep") this.#open.delete(key);
  }

  /** The step needs no further decision, unless a replay runs its action again. */
  forget(key: string): void {
    this.#open.delete(key);
  }

  /** Whether the step's message was never written, and never will be. */
  isUnsent(key: string): boolean {
    const { scope, message } = this.#conditions.get(key) ?? {};
    if (scope === undefined || message === undefined) return false;
    // A stream has dropped the segment, with the message.
    if (scope.env.ledger.hasExpired?.(scope.env.session.id) === true) return false;
    const isOver = this.#role.env.effects.hasStopped || ownEnd(scope.env).abort !== undefined;
    return isOver && eventOf(scope.env, message) === undefined;
  }

  /** The optional calls around the step that have failed on this device. */
  failedCalls(key: string): readonly Scope[] {
    return (
      this.#conditions.get(key)?.calls.filter(({ env }) => ownEnd(env).abort !== undefined) ?? []
    );
  }

  /** For a role that has ended. A crash or a failed write can leave one of its calls without the end that the decision needs. */
  endCalls(key: string): void {
    for (const call of this.#conditions.get(key)?.calls ?? [])
      if (!ownEnd(call.env).hasEnded) writeAbort(call);
  }

  /** Call after the sites are pruned. Returns the journal keys of the sessions that their steps need. */
  prune(isOld: (key: string) => boolean): ReadonlySet<string> {
    for (const all of [this.#conditions, this.#settled, this.#open])
      for (const key of all.keys()) if (!this.#sites.has(key)) all.delete(key);
    const needed = this.#scopes.prune(this.#sites.sessions, isOld);
    for (const [scope, stop] of this.#stops) {
      if (this.#scopes.has(scope)) continue;
      stop();
      for (const all of [this.#stops, this.#verdicts]) all.delete(scope);
    }
    return needed;
  }

  close(): void {
    for (const stop of this.#stops.values()) stop();
  }

  #follow(role: Finishing): void {
    role.onCall = (callee, call) => this.#enter(callee, call);
  }

  #enter(callee: Finishing, call: CallMade): void {
    this.#follow(callee);
    this.#scopes.enter(callee, call);
    if (call.onAbort === undefined) return;
    const scopes = this.#scopes;
    callee.holdCall = function* (label, confirm) {
      const scope = scopes.get(callee.env.session.id);
      return scope && (yield* holdCall(callee, scope.collectors, label, confirm));
    };
  }

  /** Returns whether the step is conditional. */
  #watch(key: string, site: Site): boolean {
    const scope = this.#scopes.get(site.session.id);
    if (scope === undefined) return false;
    const [calls, message] = [optionalCalls(scope), messageOf(scope.env, site)];
    if (calls.length === 0 && message?.receivers === undefined) return false;
    this.#conditions.set(key, { scope, calls, message });
    for (const each of [scope, ...calls]) {
      const { ledger, session } = each.env;
      const changed = (): void => (this.#verdicts.delete(each), this.#onChange());
      if (!this.#stops.has(each))
        this.#stops.set(each, ledger.subscribe(changed, { session: session.id }));
    }
    return true;
  }

  #verdictOn(call: Scope): Verdict {
    const verdict = this.#verdicts.get(call) ?? callVerdict(call, call.collectors);
    this.#verdicts.set(call, verdict);
    return verdict;
  }

  /** A role that the callee went on without undoes what no peer has heard of. */
  #isLeftBehind(key: string, scope: Scope): boolean {
    if (scope.caller === undefined || ownEnd(scope.env).abort === undefined || isRequired(scope))
      return false;
    return !this.#sites.isPublished(key, scope.env.session.id);
  }

  #record(key: string, entry: string): void {
    this.#role.env.secret.journal.record(UNSETTLED + key, entry);
  }
}

function writeAbort({ env }: Scope): void {
  const what = "the caller has ended without this session";
  const error = new ProtocolError({
    code: "Aborted",
    reason: "Failed",
    what,
    todo: startAgain,
    where: {},
  });
  const { role, abort: event } = env.script;
  const payload = abortRecord(error, [], true);
  writeRecordAlone(env, { step: abortedStep(role), event, payload, place: {} });
}
