/**
 * The devices, the request and the key shares that the simulation and the production program both
 * use.
 */
import type { GenesisDevice, KeyShare } from "aura-choreography/protocols";

export const names = ["alice", "bob", "carol"] as const;
export const participants = { coordinator: "alice", participant: names };
export const request = { application: "mail", context: "alice@example.org" };

/**
 * Holds all devices' key shares, since they run in one process here. In an application, each device
 * stores its own share, as in the Derive lesson.
 */
export class Shares {
  readonly #account: string;
  readonly #shares = new Map<string, KeyShare>();

  constructor(account: string) {
    this.#account = account;
  }

  genesisInputs(device: string): GenesisDevice {
    return { account: this.#account, save: (share) => void this.#shares.set(device, share) };
  }

  of(device: string): KeyShare {
    const share = this.#shares.get(device);
    if (share === undefined) throw new Error(`${device} has no key share`);
    return share;
  }
}
