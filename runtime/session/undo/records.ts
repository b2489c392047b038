/**
 * Gathers the facts from which `fateOf` (`./fate.ts`) decides whether a side effect is kept or
 * undone. They come from the role's journal and from the ledger, and answer three questions:
 *
 * - Has a commit point, a message that makes all earlier effects final, followed the effect?
 * - If the effect is in an optional call or message, which the session can continue without, did
 *   the peers use it?
 * - If this role has failed, did the session still complete elsewhere (`keep`) or not (`undo`)?
 *   This is the *session's decision*. It is journalled when it is first known, so that it never
 *   changes.
 */
import type { Finishing } from "../finish/complete.ts";
import { isServer, serverRoles, serverState } from "../finish/server-rule.ts";
import type { EffectTable } from "../journal/effect-table.ts";
import type { Effect } from "../journal/effect.ts";
import type { OutcomeRule, ServerState } from "../journal/hosting.ts";
import { hasLost } from "../journal/lost-blocks.ts";
import { followCommits } from "./commits.ts";
import type { Commits } from "./commits.ts";
import type { Owner } from "./owner.ts";
import { Conditions } from "./conditions.ts";
import {
  failsWithoutServer,
  isRequired,
  missingOf,
  sessionDecision,
  serverDecision,
} from "./decision.ts";
import type { Decision, DecisionOrMissing } from "./decision.ts";
import { LATER_STEPS } from "./dependencies.ts";
import type { Question, Records } from "./fate.ts";
import { isSentByMember } from "./follows-server.ts";
import type { Undoer } from "./undoer.ts";

/** The journal key of the decision whether the session's side effects are kept or undone. */
const DECISION = "undo decision";

/**
 * For a family member that the server plays, returns the signal that fires when the server's own
 * roles stop. Returns `undefined` for any other role, and once they have stopped.
 */
export function runningServerSignal(rule: OutcomeRule): AbortSignal | undefined {
  return rule.decider === "server" && rule.leadEnd?.aborted === false ? rule.leadEnd : undefined;
}

export class EffectRecords {
  /**
   * Tracks whether the peers used each effect's optional calls and message, and whether the steps
   * after this role's end succeeded.
   */
  readonly conditions: Conditions;
  /**
   * Tracks which effects a commit point has made final. Absent if the protocol has no commit
   * points.
   */
  readonly commits: Commits | undefined;
  readonly #owner: Owner;
  readonly #table: EffectTable;
  readonly #undoer: Undoer | undefined;
  /** Whether to keep or undo the effects of a failed role. Absent until it is known. */
  #decision: Decision | undefined;
  /**
   * Whether the server's decision could still be learned when the role failed. If `connected` or
   * `stopped`, the records decide. If `reconnecting`, the server may have saved a result whose
   * record is yet to arrive. If `unknown`, no such record will arrive.
   */
  #serverStateAtFailure: ServerState | "connected" | undefined;

  /**
   * Starts following the commit points and other records that decide whether a role's side effects
   * are kept.
   * @param onChange called when a fact may have changed, for `all` effects or only for those
   * `waiting` for records
   */
  constructor(
    owner: Owner,
    table: EffectTable,
    undoer: Undoer | undefined,
    onChange: (of: "all" | "waiting") => void,
  ) {
    this.#owner = owner;
    this.#table = table;
    this.#undoer = undoer;
    this.conditions = new Conditions(owner, table, undoer, () => onChange("waiting"));
    this.commits = followCommits(owner, table, () => onChange("all"));
    const decided = table.options.journal.recovered(DECISION);
    if (decided === "keep" || decided === "undo") this.#decision = decided;
  }

