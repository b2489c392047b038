/** The recovery kits of an open device: its calls, its upkeep at the relay, and its own recovery from words. */
import { kitsOf } from "../account/kit-records/notes.ts";
import type { Kit, KitAtRelay } from "../account/kit-records/notes.ts";
import type { DeviceContext } from "../context/device-context.ts";
import { hasSeed } from "../disk/kit-seed.ts";
import type { DocumentCustody } from "../documents/custody.ts";
import { checkKit, makeRecoveryKit, revokeKit } from "./calls.ts";
import type { CheckKitOptions, KitOptions, RecoveryKit, RevokeKitOptions } from "./calls.ts";
import { resumeKitRecovery } from "./recovery.ts";
import type { KitRecovery } from "./recovery.ts";
import { KitUpkeep } from "./upkeep.ts";

export class Kits {
  readonly #open: DeviceContext;
  readonly #documents: DocumentCustody;
  readonly #upkeep: KitUpkeep;
  #recovery: KitRecovery | undefined;

  constructor(open: DeviceContext, documents: DocumentCustody) {
    this.#open = open;
    this.#documents = documents;
    this.#upkeep = new KitUpkeep(open, documents);
  }

  async resume(): Promise<void> {
    this.#recovery = await resumeKitRecovery(this.#open);
  }

  make(options: KitOptions): Promise<RecoveryKit> {
    return makeRecoveryKit(this.#open, options);
  }

  check(words: string | readonly string[], options: CheckKitOptions): Promise<boolean> {
    return checkKit(this.#open, this.#documents, words, options);
  }

  revoke(id: string, options: RevokeKitOptions): Promise<void> {
    return revokeKit(this.#open, this.#upkeep, id, options);
  }

  /** Returns `undefined` unless the device was opened with a kit's seed. */
  cancelRecovery(): Promise<void> | undefined {
    return this.#recovery?.cancel();
  }

  atRelay(kit: Kit): KitAtRelay {
    return this.#upkeep.stateOf(kit);
  }

  hasUnsent(): boolean {
    return kitsOf(this.#open.ledger).some((kit) => this.atRelay(kit) === "unsent");
  }

  hasSeed(): boolean {
    return hasSeed(this.#open.storage.store);
  }
}
