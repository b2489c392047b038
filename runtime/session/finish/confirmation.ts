/**
 * Detects equivocation in a session's last messages, by tracking which peers have confirmed the
 * agreed events (those that all receivers must see alike) that this role counted. Each event names
 * its causal past, so a peer that counted another version reveals that with its next event. After
 * the last round there is no next event, so each role writes a confirmation and waits for those of
 * its peers.
 */
import type { Contribution } from "../../../dsl/model/action.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { isOpeningStep } from "../../event/record.ts";
import { membersOf } from "../../event/session.ts";
import { protocolFacts } from "../../interpreter/protocol-facts.ts";
import { causalRecords } from "../../ledger/role-records.ts";
import { isOptionalRole } from "../role/required-roles.ts";
import type { RoleEnv } from "../role/role-env.ts";

/**
 * An event that all its receivers must see alike, and that this role has counted: accepted and
 * continued with.
 */
interface AgreedEvent {
  readonly event: SignedEvent;
  /** The epoch until which peers can reveal that they saw another version of the event. */
  readonly deadline: number;
}

/** Another device in one of its roles. */
interface Peer {
  readonly device: string;
  readonly role: string;
  /** The labels of the steps that the role waits for. */
  readonly waits: ReadonlySet<string>;
}

export class Confirmation {
  readonly #env: RoleEnv;
  readonly #peers: readonly Peer[];
  /** The events that this role has accepted, and that all receivers must see alike. */
  readonly #agreed: AgreedEvent[] = [];
  #isDue = false;

  constructor(env: RoleEnv) {
    this.#env = env;
    const {
      session,
      scripts,
      device: { id: self },
    } = env;
    this.#peers = [...protocolFacts(scripts).awaitedSteps].flatMap(([role, waits]) => {
      const devices = membersOf(session.participants, role).filter((device) => device !== self);
      return devices.map((device) => ({ device, role, waits }));
    });
  }

  /** Records agreed events that the role continues with. Peers can object until `deadline`. */
  noteAgreed(events: readonly Contribution<unknown>[], deadline: number): void {
    const { ledger, blocks } = this.#env;
    const agreed = events
      .map(({ hash }) => ledger.get(hash))
      .filter((event) => event !== undefined)
      .map((event) => ({ event, deadline }));
    this.#agreed.push(...agreed);
    for (const each of agreed)
      blocks
        .get(each.event.step)
        ?.onLoss(() => this.#agreed.splice(this.#agreed.lastIndexOf(each), 1));
    this.#isDue ||= this.#peers.some((peer) => this.#sharedWith(peer, agreed).length > 0);
  }

  /**
   * Records that this device wrote an event. Its causal past shows the peers which messages this
   * role has accepted, so no separate confirmation is due.
   */
  noteConfirmed(): void {
    this.#isDue = false;
  }

  /**
   * True if peers may be waiting for this role's confirmation record, because since it last wrote
   * an event it has accepted one that all receivers must see alike.
   */
  get isDue(): boolean {
    return this.#isDue;
  }

  /** The last epoch in which a peer's confirmation is awaited, or 0 if all have confirmed. */
  get deadline(): number {
    const open = this.#peers.flatMap((peer) => this.#unconfirmed(peer));
    return open.reduce((latest, { deadline }) => Math.max(latest, deadline), 0);
  }

  /** Returns the devices whose confirmation is still awaited in this epoch. */
  missing(epoch: number): readonly string[] {
    const isAwaited = (peer: Peer): boolean =>
      this.#unconfirmed(peer).some(({ deadline }) => deadline > epoch);
    const open = this.#peers.filter(isAwaited);
    return [...new Set(open.map(({ device }) => device))];
  }

  /**
   * Returns the events that all receivers must see alike, and that this peer has yet to confirm. A
   * peer that has ended owes none. Nor does one that has written nothing, if its role is optional
   * or this role waits until the session's expiry (`minDeadline`).
   */
  #unconfirmed(peer: Peer): readonly AgreedEvent[] {
    const { monitor } = this.#env;
    const { device, role } = peer;
    const shared = this.#sharedWith(peer, this.#agreed);
    if (shared.length === 0) return shared;
    const events = this.#eventsOf(device);
    const last = events.at(-1);
    if (last === undefined)
      return this.#env.minDeadline !== undefined || isOptionalRole(this.#env, role) ? [] : shared;
    if (causalRecords(this.#env).endOf(role, device).hasEnded) return [];
    return shared.filter(({ event }) => !monitor.hasCounted(last, event));
  }

  /** Returns the events that the peer also waits for, and that neither device wrote. */
  #sharedWith({ device, waits }: Peer, events: readonly AgreedEvent[]): readonly AgreedEvent[] {
    const self = this.#env.device.id;
    return events.filter(
      ({ event: { author, step } }) => author !== self && author !== device && waits.has(step),
    );
  }

  /** Returns the device's events whose causal past is complete, in order. */
  #eventsOf(device: string): readonly SignedEvent[] {
    const { ledger, session, past } = this.#env;
    const events = ledger.events({ session: session.id, authors: [device] });
    // The event that opens a session does not show that its author takes part.
    return events.filter((event) => !isOpeningStep(event.step) && past.isComplete(event));
  }
}
