/**
 * The powers of a Byzantine device in an attack: it signs arbitrary events with its own keys, and
 * chooses which devices receive them.
 */
import type { Script } from "../../../dsl/projection/script.ts";
import type { Device } from "../../event/device.ts";
import { signEvent } from "../../event/envelope.ts";
import type { EventBody, SignedEvent } from "../../event/envelope.ts";
import type { Session } from "../../event/session.ts";
import type { MemoryLedger } from "../../ledger/memory.ts";
import { segmentsFrom } from "../../session/finish/sent.ts";
import { sessionOn } from "../../session/journal/opened-session.ts";
import { CausalPast } from "../../session/role/causal-past.ts";
import type { SimulatedDevice } from "../world/device.ts";
import type { Simulation } from "../world/simulation.ts";

export class ByzantineDevice {
  readonly device: Device;
  /** The ids of all other devices. */
  readonly others: readonly string[];
  readonly #world: Simulation;
  #session: Session;

  constructor(world: Simulation, { keys }: SimulatedDevice, session: Session) {
    this.#world = world;
    this.device = keys;
    this.#session = session;
    this.others = world.devices.map(({ id }) => id).filter((id) => id !== keys.id);
  }

  /** The session under attack. That of a call or a segment is known only once the device acts in it. */
  get session(): Session {
    return this.#session;
  }

  /** The ids of the other devices that take part in the session. */
  get peers(): readonly string[] {
    const players = new Set(Object.values(this.#session.participants).flat());
    return this.others.filter((id) => players.has(id));
  }

  /**
   * Makes a nested session the one under attack. The functions of a bounded loop do not see the id
   * of their segment, so it is looked up on the ledger.
   */
  enter(id: string, script: Script): void {
    const { ledger, device } = this;
    const session = sessionOn(ledger, id) ?? this.#session;
    const reader = { ledger, session, scripts: { script }, past: new CausalPast(ledger) };
    this.#session = segmentsFrom(reader, script, device.id).current?.session ?? session;
  }

  get ledger(): MemoryLedger {
    return this.#world.device(this.device.id).ledger;
  }

  /** Returns this device's latest event for the step. */
  latest(step: string): SignedEvent | undefined {
    return this.ledger.events({ session: this.session.id, step, authors: [this.device.id] }).at(-1);
  }

  /** Signs an event on top of the device's ledger heads, bypassing the runtime's checks. */
  sign(fields: Pick<EventBody, "step" | "type" | "payload"> & Partial<EventBody>): SignedEvent {
    const { device, session, ledger } = this;
    const author = fields.author ?? device.id;
    const body: EventBody = {
      version: 1,
      account: session.account,
      session: session.id,
      iteration: 0,
      author,
      nonce: ledger.nextNonce(author, session.id),
      parents: ledger.heads(session.id),
      epoch: ledger.epoch,
      authorization: { kind: "device" },
      ...fields,
    };
    return signEvent(body, device.signing.secretKey);
  }

  /** Signs an event and appends it to the device's ledger, which replicates it to all peers. */
  write(fields: Parameters<ByzantineDevice["sign"]>[0]): void {
    this.ledger.append(this.sign(fields).bytes);
  }

  /**
   * Appends the event directly to the given devices' ledgers, even if the sender's own ledger would
   * reject it.
   */
  deliver({ bytes }: SignedEvent, devices: readonly string[]): void {
    for (const id of devices) this.#world.device(id).ledger.append(bytes);
  }

  /** Drops all further messages from this device to the given devices. */
  mute(devices: readonly string[]): void {
    this.#world.network.cut([this.device.id], devices);
  }
}

/**
 * Returns the peers that receive the second version of an equivocation: half of them, or the only
 * one.
 */
export function secondHalf(peers: readonly string[]): readonly string[] {
  return peers.slice(Math.floor(peers.length / 2));
}
