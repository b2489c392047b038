/**
 * The parameters and inputs of the key-change protocol. The parameters are a *plan*: a change to
 * the account's threshold keys, which one device publishes so that the others can consent before
 * any share moves. A *package* is the public description (holders and commitments) of one sharing
 * of a key.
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

/**
 * The ids of the members that are to hold shares of a key, and the number of shares needed to use
 * it.
 */
interface Holders {
  readonly members: readonly string[];
  readonly threshold: number;
}

/**
 * A key's state when the plan was made. Comparing it with the current state shows whether the
 * change is done, or another change came first.
 */
interface KeyBefore {
  readonly groupKey: Uint8Array;
  /**
   * The hash of the package that the change replaces. `entrust` replaces the guardians' package, if
   * they already have one; the other operations replace the devices'.
   */
  readonly packageHash: Uint8Array;
  readonly threshold: number;
}

/**
 * One key in a plan, with the holders and threshold that it is to have afterwards. The holders are
 * guardians for `entrust`, and devices otherwise.
 */
export interface PlannedKey extends Holders {
  /** The key's name, such as `dkd` or `sig`. */
  readonly keyset: string;
  /** The key as it was when the key change was planned. Absent for the operation `make`. */
  readonly before?: KeyBefore;
  /**
   * In a plan that generates the key: the guardians that are to get recovery shares of it
   * afterwards, and their threshold.
   */
  readonly guardians?: Holders;
}

/**
 * A proposed change to the account's threshold keys: the public parameters of a key-change session.
 */
export interface KeyPlan {
  /**
   * The kind of change: generate a key (`make`), generate another in its place (`replace`), deal
   * new shares of it (`reshare`), remove members (`remove`), or give guardians recovery shares
   * (`entrust`).
   */
  readonly operation: "make" | "replace" | "reshare" | "remove" | "entrust";
  readonly keys: readonly PlannedKey[];
  /** Ids of the members that the change removes from the account. */
  readonly remove: readonly string[];
  /** The devices that are asked to consent to the key change. */
  readonly asked: readonly string[];
  /** The sequence number of the membership configuration that the plan was made under. */
  readonly height: number;
  /** The epoch at which the proposer stops waiting for consent. */
  readonly deadline: number;
  /** The factor that lengthens the deadlines of the sessions that carry out this key change. */
  readonly pace: number;
  /**
   * True if the device's background work proposed the plan, for example to reshare after a removal.
   * False if a user did.
   */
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
  /**
   * Resolves once enough devices have consented to the plan of this session and are online. Rejects
   * if the plan is refused, expires or no longer fits the account.
   */
  readonly awaitConsent: (session: string, signal: AbortSignal) => Promise<void>;
  /** Carries the plan out, by running the key generations or resharings that it needs. */
  readonly apply: (session: string, signal: AbortSignal) => Promise<void>;
}

export type KeyChangeContext = ActionContext<KeyPlan, KeyChangeDevice>;
