/**
 * The events of the account itself: who may author each, and the slot that each fills. They stand in
 * the session whose id is the account's. What changes the account for others is voted on, and is so once a
 * quorum of devices said the same. A type that is not listed here is a protocol's: devices and guardians
 * author it, in any other session.
 */
import * as v from "valibot";
import { accountEvents } from "../../dsl/model/event.ts";
import type { EventAuthorization } from "../event/envelope.ts";
import { MAX_COUNT, SESSION_ID } from "../event/envelope.ts";
import { constitutionOf } from "./constitution.ts";
import { bytes32, constitutionDocument, count, hexHash, memberId } from "./constitution-schema.ts";
import { sealingOffer } from "./sealing-offer.ts";
import { MAX_LISTED_FORMER, type SuccessorPayload } from "./successor.ts";

/** Most epochs that a lock or a reservation is given for. */
const MAX_LEASE = 2 ** 20;
const MAX_RANGE = 2 ** 20;
/** Most sessions that one snapshot closes; the next one closes the rest. */
export const MAX_CLOSED = 512;

const positive = v.pipe(count, v.minValue(1));
const sessionId = v.pipe(v.string(), v.regex(SESSION_ID));
const operation = v.pipe(v.string(), v.regex(/^[A-Za-z][A-Za-z0-9_-]{0,63}$/));
const lease = v.pipe(positive, v.maxValue(MAX_LEASE));
const successor = v.strictObject({
  constitution: v.pipe(
    constitutionDocument,
    v.check(({ former }) => former.length <= MAX_LISTED_FORMER, "too many former members"),
  ),
  inherits: v.exactOptional(v.literal(true)),
});

export interface ConstitutionSupport {
  /** Hex hash of the constitution that holds. */
  readonly on: string;
  readonly round: number;
  /**
   * `wanted`: the device's holder wants it, in round 0; `approved`: it may be this one; `ready`: a quorum has approved
   * of it, as this device saw.
   */
  readonly stage: "wanted" | "approved" | "ready";
  /** Hex hash of the proposal; absent for none in this round. */
  readonly choice?: string;
}

interface AccountPayloads {
  /** Puts a constitution up for approval. */
  readonly ProposeConstitution: SuccessorPayload;
  /** What a device holds of the proposals for what comes after a constitution, before it votes. */
  readonly SupportConstitution: ConstitutionSupport;
  /** Votes for what comes next. */
  readonly AdoptConstitution: SuccessorPayload;
  readonly BumpSessionEpoch: { readonly to: number };
  readonly CachePresenceTicket: {
    readonly serial: number;
    readonly sessionEpoch: number;
    readonly digest: Uint8Array;
    readonly expires: number;
  };
  /** A device can be sealed to from now on, by sessions that name the key. */
  readonly OfferSealingKey: { readonly serial: number; readonly key: Uint8Array };
  /** `token` is one above the last grant's: whoever guards a resource refuses a lower one (fencing). */
  readonly GrantOperationLock: {
    readonly operation: string;
    readonly holder: string;
    readonly session: string;
    readonly token: number;
    /** The first epoch in which it is held. */
    readonly from: number;
    readonly lease: number;
  };
  readonly ReleaseOperationLock: { readonly operation: string; readonly token: number };
  /** `session` is where the device asked for the value: it may count on in two at once. */
  readonly IncrementCounter: {
    readonly relationship: string;
    readonly session: string;
    readonly previous: number;
    readonly device: string;
  };
  /** Takes the values `start` to `start + size - 1`, to be used until epoch `expires`. */
  readonly ReserveCounterRange: {
    readonly relationship: string;
    readonly session: string;
    readonly start: number;
    readonly size: number;
    readonly device: string;
    readonly expires: number;
  };
  /** The state, and the sessions before an epoch that are over: their events may be dropped. */
  readonly CommitSnapshot: {
    readonly before: number;
    readonly stateHash: Uint8Array;
    readonly closed: readonly { readonly session: string; readonly events: Uint8Array }[];
  };
}

export type AccountEventName = keyof AccountPayloads;
/** @tier advanced */
export type AccountPayload<Name extends AccountEventName> = AccountPayloads[Name];

/** Its own type: the declarations of this module name no schema of a library. */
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

/** Who may author each type. */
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

/** Who may author events of this type. */
export function authorizationOf(type: AccountEventName): EventAuthorization["kind"] {
  return authorizations[type];
}

/** Reads the payload; a sentence where it is not one of the type. */
export function readFact(type: AccountEventName, payload: unknown): AccountFact | string {
  const fact = { type, payload };
  // The payload itself, and not what parsing makes of it: that of an event is frozen.
  if (isFact(fact)) return fact;
  const { issues } = v.safeParse(accountPayloads[type], payload, { abortEarly: true });
  const [issue] = issues ?? [];
  return issue === undefined ? "payload" : `${v.getDotPath(issue) ?? "payload"}: ${issue.message}`;
}

/** Whether the payload is one of the type. */
export function isPayloadOf<Name extends AccountEventName>(
  type: Name,
  payload: unknown,
): payload is AccountPayload<Name> {
  return v.is(accountPayloads[type], payload);
}

function isFact(fact: {
  readonly type: AccountEventName;
  readonly payload: unknown;
}): fact is AccountFact {
  return isPayloadOf(fact.type, fact.payload);
}

/** The step and turn under which the fact stands: one slot for what may be said once. */
export function slotOf({ type, payload }: AccountFact): readonly [step: string, iteration: number] {
  switch (type) {
    case "ProposeConstitution": {
      const { hash, height } = constitutionOf(payload.constitution);
      return [`${type}.${hash}`, height];
    }
    case "SupportConstitution":
      // A device wants several, and says one thing a round of the rest.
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
    // By the last value: whoever votes goes on from there.
    case "IncrementCounter":
      return [`Counter.${payload.relationship}`, payload.previous + 1];
    case "ReserveCounterRange":
      return [`Counter.${payload.relationship}`, payload.start + payload.size - 1];
    case "CommitSnapshot":
      return [type, payload.before];
  }
}
