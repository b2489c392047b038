/**
 * A snapshot of a session's messages, choices and calls (nested sessions) on the ledger. To decide
 * whether a session can still complete, a device must know which steps the other roles have left,
 * although it cannot see their interpreters. `trace.ts` therefore follows their scripts through
 * this snapshot. An event is indexed only once its causal past has arrived.
 *
 * In a *choice by everyone*, each role computes the branch for itself, so no message announces it.
 */
import type { Script, ScriptBody } from "../../../dsl/projection/script.ts";
import { isRaceNode } from "../../../dsl/projection/race-node.ts";
import { allNodes } from "../../../dsl/projection/script.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { messageLabel, wonStep } from "../../event/race.ts";
import { membersOf } from "../../event/session.ts";
import { getOrMake } from "../../get-or-make.ts";
import { scriptFacts } from "../../interpreter/script-facts.ts";
import { causalRecords } from "../../ledger/role-records.ts";
import type { RoleRecords } from "../../ledger/role-records.ts";
import { calledScripts } from "../../monitor/local-types.ts";
import { calleesOf } from "../role/callees.ts";
import type { SharedChoices } from "../role/choices.ts";
import type { RoleEnv } from "../role/role-env.ts";
import type { LaterSegment } from "../role/segment.ts";
import { isAction } from "./remaining.ts";
import type { LocalStep } from "./remaining.ts";

/**
 * The parts of a role's environment that are needed to read a session's progress from the ledger.
 */
export interface ProgressReader extends Pick<
  RoleEnv,
  "ledger" | "session" | "scripts" | "past" | "choices"
> {
  /** Returns true if the session can end without this local step of the device. */
  readonly isIdle?: ((device: string, step: LocalStep) => boolean) | undefined;
}

/**
 * Takes a snapshot of a session's progress on the ledger.
 * @param returned a role whose script has returned, although no record may show that yet
 */
export function ledgerViewOf(env: ProgressReader, returned?: string): LedgerView {
  // Use locally known choices only in the outermost session. All devices must reach the same
  // decision on an optional call, so that reads the ledger alone.
  const choices = env.choices && env.session.origin.kind === "opened" ? env.choices : undefined;
  return new LedgerView(env, choices, returned);
}

/** Returns the labels of the steps in and after a loop, and of the records that decide their races. */
function labelsInSegments({ scripts }: ProgressReader, loop: string): readonly string[] {
  return Object.values(scripts).flatMap((script) => {
    const { steps = [] } = script.streams?.find((stream) => stream.loop === loop) ?? {};
    const races = scriptFacts(script).nodes.flatMap((node) =>
      isRaceNode(node) && steps.includes(node.label) ? wonStep(node.label) : [],
    );
    return [...steps, ...races];
  });
}

/** A snapshot of one session's events, indexed by step and iteration. */
export class LedgerView {
  readonly env: ProgressReader;
  /** The roles' confirmation, completion and abort records. */
  readonly records: RoleRecords;
  /**
   * The labels of the messages and calls that no role is assumed to owe any more, because a
   * single-device role that waits for them has returned from its script.
   */
  readonly over: ReadonlySet<string>;
  /** Set if the view has this segment of a bounded loop in place of the first. */
  readonly segment: LaterSegment | undefined;
  /** The number of the session's events. */
  readonly size: number;
  /**
   * The branches that this host's roles have taken at choices by everyone, which each role computes
   * for itself without a message. Absent if only the ledger may be read.
   */
  readonly #choices: SharedChoices | undefined;
  /** The events with a complete causal past, by label and iteration. */
  readonly #events = new Map<string, Map<number, SignedEvent[]>>();
  readonly #callees = new Map<string, ReadonlyMap<number, readonly LedgerView[]>>();

  readonly #returned: string | undefined;
  /** The labels whose events are read from `segment`. */
  readonly #inSegment: ReadonlySet<string>;

