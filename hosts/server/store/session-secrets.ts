/** The secrets of the server's role. A change counts at once, and is stored with the session's next write. */
import { concatBytes } from "../../../runtime/crypto/hash.ts";
import type { ErasableSecrets } from "../../../runtime/event/erasable.ts";
import type { SecretEdit } from "./session-row.ts";

export class SessionSecrets {
  readonly erasable: ErasableSecrets;
  readonly #stored = new Map<string, Uint8Array>();
  /** `undefined` for an erased one. */
  readonly #changed = new Map<string, Uint8Array | undefined>();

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

  load(name: string): Uint8Array | undefined {
    return this.#changed.has(name) ? this.#changed.get(name) : this.#stored.get(name);
  }

  /** A journal's page mostly grows, so only its new end is written. */
  edits(): readonly SecretEdit[] {
    return [...this.#changed].map(([name, secret]) => {
      const before = this.#stored.get(name) ?? new Uint8Array();
      if (secret === undefined) return [name, 0, null];
      const kept = isSame(before, secret.subarray(0, before.length)) ? before.length : 0;
      return [name, kept, secret.subarray(kept)];
    });
  }

  /** The edits that make all secrets from nothing. */
  snapshot(): readonly SecretEdit[] {
    const names = new Set([...this.#stored.keys(), ...this.#changed.keys()]);
    return [...names].map((name) => [name, 0, this.load(name) ?? null]);
  }

  /** Takes note of edits that the store has. */
  apply(edits: readonly SecretEdit[]): void {
    for (const [name, kept, rest] of edits) {
      const start = this.#stored.get(name)?.subarray(0, kept) ?? new Uint8Array();
      if (rest === null) this.#stored.delete(name);
      else this.#stored.set(name, concatBytes(start, rest));
    }
    for (const [name, secret] of this.#changed)
      if (isSame(secret, this.#stored.get(name))) this.#changed.delete(name);
  }

  /** The store has no secrets of this session. */
  forgetStored(): void {
    this.#stored.clear();
  }
}

function isSame(one: Uint8Array | undefined, other: Uint8Array | undefined): boolean {
  return one === undefined || other === undefined
    ? one === other
    : Buffer.compare(one, other) === 0;
}
