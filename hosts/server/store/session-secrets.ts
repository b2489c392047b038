/** The secrets of the server's role. A change counts at once, and is stored with the session's next write. */
import { concatBytes } from "../../../runtime/crypto/hash.ts";
import type { ErasableSecrets } from "../../../runtime/event/erasable.ts";
import type { SecretEdit } from "./session-row.ts";

/** Fewer superseded bytes are not worth a rewrite. */
const MIN_WASTE = 128 * 1024;

export class SessionSecrets {
  readonly erasable: ErasableSecrets;
  /** Both have `undefined` for an erased secret. */
  readonly #stored = new Map<string, Uint8Array | undefined>();
  readonly #changed = new Map<string, Uint8Array | undefined>();
  /** The bytes in the log that later edits have superseded. */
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

  /** The members of a family name their secrets alike. */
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

  /** The size of the stored secrets, with their names. */
  get bytes(): number {
    const sizes = [...this.#stored].map(([name, secret]) => name.length + (secret?.length ?? 0));
    return sizes.reduce((sum, size) => sum + size, 0);
  }

  load(name: string): Uint8Array | undefined {
    return this.#changed.has(name) ? this.#changed.get(name) : this.#stored.get(name);
  }

  /** A journal's page mostly grows, so only its new end is written. If the log is wasteful, the edits replace all earlier ones. */
  edits(): readonly SecretEdit[] {
    if (this.isWasteful) return this.#rewrite();
    return [...this.#changed].map(([name, secret]) => {
      const before = this.#stored.get(name) ?? new Uint8Array();
      if (secret === undefined) return [name, 0, null];
      const kept = isSame(before, secret.subarray(0, before.length)) ? before.length : 0;
      return [name, kept, secret.subarray(kept)];
    });
  }

  /** Whether the log has much more of superseded secrets than of current ones. A role's record grows with each `wait`, and is replaced whole. */
  get isWasteful(): boolean {
    return this.#waste >= MIN_WASTE && this.#waste > 2 * this.bytes;
  }

  /** The edits that make all secrets from nothing. */
  snapshot(): readonly SecretEdit[] {
    return this.#rewrite().filter(([name, , rest]) => rest !== null || this.#changed.has(name));
  }

  /** The edits that stand for all earlier ones in the log, also in a process that has read only some of those. */
  #rewrite(): readonly SecretEdit[] {
    const names = new Set([...this.#stored.keys(), ...this.#changed.keys()]);
    return [...names].map((name) => [name, 0, this.load(name) ?? null]);
  }

  /** Takes note of edits that the store has. */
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

  /** The log has only the edits that were applied last. */
  forgetWaste(): void {
    this.#waste = 0;
  }

  /** The store has no secrets of this session. */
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