  /**
   * Returns a function that gives the facts that decide whether one side effect is kept or undone.
   * Use it for one pass over the role's effects only, because it caches the verdicts that they
   * share. `isOverdue` says that the host has stopped waiting for the effect's missing records.
   */
  reader(): (effect: Effect, isOverdue: boolean) => Records {
    const { conditions, commits } = this;
    const { role, sites } = this.#undoer ?? {};
    let session: DecisionOrMissing | "unknowable" | undefined;
    let laterStepsVerdict: DecisionOrMissing | undefined;
    let hasOnlyIdleSteps: boolean | undefined;
    const { options, host } = this.#table;
    const { ledger, device } = this.#owner;
    const env = { ledger, device, session: options.session, hosting: host.hosting };
    // Read the commit points that have arrived since the last pass.
    commits?.catchUp();
    if (role !== undefined && this.#table.phase === "failed")
      this.#serverStateAtFailure ??= this.#serverStateFor(role);
    return (effect, isOverdue) => {
      const { key, blocks = [] } = effect.call;
      return {
        phase: this.#table.phase,
        isOverdue,
        isLeftToServer: this.isLeftToServer,
        isCommitted: () => commits?.isFinal(key) === true,
        committers: () => commits?.missing(key) ?? [],
        count: () => conditions.verdictAt(key),
        session: () =>
          (session ??= role
            ? this.#sessionDecision(role)
            : { decision: serverDecision({ env }), missing: [] }),
        laterSteps: () =>
          (laterStepsVerdict ??= conditions.verdictAt(LATER_STEPS) ?? {
            decision: "keep",
            missing: [],
          }),
        isEnding: () =>
          role !== undefined &&
          (role.abort.failure !== undefined || role.records.finalAborts().decided),
        optionalCalls: () => {
          if (conditions.callsAround(key).length === 0) return "none";
          return conditions.failedCalls(key).length > 0 ? "failed" : "open";
        },
        isBehindAction: () => this.#isBehindAction(effect),
        hasLost: () => blocks.some((block) => hasLost(this.#owner.ledger, block)),
        isShared: () => conditions.isShared(key),
        isUnpublished: () =>
          role !== undefined &&
          !isRequired(role) &&
          sites?.isPublished(key, role.env.session.id) === false,
        followsServer: () =>
          isSentByMember(env, effect.call) ||
          (effect.use === "used" &&
            (hasOnlyIdleSteps ??= this.#owner.hasOnlyIdleSteps?.() === true)),
      };
    };
  }

  /**
   * True if the role failed while only the server's end record could decide the session's outcome:
   * a client had no connection, or the server was repeating its `save`.
   */
  get isLeftToServer(): boolean {
    return (
      this.#serverStateAtFailure === "reconnecting" || this.#serverStateAtFailure === "unknown"
    );
  }

  /**
   * Decides to undo if the client's own ledger shows that the session cannot have completed. It is
   * for a client that gets no decision from its server. Returns true if it has decided.
   */
  decideWithoutServer(): boolean {
    const role = this.#undoer?.role;
    const hasFailed = role !== undefined && !this.isLeftToServer && failsWithoutServer(role);
    if (hasFailed) this.#decide("undo");
    return hasFailed;
  }

  /**
   * Records the application's manual decision on effects that are in doubt. `question` names the
   * fact that the missing records would have shown.
   */
  choose(question: Question, effects: readonly Effect[], decision: Decision): void {
    if (question === "session") this.#decide(decision);
    if (question !== "count") this.commits?.choose(decision);
    else for (const { call } of effects) this.conditions.settle(call.key, decision);
  }

  /** Unsubscribes from the ledger. */
  close(): void {
    this.conditions.close();
    this.commits?.close();
  }

  /**
   * Checks whether the effect's undo must wait for another action with an `undo`, which is still
   * running in the same losing block of a race, or in the same failed optional call. Steps are
   * undone latest first.
   */
  #isBehindAction({ call: { key }, lostBlock }: Effect): boolean {
    const { conditions } = this;
    return this.#table.acting.some((other) => {
      if (other.use === "unused") return false;
      if (lostBlock !== undefined) return other.lostBlock === lostBlock;
      const around = conditions.callsAround(other.call.key);
      return conditions.failedCalls(key).some((call) => around.includes(call));
    });
  }

  /**
   * Returns the session's decision to keep or undo its side effects, or the devices whose records it
   * still needs. The server decides if it plays a role, and otherwise the peers' records do. The
   * result is `"unknowable"` if the server may have saved a result of which no record will arrive.
   * The decision is journalled, and durable after the next flush.
   */
  #sessionDecision(role: Finishing): DecisionOrMissing | "unknowable" {
    if (this.#serverStateAtFailure === "unknown") return "unknowable";
    if (this.#decision === undefined && serverRoles(role.env).length > 0)
      this.#decide(serverDecision(role));
    else if (this.#decision === undefined) {
      const { decision, deciders } = sessionDecision(role);
      if (decision === undefined) return { decision, missing: missingOf(deciders) };
      this.#decide(decision);
    }
    return { decision: this.#decision, missing: [] };
  }

  /**
   * Computes `#serverStateAtFailure`. The state is `connected` if the decision is already in the
   * journal or on the ledger, because it then holds even if the server has forgotten the session.
   */
  #serverStateFor(role: Finishing): ServerState | "connected" {
    const { env } = role;
    const isRecorded =
      !isServer(env) && serverRoles(env).length > 0 && serverDecision(role) !== undefined;
    const state = this.#decision !== undefined || isRecorded ? undefined : serverState(env);
    const isRepeatingSave =
      state === "unknown" && runningServerSignal(env.hosting.rule) !== undefined;
    return isRepeatingSave ? "reconnecting" : (state ?? "connected");
  }

  #decide(decision: Decision | undefined): void {
    this.#decision = decision;
    if (decision !== undefined) this.#table.options.journal.record(DECISION, decision);
  }
}
