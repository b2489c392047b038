/** The recovery kits of an open device: its calls, its upkeep at the relay, and its own recovery from words. */
import type { DeviceContext } from "../context/device-context.ts";
import { hasSeed } from "./recovery/seed.ts";
import type { DocumentCustody } from "../documents/custody.ts";
import { checkKit } from "./calls/check.ts";
import { makeRecoveryKit } from "./calls/make.ts";
import { revokeKit } from "./calls/revoke.ts";
import type { CheckKitOptions } from "./calls/check.ts";
import type { KitOptions, RecoveryKit } from "./calls/make.ts";
import type { RevokeKitOptions } from "./calls/revoke.ts";
import { resumeKitRecovery } from "./recovery/recovery.ts";
import type { KitRecovery } from "./recovery/recovery.ts";
import { KitUpkeep } from "./stored/upkeep.ts";
import { kitServices } from "./member/services.ts";
import type { KitServices } from "../account/kit-services.ts";

export class Kits {
  /** What the account gets. */
  readonly services: KitServices;
  readonly #open: DeviceContext;
  readonly #documents: DocumentCustody;
  readonly #upkeep: KitUpkeep;
  #recovery: KitRecovery | undefined;

  constructor(open: DeviceContext, documents: DocumentCustody) {
    this.#open = open;
    this.#documents = documents;
    this.#upkeep = new KitUpkeep(open, documents);
    this.services = kitServices(() => open.account, {
      atRelay: (kit) => this.#upkeep.stateOf(kit),
      mayMissCommit: () => this.#upkeep.mayMissCommit(),
      watch: (listener) => open.watch(listener),
      hasSeed: () => hasSeed(open.storage.store),
    });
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
}
