/**
 * Reads a ledger event as a message of its choreography, for the session's message history. An
 * event names only its author's device, its step and how often that step has run. The sender's
 * role, the receivers, the loop iteration and the payload's schema come from the roles' scripts.
 *
 * A *record* is an event that the runtime writes for itself, such as a role's abort. A *race* runs
 * blocks of steps concurrently until one wins. A *stream* is a loop without a bound, which runs as
 * a series of nested sessions (`segment`).
 */
import type { EventWrite } from "../../../dsl/projection/script.ts";
import { addresseeOf, labelOf } from "../../event/addressed.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { readPayload } from "../../event/group-signed.ts";
import { membersOf, rolesPlayedBy } from "../../event/session.ts";
import { scriptFacts } from "../../interpreter/script-facts.ts";
import { protocolFacts } from "../../interpreter/protocol-facts.ts";
import { hashesIn } from "../../monitor/pins.ts";
import { awaited, parseAccepted } from "../../value/parse.ts";
import type { Parsed } from "../../value/parse.ts";
import type { HistoryScope } from "./scope.ts";
import { racesAround, receivingRole } from "./steps.ts";
import type { RaceSite, ReceivingRole } from "./steps.ts";

export interface Receiver extends ReceivingRole {
  readonly devices: readonly string[];
}

/** An event read as a message. Its roles have the names of its own session, which may be a call. */
export interface Message {
  readonly event: SignedEvent;
  /** The session that the event belongs to, which may be a nested call. */
  readonly scope: HistoryScope;
  readonly node: EventWrite;
  readonly role: string;
  /**
   * The iteration of the innermost loop around the step, or else of the call that opened its
   * session.
   */
  readonly turn: number;
  readonly receivers: readonly Receiver[];
  /** The races around the message, within its own session. */
  readonly races: readonly RaceSite[];
}

/**
 * Reads an event as a message, after the scope has followed it. Returns `undefined` for a record,
 * or for a step that is not its author's.
 */
export function messageOf(event: SignedEvent, scope: HistoryScope): Message | undefined {
  const { session, scripts } = scope;
  const label = labelOf(event.step);
  const place = scope.places.of(event);
  const roles = place ? [place.role] : rolesPlayedBy(session.participants, event.author);
  const [written] = roles.flatMap((role) =>
    scriptFacts(scripts[role] ?? { steps: [] })
      .writes.filter((node) => node.label === label && node.event.name === event.type)
      .map((node) => ({ role, node })),
  );
  const to = addresseeOf(event.step);
  // Exclude the votes on a step with `failover`, whose step names also begin with its label.
  if (written === undefined || (to === undefined && event.step !== label)) return undefined;
  const receivers = Object.values(scripts).flatMap((script) => {
    const receiving = receivingRole(script, label);
    const devices = membersOf(session.participants, script.role).filter(
      (device) => device === (to ?? device),
    );
    return receiving === undefined || devices.length === 0 ? [] : { ...receiving, devices };
  });
  return {
    event,
    scope,
    ...written,
    receivers,
    // These are getters, because messages that are read later can correct the place.
    get turn(): number {
      const { turns } = scope.places.of(event) ?? {};
      return turns ? (turns.at(-1)?.turn ?? callTurn(scope)) : event.iteration;
    },
    get races(): readonly RaceSite[] {
      return scope.places.of(event)?.races ?? racesInside(scope, label);
    },
  };
}

/**
 * Returns the races around a step, except those around its stream, which are decided in the session
 * where the stream begins.
 */
function racesInside({ scripts, session }: HistoryScope, label: string): readonly RaceSite[] {
  const outer = session.segment ? racesAround(scripts, session.segment.loop) : [];
  return racesAround(scripts, label).filter(({ race }) => !outer.some((at) => at.race === race));
}

function callTurn({ caller, session }: HistoryScope): number {
  return caller === undefined || session.segment ? 0 : caller.iteration;
}

/**
 * Parses an unsealed message's value. A refinement that reads a clock or a database cannot reject
 * it a second time. For a pin, a broadcast that fixes which events of a `collect` count, the value
 * is those contributions.
 */
export async function valueOf({ event, node, scope }: Message): Promise<Parsed> {
  if (node.pins === undefined)
    return awaited(readPayload(node.event, event.payload, parseAccepted));
  const collect = protocolFacts(scope.scripts).waits.find(({ label }) => label === node.pins);
  const pinned = hashesIn(event.payload)
    .flatMap((hash) => scope.ledger.get(hash) ?? [])
    .filter(({ session, step }) => session === event.session && step === node.pins)
    .toSorted((a, b) => (a.author < b.author ? -1 : 1));
  const contributions = [];
  for (const { author, hash, payload } of pinned) {
    const parsed = collect && (await awaited(readPayload(collect.event, payload, parseAccepted)));
    if (parsed && "value" in parsed) contributions.push({ author, payload: parsed.value, hash });
  }
  return { value: contributions };
}
