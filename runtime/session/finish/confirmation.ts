/**
 * That all devices end with the same. What a device writes names all that it had seen; so whoever counted
 * another version of a value is found out by its next event. After the last round no next event comes:
 * each role says once that it has come to the end, and returns when the others have said the same.
 */
import type { Contribution } from "../../../dsl/action.ts";
import { allNodes, isEventWait } from "../../../dsl/projection/script.ts";
import type { EventWait } from "../../../dsl/projection/script.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { abortedStep, completedStep, openedStep } from "../../event/record.ts";
import { membersOf } from "../../event/session.ts";
import type { Session } from "../../event/session.ts";
import type { Ledger } from "../../ledger/ledger.ts";
import type { ScriptsByRole } from "../../monitor/local-types.ts";
import type { SessionMonitor } from "../../monitor/monitor.ts";
import type { CausalPast } from "../role/causal-past.ts";

export interface AgreementOptions {
  readonly ledger: Ledger;
  readonly session: Session;
  readonly scripts: ScriptsByRole;
  /** Id of this device. */
  readonly device: string;
  readonly monitor: SessionMonitor;
  readonly past: CausalPast;
  /** Whether to finish without devices that have written nothing, whatever their role. */
  readonly skipsAbsent?: boolean;
}

interface Counted {
  readonly event: SignedEvent;
  /** Until then the others can object to it. */
  readonly deadline: number;
}

/** Another device in one of its roles. */
interface Other {
  readonly device: string;
  readonly role: string;
  /** Labels of the steps that the role waits for. */
  readonly waits: ReadonlySet<string>;
}

export class Agreement {
  readonly #options: AgreementOptions;
  readonly #others: readonly Other[];
  /** Roles that no step goes on without. */
  readonly #required: ReadonlySet<string>;
  /** The events that all devices take to be the same. */
  readonly #counted: Counted[] = [];
  /** Others count what this role has counted since it last wrote. */
  #hasNews = false;

  constructor(options: AgreementOptions) {
    this.#options = options;
    const { session, scripts, device: self } = options;
    const nodes = new Map(
      Object.values(scripts).map((script) => [script.role, allNodes(script.steps)]),
    );
    const partial = [...nodes.values()].flat().filter(isEventWait).filter(isPartial);
    const isWhole = Object.keys(session.participants).every((role) => nodes.has(role));
    this.#required = new Set(
      isWhole ? [...nodes.keys()].filter((role) => !partial.some(({ from }) => from === role)) : [],
    );
    this.#others = [...nodes].flatMap(([role, steps]) => {
      const waits = new Set(steps.flatMap((node) => ("within" in node ? [node.label] : [])));
      const devices = membersOf(session.participants, role).filter((device) => device !== self);
      return devices.map((device) => ({ device, role, waits }));
    });
  }

  /**
   * Whether some step goes on without the role, as far as the scripts are here: where it has been silent all
   * along, or has given up, so does the end.
   */
  isOptional(role: string): boolean {
    return !this.#required.has(role);
  }

  /** This role goes on from events that are the same everywhere; others have until then to object. */
  count(events: readonly Contribution<unknown>[], deadline: number): void {
    const { ledger } = this.#options;
    const counted = events
      .flatMap(({ hash }) => ledger.get(hash) ?? [])
      .map((event) => ({ event, deadline }));
    this.#counted.push(...counted);
    this.#hasNews ||= this.#others.some((other) => this.#sharedWith(other, counted).length > 0);
  }

  /** This device has written something, which names all that it has counted. */
  written(): void {
    this.#hasNews = false;
  }

  /** Others may wait to hear what this role has counted. */
  get hasNews(): boolean {
    return this.#hasNews;
  }

  /** The epoch after which nobody is waited for; 0 where everybody has been heard. */
  get deadline(): number {
    const open = this.#others.flatMap((other) => this.#unsaid(other));
    return open.reduce((latest, { deadline }) => Math.max(latest, deadline), 0);
  }

  /**
   * Devices that have not said yet what they have counted, and may have counted something else.
   *
   * @param epoch it is now: who had to object until then is not waited for
   */
  unheard(epoch: number): readonly string[] {
    const isAwaited = (other: Other): boolean =>
      this.#unsaid(other).some(({ deadline }) => deadline > epoch);
    const open = this.#others.filter(isAwaited);
    return [...new Set(open.map(({ device }) => device))];
  }

  /** What the other has to count too, and has not said that it has. */
  #unsaid(other: Other): readonly Counted[] {
    const { monitor } = this.#options;
    const { device, role } = other;
    const shared = this.#sharedWith(other, this.#counted);
    if (shared.length === 0) return shared;
    const events = this.#eventsOf(device);
    const last = events.at(-1);
    if (last === undefined)
      return this.#options.skipsAbsent === true || this.isOptional(role) ? [] : shared;
    const ends = new Set([completedStep(role), abortedStep(role)]);
    if (events.some(({ step }) => ends.has(step))) return [];
    return shared.filter(({ event }) => !monitor.hasCounted(last, event));
  }

  /** Those that the other waits for, too, and neither of the two has written. */
  #sharedWith({ device, waits }: Other, events: readonly Counted[]): readonly Counted[] {
    const own = new Set([this.#options.device, device]);
    return events.filter(({ event }) => !own.has(event.author) && waits.has(event.step));
  }

  /** Those whose past is here, in their order. */
  #eventsOf(device: string): readonly SignedEvent[] {
    const { ledger, session, past } = this.#options;
    const events = ledger.events({ session: session.id, authors: [device] });
    // To say what a session is takes no part in it.
    return events.filter((event) => event.step !== openedStep && past.isWhole(event));
  }
}

/** Whether the wait may end without some of those that it is for. */
export function isPartial(wait: EventWait): boolean {
  const isQuorum = wait.instruction === "AwaitThreshold" && wait.atLeast !== "all";
  return isQuorum || wait.onTimeout !== undefined || wait.only !== undefined;
}
