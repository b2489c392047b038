/**
 * The *plan* of a change to the account's threshold keys, which a device publishes so that the
 * others can consent before any share moves, and the inputs of the device that carries it out. A
 * *package* is the public description of one sharing of a key.
 */
import type { ActionContext } from "../../dsl/index.ts";
import {
  boolean,
  bytes,
  deviceId,
  integer,
  list,
  oneOf,
  optional,
  record,
  text,
} from "../../runtime/schema.ts";

interface Holders {
  readonly members: readonly string[];
  readonly threshold: number;
}

interface KeyBefore {
  readonly groupKey: Uint8Array;
  /**
   * The hash of the key's package. For `entrust`, it identifies the guardians' package if they have
   * one.
   */
  readonly packageHash: Uint8Array;
  readonly threshold: number;
}

export interface PlannedKey extends Holders {
  readonly keyset: string;
  /** The key as it was when the key change was planned. Absent for the operation `make`. */
  readonly before?: KeyBefore;
  /** The guardians who get recovery shares of the key after it has been newly generated. */
  readonly guardians?: Holders;
}

export interface KeyPlan {
  /**
   * The kind of change: generate a key (`make`), generate another in its place (`replace`), deal
   * new shares of it (`reshare`), remove members (`remove`), or give guardians recovery shares
   * (`entrust`).
   */
  readonly operation: "make" | "replace" | "reshare" | "remove" | "entrust";
  readonly keys: readonly PlannedKey[];
  /** Members who leave the account. */
  readonly remove: readonly string[];
  /** The devices that are asked to consent to the key change. */
  readonly asked: readonly string[];
  /** The sequence number of the membership configuration that the plan was made under. */
  readonly height: number;
  /** The epoch at which the proposer stops waiting for consent. */
  readonly deadline: number;
  /** The factor that lengthens the deadlines of the sessions that carry out this key change. */
  readonly pace: number;
  /** Whether the plan was proposed by the device's background reconciler, not by a user. */
  readonly automatic: boolean;
}

const members = list(deviceId, { max: 64 });
const threshold = integer({ min: 1, max: 64 });

const plannedKey = record<PlannedKey>({
  keyset: text({ matches: /^[a-z][a-z0-9-]{0,31}$/ }),
  members,
  threshold,
  before: optional(record<KeyBefore>({ groupKey: bytes(32), packageHash: bytes(32), threshold })),
  guardians: optional(record<Holders>({ members, threshold })),
});

export const keyPlan = record<KeyPlan>({
  operation: oneOf("make", "replace", "reshare", "remove", "entrust"),
  keys: list(plannedKey, { max: 16 }),
  remove: members,
  asked: members,
  height: integer({ min: 0 }),
  deadline: integer({ min: 0 }),
  pace: integer({ min: 1 }),
  automatic: boolean(),
});

/** The proposer's callbacks for a key change. Both are called again after a restart. */
export interface KeyChangeDevice {
  readonly awaitConsent: (session: string, signal: AbortSignal) => Promise<void>;
  readonly apply: (session: string, signal: AbortSignal) => Promise<void>;
}

export type KeyChangeContext = ActionContext<KeyPlan, KeyChangeDevice>;
