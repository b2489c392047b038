/** The threshold keys that a choreography names in its header, as its functions read them from `keys`. */
import type { Agreed } from "./action.ts";

/**
 * The public description of one sharing of a key: its holders, their public shares and the
 * threshold.
 * @tier everyday
 */
export type PublicPackage = {
  /** Hex id of the account that owns the key. */
  readonly account: string;
  /** The key's name within the account, such as `dkd` or `sig`. */
  readonly keyset: string;
  /** The number of shares needed to use the key. */
  readonly threshold: number;
  /**
   * The holders' ids in their own account, in the order of their shares: the first is member 1. A session with contacts
   * has other ids for its participants, so test `author` or `self` with the key's `isHolder` or `memberNumber`.
   */
  readonly members: readonly string[];
  /** The public key: 32 bytes, a ristretto255 element. */
  readonly groupKey: Uint8Array;
  /** The polynomial's coefficients times the base element; the first is the public key. */
  readonly commitments: readonly Uint8Array[];
  /** Each member's share times the base element. */
  readonly verifyingShares: readonly Uint8Array[];
};

/**
 * A threshold key as every function of a choreography reads it, such as `keys.vault`. A `holder` is the id of a
 * participant, such as `self` or `author`. Calls that take one throw `InvalidInput` for a participant without a share.
 * @tier everyday
 */
export interface SharedKey {
  /** The sharing that the session's opening record pins. */
  readonly publicPackage: Agreed<PublicPackage>;
  /** Checks whether the package lists a participant. Between contacts it goes by the card's name, which only a proof confirms. */
  readonly isHolder: (participant: string) => boolean;
  /** Returns the number of the holder's share, from 1: its x-coordinate on the polynomial. */
  readonly memberNumber: (holder: string) => number;
  /** Returns the holder's share times the base element: 32 bytes, a ristretto255 element. */
  readonly verifyingShare: (holder: string) => Uint8Array;
  /**
   * Returns the holder's Lagrange coefficient at 0 within a quorum that includes it: a list of ids, or the value of a
   * `collect`. It throws for a quorum below the threshold.
   */
  readonly lagrange: (
    holder: string,
    quorum: readonly (string | { readonly author: string })[],
  ) => bigint;
}

/** A threshold key as a role's own actions read it. @tier everyday */
export interface HeldKey extends SharedKey {
  /**
   * This device's secret share: a scalar, 32 bytes little endian. Each read loads it from the key store. It ends the role
   * with the reason `StaleKey` if the key has been reshared, and fails on a device that holds no share.
   */
  readonly share: Uint8Array;
}

export const KEY_NAME: RegExp = /^[a-z][a-z0-9-]{0,31}$/;

/** The keys of the built-in protocols, which a choreography cannot name. */
export const BUILT_IN_KEYS = ["sig", "dkd", "link"] as const;

export function isBuiltInKey(name: string): boolean {
  return BUILT_IN_KEYS.some((each) => each === name);
}

/** The extra context of a role's own action in a choreography that declares the keys `Names`. @tier internal */
export interface HeldKeys<Names extends string> {
  /** The threshold keys that the header declares, with this device's shares. */
  readonly keys: { readonly [Name in Names]: HeldKey };
}

/** The extra context of every other function of that choreography. @tier internal */
export interface SharedKeys<Names extends string> {
  /** The threshold keys that the header declares. Only a role's own action can read a `share`. */
  readonly keys: { readonly [Name in Names]: NoShare };
}

/** A `SharedKey` whose `_Sentence` the compiler prints when code reads `share`. @tier internal */
export interface NoShare<
  _Sentence = "read publicPackage here: share is secret, and only in a role's own action",
> extends SharedKey {}

/** The field `K` of the context of a role's own action, as other functions get it. @tier internal */
export type WithoutShare<K, Field> = K extends "keys"
  ? { readonly [Name in keyof Field]: NoShare }
  : Field;
