/** A persistent account, with its devices' secrets and key shares encrypted in a folder. */
import { join } from "node:path";
import { ProtocolError } from "aura-choreography/dsl";
import { genesisProtocol, keyShare } from "aura-choreography/protocols";
import type { KeyShare, PublicPackage } from "aura-choreography/protocols";
import { systemEntropy } from "aura-choreography/runtime";
import type { Device } from "aura-choreography/runtime";
import { KeyStore, keptDevice } from "aura-choreography/agent";
import { fits } from "aura-choreography/runtime/schema";
import type { Fleet } from "./fleet.ts";
import type { DeriveOptions } from "./options.ts";

const shareName = "dkd-share";

function loadShare(store: KeyStore): KeyShare {
  const stored = store.load(shareName);
  if (fits(keyShare, stored)) return stored;
  throw new ProtocolError({
    code: "Storage",
    what: `the stored ${shareName} is from another version`,
    todo: "Use the version that wrote it, or another --account",
  });
}

const namesOfDevices = ["phone", "laptop", "tablet", "desktop", "watch"];

/** One account in its folder. Each device has its own files, as it would on its own disk. */
export class Account {
  readonly #options: DeriveOptions;
  readonly #stores: readonly KeyStore[];

  constructor(options: DeriveOptions) {
    this.#options = options;
    const passphrase = process.env["AURA_PASSPHRASE"];
    this.#stores = deviceNames(options.devices).map(
      (name) =>
        new KeyStore({
          folder: join(options.home, options.account, name),
          random: systemEntropy,
          ...(passphrase === undefined ? {} : { passphrase }),
        }),
    );
  }

  /** Loads the account's devices, creating them on first use. */
  devices(): readonly Device[] {
    const made = this.#stores.find((store) => store.has(shareName));
    if (made !== undefined) this.#checkPackage(loadShare(made).publicPackage);
    return deviceNames(this.#options.devices).map((name, index) =>
      keptDevice(this.#store(index), name),
    );
  }

  /**
   * Loads the devices' shares of the account's PRF key, running distributed key generation on first
   * use.
   */
  async keyShares(fleet: Fleet): Promise<readonly KeyShare[]> {
    const isNew = this.#stores.every((store) => !store.has(shareName));
    if (isNew) await this.#genesis(fleet);
    return this.#stores.map(loadShare);
  }

  async #genesis({ account, devices, run }: Fleet): Promise<void> {
    const { threshold } = this.#options;
    const member = devices.map(({ id }) => id);
    const about = { params: { keyset: "dkd", threshold }, participants: { member } };
    await run(genesisProtocol, about, (index) => ({
      account,
      save: (share) => this.#store(index).save(shareName, share),
    }));
  }

  #checkPackage({ threshold, members }: PublicPackage): void {
    const size = members.length;
    const { devices, account } = this.#options;
    if (size === devices && threshold === this.#options.threshold) return;
    throw new ProtocolError({
      code: "InvalidInput",
      what: `the account '${account}' was made for ${threshold} of ${size} devices`,
      todo: `Give --devices ${size} --threshold ${threshold}, or another --account`,
    });
  }

  #store(index: number): KeyStore {
    const store = this.#stores[index];
    if (store === undefined) throw new RangeError(`the account has no device ${index}`);
    return store;
  }
}

function deviceNames(count: number): readonly string[] {
  return Array.from(
    { length: count },
    (_, index) => namesOfDevices[index] ?? `device-${index + 1}`,
  );
}
