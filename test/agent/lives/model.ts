/** What the owner has seen and asked for. The invariants compare the account with it. */
import assert from "node:assert/strict";
import type { OwnLock } from "../../../agent/index.ts";
import type { Link } from "../../../protocols/index.ts";

export class Model {
  /** The group key of each keyset, in hex. */
  readonly groupKeys = new Map<string, string>();
  /** The keysets for which `replaceKey` was called since the last check. A call that a crash rejected may still finish. */
  readonly replaceable = new Set<string>();
  /** The lowest threshold that the owner has accepted, by "dkd devices" or "dkd guardians". */
  readonly floors = new Map<string, number>();
  readonly secrets: { readonly plaintext: Uint8Array; readonly ciphertext: Uint8Array }[] = [];
  /** The last link, unless a later call failed and may have replaced it. */
  link: Link | undefined;
  lock: { readonly holder: string; readonly held: OwnLock } | undefined;
  lastToken = 0;
  lastCount = 0;
  /** Once a user has refused something, guardians may lag behind: the account does not ask twice. */
  hasRefused = false;
  /** A receipt cannot prove a manual override. */
  hasOverridden = false;
  readonly #results = new Map<string, Uint8Array>();

  allowThreshold(keyset: string, holders: "devices" | "guardians", threshold: number): void {
    const name = `${keyset} ${holders}`;
    this.floors.set(name, Math.min(threshold, this.floors.get(name) ?? Infinity));
  }

  /** A key gives the same result until it is replaced. */
  observe(keyset: string, result: Uint8Array): void {
    const groupKey = this.groupKeys.get(keyset);
    if (groupKey === undefined || this.replaceable.has(keyset)) return;
    assert.deepEqual(
      result,
      this.#results.get(groupKey) ?? result,
      `${keyset} gives another result`,
    );
    this.#results.set(groupKey, result);
  }
}
