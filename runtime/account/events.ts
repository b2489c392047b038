/**
 * The account events: their payloads, who may write each, and the *slot* (step and iteration) that
 * each fills. They belong to the session whose id is the account id. Changes that affect other
 * devices are votes, and take effect once a quorum agrees. A *constitution* is the account's
 * membership configuration. Any type not listed here is a protocol event, which devices and
 * guardians write in other sessions.
 */
import * as v from "valibot";
import { isObject } from "../../dsl/support/built-ins.ts";
import { accountEvents } from "../../dsl/model/event.ts";
import type { EventAuthorization } from "../event/envelope.ts";
import { MAX_COUNT, SESSION_ID } from "../event/envelope.ts";
import { constitutionOf } from "./constitution.ts";
import { bytes32, constitutionDocument, count, hexHash, memberId } from "./constitution-schema.ts";
import { sealingOffer } from "./sealing-offer.ts";
import { MAX_LISTED_FORMER, type SuccessorPayload } from "./successor.ts";

/** The longest lease of a lock, in epochs. */
const MAX_LEASE = 2 ** 20;
/** The most counter values that one reservation covers. */
const MAX_RANGE = 2 ** 20;
/** The maximum number of sessions that one snapshot closes. The next snapshot closes the rest. */
export const MAX_CLOSED = 512;

const positive = v.pipe(count, v.minValue(1));
const sessionId = v.pipe(v.string(), v.regex(SESSION_ID));
const operation = v.pipe(v.string(), v.regex(/^[A-Za-z][A-Za-z0-9_-]{0,63}$/));
const lease = v.pipe(positive, v.maxValue(MAX_LEASE));
/**
 * The schema of a proposed constitution. With `inherits`, it omits the former members that its
 * predecessor already lists.
 */
const successor = v.strictObject({
  constitution: v.pipe(
    constitutionDocument,
    v.check(({ former }) => former.length <= MAX_LISTED_FORMER, "too many former members"),
  ),
  inherits: v.exactOptional(v.literal(true)),
});

export interface ConstitutionSupport {
  /** Hex hash of the current constitution, whose successor is being chosen. */
  readonly on: string;
  readonly round: number;
  /**
   * The consensus stage. `wanted`: the device's user supports the proposal (round 0). `approved`:
   * the device accepts it in this round. `ready`: the device has seen a quorum approve it.
   */
  readonly stage: "wanted" | "approved" | "ready";
  /** Hex hash of the proposal. Absent if the device supports none in this round. */
  readonly choice?: string;
}

interface AccountPayloads {
  /** Puts a constitution up for approval. */
  readonly ProposeConstitution: SuccessorPayload;
  /** A consensus message on the successor of a constitution, exchanged before the devices vote. */
  readonly SupportConstitution: ConstitutionSupport;
  /** A vote for the next constitution. */
  readonly AdoptConstitution: SuccessorPayload;
  /**
   * A vote to raise the generation of presence tickets (devices' short-lived bearer tokens) to
   * `to`, which revokes all earlier tickets.
   */
  readonly BumpSessionEpoch: { readonly to: number };
  /**
   * Records the hash (`digest`) of a device's presence ticket, a short-lived bearer token. The
   * device's ticket with the highest `serial` is its current one. It is valid before epoch
   * `expires`, while `sessionEpoch` is the account's generation of tickets.
   */
  readonly CachePresenceTicket: {
    readonly serial: number;
    readonly sessionEpoch: number;
    readonly digest: Uint8Array;
    readonly expires: number;
  };
  /** Publishes a key to which sessions can encrypt messages for this device. */
  readonly OfferSealingKey: { readonly serial: number; readonly key: Uint8Array };
  /**
   * A vote to grant the lock named `operation`. `token` is its fencing token, higher than that of
   * the last grant.
   */
  readonly GrantOperationLock: {
    readonly operation: string;
    readonly holder: string;
    readonly session: string;
    readonly token: number;
    /** The first epoch of the lock's lease. */
    readonly from: number;
    readonly lease: number;
  };
  /** Ends the grant that has this fencing token, before its lease runs out. */
  readonly ReleaseOperationLock: { readonly operation: string; readonly token: number };
  /**
   * A vote to issue the value after `previous` of the counter whose id is `relationship`. `session`
   * distinguishes concurrent requests of one device.
   */
  readonly IncrementCounter: {
    readonly relationship: string;
    readonly session: string;
    readonly previous: number;
    readonly device: string;
  };
  /** A vote to reserve the values `start` to `start + size - 1`, for use until epoch `expires`. */
  readonly ReserveCounterRange: {
    readonly relationship: string;
    readonly session: string;
    readonly start: number;
    readonly size: number;
    readonly device: string;
    readonly expires: number;
  };
  /**
   * A vote for a state hash, and to close the sessions that finished before the epoch `before`, so
   * that their events may be dropped. In `closed`, `events` is the Merkle root of a session's
   * events.
   */
  readonly CommitSnapshot: {
    readonly before: number;
    readonly stateHash: Uint8Array;
    readonly closed: readonly { readonly session: string; readonly events: Uint8Array }[];
  };
}

export type AccountEventName = keyof AccountPayloads;
export type AccountPayload<Name extends AccountEventName> = AccountPayloads[Name];

/**
 * The payload schemas. Their type is written out, so that this module's declarations do not depend
 * on the schema library.
 */
