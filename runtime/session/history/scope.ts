/**
 * A session's message history spans several ledger sessions: the outermost one, one for each call
 * of another choreography, and one for each *segment*, a batch of iterations of an unbounded loop
 * (a *stream*). A `HistoryScope` is one of them, linked to its caller. It translates the session's
 * step and role names into those of the outermost session, and records two things for each event:
 * its *place* in its author's script, and its *position* in the order of the whole history.
 */
import { present } from "../../../dsl/support/defined-fields.ts";
import { labelOf } from "../../event/addressed.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { inheritedKeys } from "../../event/pinned-keys.ts";
import { WITHHELD_PARAMS, callSiteOf, membersOf } from "../../event/session.ts";
import type { Session } from "../../event/session.ts";
import { scriptFacts } from "../../interpreter/script-facts.ts";
import type { Ledger } from "../../ledger/ledger.ts";
import { calledScripts } from "../../monitor/local-types.ts";
import type { ScriptsByRole } from "../../monitor/local-types.ts";
import { SessionMonitor } from "../../monitor/monitor.ts";
import type { MonitorOptions } from "../../monitor/monitor.ts";
import type { Conformance } from "../../monitor/rules.ts";
import { joinedParams, withParsedParams } from "../../origin/params.ts";
import { parseAccepted } from "../../value/parse.ts";
import { Places, hasChangingDecider, inDecidersOrder, withDeciders } from "./place.ts";

/** Links a nested session to the step of its parent that opened it: a `call`, or a loop without a bound. */
export interface Caller {
  readonly scope: HistoryScope;
  /** The label of the call, or of the unbounded loop, that opened the nested session. */
  readonly label: string;
  readonly iteration: number;
  /**
   * Maps each role of the nested session to the caller's role that plays it. A segment has the
   * caller's own roles.
   */
  readonly roles: Readonly<Record<string, string>>;
  /** True if the caller continues when the call fails. */
  readonly isOptional: boolean;
}

/**
 * The monitor's search budget. It grows with the history, because a search passes every message
 * that an author has received since its last event.
 */
const SEARCH_STEPS = { least: 2000, perEvent: 10 };

export class HistoryScope {
  readonly ledger: Ledger;
  readonly session: Session;
  readonly scripts: ScriptsByRole;
  readonly caller: Caller | undefined;
  /** Replays each author's script to check the session's events, and to find their `places`. */
  readonly monitor: SessionMonitor;
  /** The script position of each event that the monitor has followed. */
  readonly places: Places;
  /** The position in the history of each event that has been read, by hash. */
  readonly positions = new Map<string, number>();
  /** The position in the history of this session's first event. */
  position = Infinity;
  /**
   * A second monitor, used only to fill `places` if the member that decides a repeated choice can
   * change. It assumes that the member who wrote first was the decider. Its verdicts are ignored,
   * because a member that writes out of order would make honest messages look faulty.
   */
  readonly #placer: SessionMonitor | undefined;

  constructor(ledger: Ledger, opened: Session, scripts: ScriptsByRole, caller?: Caller) {
    const [script] = Object.values(scripts);
    const session = { ...opened, ...inheritedKeys(caller?.scope.session ?? {}, script?.keys) };
    this.ledger = ledger;
    this.session = session;
    this.scripts = scripts;
    this.caller = caller;
    this.places = new Places(ledger, session.id);
    const lacksParams = session.params === WITHHELD_PARAMS;
    const options: MonitorOptions = {
      session: lacksParams ? session : withParsedParams(session, script, joinedParams),
      scripts,
      lacksParams,
      get: (hash) => ledger.get(hash),
      parserOf: () => parseAccepted,
      searchSteps: () => SEARCH_STEPS.least + SEARCH_STEPS.perEvent * this.positions.size,
      narrow: (world) => inDecidersOrder(world, ledger, session.id),
      onStep: (event, states) => this.places.add(event, states),
    };
    this.monitor = new SessionMonitor(options);
    this.#placer = Object.values(scripts).some(hasChangingDecider)
      ? new SessionMonitor({
          ...options,
          narrow: (world) =>
            withDeciders(inDecidersOrder(world, ledger, session.id), ledger, session.id),
        })
      : undefined;
  }

  /** Checks an event against its author's script, and notes its position in that script. */
  follow(event: SignedEvent): Conformance {
    const conformance = this.monitor.judge(event);
    this.#placer?.judge(event);
    return conformance;
  }

  get depth(): number {
    return this.caller === undefined ? 0 : this.caller.scope.depth + 1;
  }

  /** The session's heads: its latest events. */
  get heads(): readonly SignedEvent[] {
    return this.ledger.heads(this.session.id).flatMap((hash) => this.ledger.get(hash) ?? []);
  }

  /** Returns a step's name in the history, such as `"Stay.Dispute"`. */
  pathOf(label: string): string {
    const { caller, session } = this;
    if (caller === undefined) return label;
    return caller.scope.pathOf(session.segment ? label : `${caller.label}.${label}`);
  }

  /** Returns the role of the outermost session that plays this role. */
  outerRole(role: string): string {
    const { caller } = this;
    return caller === undefined ? role : caller.scope.outerRole(caller.roles[role] ?? role);
  }

  /**
   * Returns the scope of a nested session, if it matches a call or stream here. Any participant can
   * open a session that names this one as its caller.
   */
  enter(session: Session): HistoryScope | undefined {
    const { label: step = "", iteration = 0 } = callSiteOf(session.origin) ?? {};
    const label = labelOf(step);
    const own = Object.values(this.scripts);
    const calls = own.flatMap((each) => scriptFacts(each).calls).filter((n) => n.label === label);
    const isStream = own.some(({ streams = [] }) => streams.some(({ loop }) => loop === label));
    if (session.segment ? !isStream : calls.length === 0) return undefined;
    const scripts = session.segment ? this.scripts : calledScripts(this.scripts, label);
    const roles = calls[0]?.roles ?? {};
    const hasCallersDevices = Object.keys(session.participants).every((role) => {
      const players = membersOf(this.session.participants, roles[role] ?? role);
      return membersOf(session.participants, role).every((device) => players.includes(device));
    });
    if (!hasCallersDevices || Object.values(scripts)[0]?.digest !== session.digest)
      return undefined;
    const isOptional = calls.some(({ onAbort, each }) => (onAbort ?? each) !== undefined);
    const { pace, epochMs, sealingKeys } = this.session;
    const called = { ...session, ...present({ pace, epochMs, sealingKeys }) };
    const caller = { scope: this, label, iteration, roles, isOptional };
    return new HistoryScope(this.ledger, called, scripts, caller);
  }
}
