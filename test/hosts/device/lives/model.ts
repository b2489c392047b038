/** What the owner has seen and asked for. The invariants compare the account with it. */
import assert from "node:assert/strict";
import type { OwnLock } from "../../../../hosts/device/index.ts";
import type { Link } from "../../../../protocols/index.ts";
import { DocumentModel } from "./documents/model.ts";
import { KitModel } from "./kits/model.ts";

/** A ciphertext or a link. */
interface Secret {
  /** The devices that are known to have it. */
  readonly readers: Set<string>;
}

export class Model {
  /** The group key of each keyset, in hex. */
  readonly groupKeys = new Map<string, string>();
  /** The hash of the constitution that devices have adopted at each height. */
  readonly chain = new Map<number, string>();
  /** The keysets for which `replaceKey` was called since the account was last at rest. */
  readonly replaceable = new Set<string>();
  /** The lowest threshold that the owner has accepted, by "dkd devices" or "dkd guardians". */
  readonly floors = new Map<string, number>();
  /** The threshold that the owner last chose for each keyset, unless that call failed. */
  readonly chosen = new Map<string, number>();
  ciphertexts: (Secret & { readonly plaintext: Uint8Array; readonly ciphertext: Uint8Array })[] =
    [];
  /** The last link, unless a later call failed and may have replaced it. */
  link: (Secret & { readonly value: Link }) | undefined;
  lock: { readonly holder: string; readonly held: OwnLock } | undefined;
  /** The devices whose lock or request the voters may still honour, and until when. */
  readonly lockClaims = new Map<string, number>();
  /** The members on which a join has failed, which they report to `onError`. */
  readonly failedInviters = new Set<string>();
  /** The members that have said at some time that they were removed. */
  readonly sayRemoved = new Set<string>();
  /** The members that have been left behind since the last check, and so could not sync documents. */
  readonly wereLeftBehind = new Set<string>();
  /** The standings that a device has had although nothing in the life explains them. */
  readonly wrongStandings: string[] = [];
  lastToken = 0;
  lastCount = 0;
  /** A fault has interrupted a change, which may still finish and get in the way of the next one. */
  isChanging = false;
  /** Once a user has refused something, guardians may lag behind: the account does not ask twice. */
  hasRefused = false;
  /** The devices whose user has refused a recovery, and so goes on with the devices that it has removed. */
  readonly refusers = new Set<string>();
  /** The number of manual overrides. A receipt cannot prove one. */
  overrides = 0;
  /** Nor the two constitutions of a recovery with shares of a replaced key, which a thief may have. */
  recoveriesByReplacedKey = 0;
  /** The relay has lost its database, and the members have not all been online together since. */
  isRelayWiped = false;
  readonly documents = new DocumentModel();
  readonly kits = new KitModel();
  readonly #results = new Map<string, Uint8Array>();

  get secrets(): readonly Secret[] {
    return [...this.ciphertexts, ...(this.link === undefined ? [] : [this.link])];
  }

  /** Gives up the secrets that no device has any more. */
  dropUnreadable(): void {
    this.ciphertexts = this.ciphertexts.filter(({ readers }) => readers.size > 0);
    if (this.link?.readers.size === 0) this.link = undefined;
  }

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
