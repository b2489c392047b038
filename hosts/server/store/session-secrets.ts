/**
 * Holds the secrets and journals (stored answers, for replay) of a session's server roles. A change
 * takes effect at once in memory, and the session's next write appends it to the store's log as an
 * *edit*. Once that log is mostly superseded data, the secrets are rewritten in full.
 */
import { concatBytes } from "../../../runtime/crypto/hash.ts";
import type { ErasableSecrets } from "../../../runtime/event/erasable.ts";
import type { SecretEdit } from "./session-row.ts";

/** The amount of superseded data below which the secrets are not worth rewriting. */
const MIN_WASTE = 128 * 1024;

export class SessionSecrets {
  /**
   * The interface through which the party `"server"` loads, saves and erases its secrets. Its names
   * have no prefix, unlike those of `of`.
   */
  readonly erasable: ErasableSecrets;
  /** The secrets as stored. Here and in `#changed`, an erased secret is `undefined`. */
  readonly #stored = new Map<string, Uint8Array | undefined>();
  /** The changes that have not been written yet. They override `#stored`. */
  readonly #changed = new Map<string, Uint8Array | undefined>();
  /** The number of bytes in the log that later edits have superseded. */
  #waste = 0;

  constructor(onChange: () => void) {
    const change = (name: string, secret?: Uint8Array): void => {
      if (secret === undefined && this.load(name) === undefined) return;
      this.#changed.set(name, secret);
      onChange();
    };
    this.erasable = {
      load: (name) => this.load(name),
      save: change,
      erase: (name) => change(name),
    };
  }

  /**
   * Returns a view that prefixes each name with a party's id, because the members of a family use
   * the same names.
   */
  of(party: string): ErasableSecrets {
    const { erasable } = this;
    return {
      load: (name) => erasable.load(`${party} ${name}`),
      save: (name, secret) => erasable.save(`${party} ${name}`, secret),
      erase: (name) => erasable.erase(`${party} ${name}`),
    };
  }

  get isEmpty(): boolean {
    const names = [...this.#stored.keys(), ...this.#changed.keys()];
    return names.every((name) => this.load(name) === undefined);
  }

  /** The total size of the stored secrets and their names. */
  get bytes(): number {
    const sizes = [...this.#stored].map(([name, secret]) => name.length + (secret?.length ?? 0));
    return sizes.reduce((sum, size) => sum + size, 0);
  }

  load(name: string): Uint8Array | undefined {
    return this.#changed.has(name) ? this.#changed.get(name) : this.#stored.get(name);
  }

  /**
   * Returns the edits that the next write must append. A secret that has only grown, as a journal
   * does, yields only its new suffix. If `isWasteful`, the edits contain every secret in full, and
   * replace all earlier ones.
   */
  edits(): readonly SecretEdit[] {
    if (this.isWasteful) return this.#rewrite();
    return [...this.#changed].map(([name, secret]) => {
      const before = this.#stored.get(name) ?? new Uint8Array();
      if (secret === undefined) return [name, 0, null];
      const kept = isSame(before, secret.subarray(0, before.length)) ? before.length : 0;
      return [name, kept, secret.subarray(kept)];
    });
  }

  /**
   * True if the log holds much more superseded than current data. That happens when a secret is
   * replaced whole again and again, as a role's stored state is at each `wait`.
   */
  get isWasteful(): boolean {
    return this.#waste >= MIN_WASTE && this.#waste > 2 * this.bytes;
  }

  /**
   * Returns edits that recreate all secrets in an empty log, for a compaction. Erased secrets are
   * omitted, unless the erasure has not been written yet.
   */
  snapshot(): readonly SecretEdit[] {
    return this.#rewrite().filter(([name, , rest]) => rest !== null || this.#changed.has(name));
  }

  /**
   * Returns one edit per known name, which sets its whole value or erases it. The result is
   * therefore right even for a process that has read only some of the earlier edits.
   */
  #rewrite(): readonly SecretEdit[] {
    const names = new Set([...this.#stored.keys(), ...this.#changed.keys()]);
    return [...names].map((name) => [name, 0, this.load(name) ?? null]);
  }

  /**
   * Applies edits that have been written to or read from the store, and drops the pending changes
   * that are stored as a result.
   */
  apply(edits: readonly SecretEdit[]): void {
    for (const [name, kept, rest] of edits) {
      const before = this.#stored.get(name) ?? new Uint8Array();
      this.#waste += before.length - kept;
      this.#stored.set(
        name,
        rest === null ? undefined : concatBytes(before.subarray(0, kept), rest),
      );
    }
    for (const [name, secret] of this.#changed)
      if (isSame(secret, this.#stored.get(name))) this.#changed.delete(name);
  }

  /**
   * Resets the count of superseded data in the stored log of secrets, after a write that replaced
   * all earlier edits.
   */
  forgetWaste(): void {
    this.#waste = 0;
  }

  /** Forgets the stored secrets, after the store has deleted them. */
  forgetStored(): void {
    this.#stored.clear();
    this.forgetWaste();
  }
}

function isSame(one: Uint8Array | undefined, other: Uint8Array | undefined): boolean {
  return one === undefined || other === undefined
    ? one === other
    : Buffer.compare(one, other) === 0;
}
