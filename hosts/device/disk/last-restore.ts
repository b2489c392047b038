/**
 * Records that the device was restored from a backup, and erases the secrets that the backup has
 * brought back. The record stays for good, so an application can learn of the restore at any later
 * start.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { RandomBytes } from "../../../dsl/model/action.ts";
import { toHex } from "../../../runtime/crypto/hash.ts";
import { FORMAT, refuseNewer } from "../../../runtime/format.ts";
import { fits, integer, oneOf, optional, record, text } from "../../../runtime/schema.ts";
import type { KeyStore } from "./key-store.ts";
import { isOwnName } from "./own-names.ts";
import type { SecretFiles } from "./secret-files.ts";

const NAME = "home-last-restore";

interface Restore {
  readonly version: number;
  /** Random, because a counter would go back with the next restore. */
  readonly id: string;
  readonly stage: "erasing" | "erased";
  /** The second up to which it accounts for lost events. Absent if 0.5 wrote the record, or it was damaged. */
  readonly at?: number;
}

const stored = record<Restore>({
  version: integer(),
  id: text(),
  stage: oneOf("erasing", "erased"),
  at: optional(integer()),
});

interface LastRestoreOptions {
  readonly store: KeyStore;
  readonly secrets: SecretFiles;
  readonly roles: { readonly revokeAll: () => void };
  readonly random: RandomBytes;
  readonly onError: (error: unknown) => void;
}

export class LastRestore {
  readonly #options: LastRestoreOptions;
  #restore: Restore | undefined;

  constructor(options: LastRestoreOptions) {
    this.#options = options;
    if (!options.store.has(NAME)) return;
    const loaded = loadUnlessDamaged(options.store);
    refuseNewer(`the stored record "${NAME}"`, loaded);
    // A damaged record may have been that of an unfinished erasure.
    this.#restore = fits(stored, loaded) ? loaded : this.#newRestore();
  }

  get id(): string | undefined {
    return this.#restore?.id;
  }

  /** Checks whether the recorded restore explains the loss of an event that was signed in this second. */
  explains(signedAt: number): boolean {
    return signedAt <= (this.#restore?.at ?? -Infinity);
  }

  /**
   * Records a new restore, erases the secrets, and revokes the sessions' roles.
   * @throws ProtocolError `Storage`, after which `finish` must succeed before any secret is used
   */
  begin(at: number): void {
    this.#restore = { ...this.#newRestore(), at };
    this.finish();
  }

  /** Completes an erasure that a crash or a full disk has interrupted, if there is one. */
  finish(): void {
    const { store, secrets, roles, onError } = this.#options;
    const restore = this.#restore;
    if (restore?.stage !== "erasing") return;
    let hadSecrets: boolean;
    try {
      store.save(NAME, { ...restore });
    } finally {
      hadSecrets = secrets.eraseAll();
    }
    roles.revokeAll();
    store.save(NAME, { ...restore, stage: "erased" });
    this.#restore = { ...restore, stage: "erased" };
    // An application that stores no secret here expects no error from a restore that succeeds.
    if (hadSecrets || !store.names().every(isOwnName)) onError(restoredError());
  }

  #newRestore(): Restore {
    return { version: FORMAT, id: toHex(this.#options.random(16)), stage: "erasing" };
  }
}

function loadUnlessDamaged(store: KeyStore): unknown {
  try {
    return store.load(NAME);
  } catch (error) {
    if (error instanceof ProtocolError && error.code === "Storage") return undefined;
    throw error;
  }
}

function restoredError(): ProtocolError {
  return new ProtocolError({
    code: "Storage",
    reason: "Restored",
    what: "this device runs from a copied or restored folder, so the application's secrets in it may have been used already",
    todo: "Put new secrets into home.secrets, which has been emptied, and discard any single-use secret in device.erasable",
  });
}
