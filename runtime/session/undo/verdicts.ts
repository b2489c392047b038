/** Decides on each step of a role: by its session's decision, and then by the step's own conditions. */
import type { Finishing } from "../finish/complete.ts";
import { isServer, serverRoles } from "../finish/served.ts";
import { hasLost } from "../journal/lost-blocks.ts";
import type { ActionEnd } from "../journal/orphan.ts";
import type { ActionCall, Undoable } from "../journal/undo.ts";
import type { Conditions } from "./conditions.ts";
import {
  failsWithoutServer,
  isRequired,
  missingOf,
  outlookOf,
  serverDecision,
} from "./decision.ts";
import type { Decision, Verdict } from "./decision.ts";
import type { Sites } from "./sites.ts";

const DECISION = "undo decision";
const UNDO: Verdict = { decision: "undo", missing: [] };

interface Decided {
  readonly call: ActionCall;
  readonly end: ActionEnd;
  readonly decision: Decision;
}

export class Verdicts {
  readonly #role: Finishing;
  readonly #sites: Sites;
  readonly #conditions: Conditions;
  /** Of the session, if it has failed here. */
  #decision: Decision | undefined;

  constructor(role: Finishing, sites: Sites, conditions: Conditions) {
    [this.#role, this.#sites, this.#conditions] = [role, sites, conditions];
    const decided = role.env.secret.journal.recovered(DECISION);
    if (decided === "keep" || decided === "undo") this.#decision = decided;
  }

  /** Whether the journal or the ledger has the decision, so that it holds even if the server has forgotten the session. */
  get isDecided(): boolean {
    const { env } = this.#role;
    const isRecorded =
      !isServer(env) && serverRoles(env).length > 0 && serverDecision(this.#role) !== undefined;
    return this.#decision !== undefined || isRecorded;
  }

  /** For a role that has stopped: whether its session's decision is still unknown. */
  get #isSessionOpen(): boolean {
    return this.#onSession().decision === undefined;
  }

  /** What these undecided steps wait for. */
  doubtAbout(steps: readonly Undoable[]): "session" | "commit" | "count" {
    const open = steps.filter(({ call }) => !this.#role.env.effects.isCommitted(call.key));
    if (open.length === 0) return "count";
    if (this.#isSessionOpen) return "session";
    return this.#decision === "undo" && !this.#role.env.effects.hasResult ? "commit" : "count";
  }

  #committers(key: string): readonly string[] {
    return this.#role.env.effects.finality?.missing(key) ?? [];
  }

  /** A decision of the session is durable after the journal's next flush. */
  on({ isUnused, call: { key, blocks = [] } }: Undoable): Verdict {
    if (isUnused || blocks.some((block) => hasLost(this.#role.env.ledger, block))) return UNDO;
    const { effects, session } = this.#role.env;
    if (effects.isCommitted(key)) return this.#conditions.verdictAt(key);
    const verdict = this.#onSession();
    const missing = verdict.decision === "undo" ? this.#committers(key) : [];
    if (missing.length > 0) return { decision: undefined, missing };
    if (verdict.decision !== "keep") return verdict;
    // A role that the session went on without undoes what no peer has heard of.
    const isLeftBehind = !effects.hasResult && !isRequired(this.#role);
    if (isLeftBehind && !this.#sites.isPublished(key, session.id)) return UNDO;
    return this.#conditions.verdictAt(key);
  }

  /** The conditional steps of a running role that are decided. */
  early(): readonly Decided[] {
    const [{ env, abort, records }, conditions] = [this.#role, this.#conditions];
    const steps = [...conditions.open].flatMap((key) => env.effects.all.get(key) ?? []);
    // The steps of a session that is ending are undone together, in their order.
    if (steps.length === 0 || abort.failure || records.finalAborts().decided) return [];
    const busy = new Set(
      steps.flatMap(({ call, end }) => (end ? [] : conditions.failedCalls(call.key))),
    );
    return steps.flatMap(({ call, end, usedBy }) => {
      const failed = conditions.failedCalls(call.key);
      // A replay may still call the action again. A running action is undone before the earlier steps of its call.
      const isAtRest = usedBy !== undefined || failed.length > 0;
      if (end === undefined || !isAtRest || failed.some((each) => busy.has(each))) return [];
      const { decision } = conditions.verdictAt(call.key);
      return decision === undefined ? [] : { call, end, decision };
    });
  }

  /** The application's choice, for those of the steps that the ledger has not decided. */
  choose(steps: readonly Undoable[], decision: Decision): void {
    const subject = this.doubtAbout(steps);
    if (subject === "session") this.#decide(decision);
    if (subject !== "count") return this.#role.env.effects.finality?.choose(decision);
    for (const step of steps)
      if (this.on(step).decision === undefined) this.#conditions.settle(step.call.key, decision);
  }

  /** For a client that has lost its server: undoes if its own records show that the session cannot have completed. */
  decideWithoutServer(): boolean {
    const hasFailed = this.#isSessionOpen && failsWithoutServer(this.#role);
    if (hasFailed) this.#decide("undo");
    return hasFailed;
  }

  #onSession(): Verdict {
    const role = this.#role;
    if (role.env.effects.hasResult) return { decision: "keep", missing: [] };
    if (this.#decision === undefined && serverRoles(role.env).length > 0)
      this.#decide(serverDecision(role));
    else if (this.#decision === undefined) {
      const { decision, deciders } = outlookOf(role);
      if (decision === undefined) return { decision, missing: missingOf(deciders) };
      this.#decide(decision);
    }
    return { decision: this.#decision, missing: [] };
  }

  #decide(decision: Decision | undefined): void {
    this.#decision = decision;
    if (decision !== undefined) this.#role.env.secret.journal.record(DECISION, decision);
  }
}
