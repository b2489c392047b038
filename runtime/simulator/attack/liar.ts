/**
 * The device that cheats: it signs what it likes with its own keys, and chooses who hears it. It validates nothing.
 * If its own action fails for lack of input, it reuses an honest payload from another session.
 */
import type { Device } from "../../event/device.ts";
import { signEvent } from "../../event/envelope.ts";
import type { EventBody, SignedEvent } from "../../event/envelope.ts";
import type { Session } from "../../event/session.ts";
import type { MemoryLedger } from "../../ledger/memory.ts";
import type { SimulatedDevice } from "../world/device.ts";
import type { Simulation } from "../world/simulation.ts";

export class Liar {
  readonly device: Device;
  readonly session: Session;
  /** Ids of all other devices. */
  readonly others: readonly string[];
  /** Those of them that play in the session. */
  readonly peers: readonly string[];
  readonly #world: Simulation;

  constructor(world: Simulation, { keys }: SimulatedDevice, session: Session) {
    this.#world = world;
    this.device = keys;
    this.session = session;
    this.others = world.devices.map(({ id }) => id).filter((id) => id !== keys.id);
    const players = new Set(Object.values(session.participants).flat());
    this.peers = this.others.filter((id) => players.has(id));
  }

  get ledger(): MemoryLedger {
    return this.#world.device(this.device.id).ledger;
  }

  /** The device's latest event of the step. */
  latest(step: string): SignedEvent | undefined {
    return this.ledger.events({ session: this.session.id, step, authors: [this.device.id] }).at(-1);
  }

  /** Signs an event on top of what the device has seen, past everything that keeps an honest one in order. */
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

  /** Writes an event of the device's own; everybody will hear of it. */
  write(fields: Parameters<Liar["sign"]>[0]): void {
    this.ledger.append(this.sign(fields).bytes);
  }

  /** Brings the event to these devices, whatever the device's own ledger thinks of it. */
  tell({ bytes }: SignedEvent, devices: readonly string[]): void {
    for (const id of devices) this.#world.device(id).ledger.append(bytes);
  }

  /** From now on, these devices hear nothing from this one. */
  hush(devices: readonly string[]): void {
    this.#world.network.cut([this.device.id], devices);
  }
}

/** Who hears the second of two stories: half of those who play, or the only one. */
export function secondHalf(peers: readonly string[]): readonly string[] {
  return peers.slice(Math.floor(peers.length / 2));
}