  constructor(
    env: ProgressReader,
    choices: SharedChoices | undefined,
    returned?: string,
    segment?: LaterSegment,
  ) {
    const { ledger, session, scripts, past } = env;
    this.env = env;
    this.segment = segment;
    this.#returned = returned;
    this.#inSegment = new Set(segment && labelsInSegments(env, segment.loop));
    this.records = causalRecords(env);
    this.#choices = choices;
    const own = ledger.events({ session: session.id });
    const events =
      segment === undefined
        ? own
        : [
            ...own.filter(({ step }) => !this.#inSegment.has(messageLabel(step))),
            ...ledger.events({ session: segment.session.id }),
          ];
    this.size = events.length;
    for (const event of events) {
      if (!past.isComplete(event)) continue;
      const step = getOrMake(
        this.#events,
        messageLabel(event.step),
        () => new Map<number, SignedEvent[]>(),
      );
      getOrMake(step, event.iteration, (): SignedEvent[] => []).push(event);
    }
    const hasReturned = ({ role }: Script): boolean => {
      const device = session.participants[role];
      return (
        typeof device === "string" &&
        (role === returned || this.records.endOf(role, device).hasReturned)
      );
    };
    const nodes = Object.values(scripts)
      .filter(hasReturned)
      .flatMap((script) => scriptFacts(script).nodes);
    this.over = new Set(
      nodes.flatMap((node) => ("from" in node || "script" in node ? node.label : [])),
    );
  }

  /**
   * Returns a view in which `segment` directly follows the steps before its loop. Each segment
   * numbers its events from 0, so that looks like a run with fewer iterations.
   */
  withSegment(segment: LaterSegment): LedgerView {
    return new LedgerView(this.env, this.#choices, this.#returned, segment);
  }

  /** Returns a predicate for the device's local steps that count as actions. */
  actionsOf(device: string): typeof isAction {
    return (step) => isAction(step) && this.env.isIdle?.(device, step) !== true;
  }

  /** Returns the events of one iteration of a step, by any member of the role. */
  messages(role: string, label: string, iteration: number): readonly SignedEvent[] {
    const members = membersOf(this.env.session.participants, role);
    const events = this.#events.get(label)?.get(iteration) ?? [];
    return events.filter(({ author }) => members.includes(author));
  }

  /** Counts a step's iterations up to its last event, or up to the last event by `device`. */
  iterations(label: string, device?: string): number {
    let count = 0;
    for (const [iteration, events] of this.#events.get(label) ?? [])
      if (events.some(({ author }) => author === (device ?? author)))
        count = Math.max(count, iteration + 1);
    return count;
  }

  /**
   * Returns the branch taken in each iteration of a choice by everyone, as far as known. No event
   * records such a choice, so the answer comes from this host's own roles, or is inferred from the
   * messages sent.
   */
  branches(choice: string): readonly string[] {
    const taken = this.#choices?.at(this.#sessionOf(choice), choice) ?? [];
    if (taken.length > 0) return taken;
    return Object.values(this.env.scripts)
      .flatMap((script) => this.#inferBranch(script, choice))
      .slice(0, 1);
  }

  /**
   * Returns the nested sessions of a call by iteration, or `undefined` if the ledger has no `state`
   * that lists its sessions.
   */
  callees(label: string): ReadonlyMap<number, readonly LedgerView[]> | undefined {
    const { ledger, past, isIdle } = this.env;
    const id = this.#sessionOf(label);
    if (!("state" in ledger)) return undefined;
    return getOrMake(this.#callees, label, () => {
      const scripts = calledScripts(this.env.scripts, label);
      const found = new Map<number, LedgerView[]>();
      for (const { session, iteration } of calleesOf(ledger, id, label))
        getOrMake(found, iteration, (): LedgerView[] => []).push(
          new LedgerView({ ledger, past, session, scripts, isIdle }, this.#choices),
        );
      return found;
    });
  }

  /** Returns the id of the session from which a step is read. */
  #sessionOf(label: string): string {
    return ((this.#inSegment.has(label) ? this.segment : undefined) ?? this.env).session.id;
  }

  /**
   * Infers the branch of a choice outside any loop from a sent message that only that branch has.
   */
  #inferBranch({ role, steps }: Script, choice: string): readonly string[] {
    const { nodes, looped, writes } = scriptFacts({ steps });
    const node = nodes.find(({ label }) => label === choice);
    if (node?.instruction !== "Branch" || looped.some(({ label }) => label === choice)) return [];
    const sent = writes.filter(({ label }) => this.messages(role, label, 0).length > 0);
    const unique = sent.filter(
      ({ label }) => sent.filter((each) => each.label === label).length === 1,
    );
    const isShown = (body: ScriptBody): boolean =>
      unique.some((write) => allNodes(body).includes(write));
    return Object.entries(node.branches).flatMap(([name, body]) => (isShown(body) ? name : []));
  }
}