const accountPayloads: {
  readonly [Name in AccountEventName]: v.GenericSchema<unknown, AccountPayloads[Name]>;
} = {
  ProposeConstitution: successor,
  SupportConstitution: v.strictObject({
    on: hexHash,
    round: count,
    stage: v.picklist(["wanted", "approved", "ready"]),
    choice: v.exactOptional(hexHash),
  }),
  AdoptConstitution: successor,
  BumpSessionEpoch: v.strictObject({ to: positive }),
  CachePresenceTicket: v.strictObject({
    serial: count,
    sessionEpoch: count,
    digest: bytes32,
    expires: count,
  }),
  OfferSealingKey: sealingOffer,
  GrantOperationLock: v.strictObject({
    operation,
    holder: memberId,
    session: sessionId,
    token: positive,
    from: count,
    lease,
  }),
  ReleaseOperationLock: v.strictObject({ operation, token: positive }),
  IncrementCounter: v.strictObject({
    relationship: sessionId,
    session: sessionId,
    device: memberId,
    previous: v.pipe(count, v.maxValue(MAX_COUNT - 1)),
  }),
  ReserveCounterRange: v.pipe(
    v.strictObject({
      relationship: sessionId,
      session: sessionId,
      start: positive,
      size: v.pipe(positive, v.maxValue(MAX_RANGE)),
      device: memberId,
      expires: count,
    }),
    v.check(({ start, size }) => start + size - 1 <= MAX_COUNT, "beyond the last value"),
  ),
  CommitSnapshot: v.strictObject({
    before: positive,
    stateHash: bytes32,
    closed: v.pipe(
      v.array(v.strictObject({ session: sessionId, events: bytes32 })),
      v.maxLength(MAX_CLOSED),
    ),
  }),
};

/** An account event whose payload was checked. */
export type AccountFact = {
  readonly [Name in AccountEventName]: {
    readonly type: Name;
    readonly payload: AccountPayload<Name>;
  };
}[AccountEventName];

/** The type that each frozen payload was found to fit. A vote holds a whole constitution, and is read after every account event. */
const validFor = new WeakMap<object, AccountEventName>();

/** The kind of authorization that each account event needs. */
const authorizations: Readonly<Record<AccountEventName, EventAuthorization["kind"]>> = {
  ProposeConstitution: "device",
  SupportConstitution: "device",
  AdoptConstitution: "vote",
  BumpSessionEpoch: "vote",
  CachePresenceTicket: "device",
  OfferSealingKey: "device",
  GrantOperationLock: "vote",
  ReleaseOperationLock: "device",
  IncrementCounter: "vote",
  ReserveCounterRange: "vote",
  CommitSnapshot: "vote",
};

export function isAccountEvent(type: string): type is AccountEventName {
  return accountEvents.has(type);
}

/** Returns the kind of authorization that an account event needs. */
export function authorizationOf(type: AccountEventName): EventAuthorization["kind"] {
  return authorizations[type];
}

/**
 * Validates an account event's payload. Returns the typed fact, or a description of the first
 * violation.
 */
export function readFact(type: AccountEventName, payload: unknown): AccountFact | string {
  const fact = { type, payload };
  // Keep the original payload, which is frozen, instead of the parser's copy.
  if (isFact(fact)) return fact;
  const { issues } = v.safeParse(accountPayloads[type], payload, { abortEarly: true });
  const [issue] = issues ?? [];
  return issue === undefined ? "payload" : `${v.getDotPath(issue) ?? "payload"}: ${issue.message}`;
}

/** Whether a payload fits the schema of this account event. */
export function isPayloadOf<Name extends AccountEventName>(
  type: Name,
  payload: unknown,
): payload is AccountPayload<Name> {
  if (!isObject(payload) || !Object.isFrozen(payload)) return v.is(accountPayloads[type], payload);
  if (validFor.get(payload) === type) return true;
  const isValid = v.is(accountPayloads[type], payload);
  if (isValid) validFor.set(payload, type);
  return isValid;
}

function isFact(fact: {
  readonly type: AccountEventName;
  readonly payload: unknown;
}): fact is AccountFact {
  return isPayloadOf(fact.type, fact.payload);
}

/**
 * Returns the step and iteration that an account event must use. Conflicting statements map to one
 * slot, which makes them an equivocation.
 */
export function slotOf({ type, payload }: AccountFact): readonly [step: string, iteration: number] {
  switch (type) {
    case "ProposeConstitution": {
      const { hash, height } = constitutionOf(payload.constitution);
      return [`${type}.${hash}`, height];
    }
    case "SupportConstitution":
      // A device may want several proposals, but approves or is ready for only one per round.
      return payload.stage === "wanted"
        ? [`${type}.wanted.${payload.choice ?? payload.on}`, 0]
        : [`${type}.${payload.stage}.${payload.on}`, payload.round];
    case "AdoptConstitution":
      return [type, payload.constitution.height];
    case "BumpSessionEpoch":
      return [type, payload.to];
    case "CachePresenceTicket":
    case "OfferSealingKey":
      return [type, payload.serial];
    case "GrantOperationLock":
    case "ReleaseOperationLock":
      return [`${type}.${payload.operation}`, payload.token];
    // Counter votes use their last value as the iteration, so that a voter can continue from its
    // highest slot.
    case "IncrementCounter":
      return [`Counter.${payload.relationship}`, payload.previous + 1];
    case "ReserveCounterRange":
      return [`Counter.${payload.relationship}`, payload.start + payload.size - 1];
    case "CommitSnapshot":
      return [type, payload.before];
  }
}
