/**
 * Conformance tests of admission: which events are quarantined, and for which reason. A ledger
 * never throws on hostile input.
 */
import { encode } from "../../value/cbor.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import {
  OPERATION,
  ROSTER,
  SESSION,
  accountEvent,
  adopted,
  bodyOf,
  guardianMember,
  stepBy,
} from "../fixtures.ts";
import type { Law } from "../trial.ts";
import { viewOf } from "../view.ts";

const withGran = adopted({ add: [guardianMember("gran")] });
/** The account after the guardian `gran` has joined and `dave` has been removed. */
const withoutDave = adopted({ remove: ["dave"] }, withGran.next);
const membershipVotes: readonly SignedEvent[] = [...withGran.votes, ...withoutDave.votes];
const bump = (fields: Parameters<typeof accountEvent>[2]) =>
  accountEvent("BumpSessionEpoch", { to: 1 }, fields);

/** Encodes an event with the given fields and an all-zero signature. */
function unsignedEvent(fields: object): Uint8Array {
  return encode({ ...bodyOf(), ...fields, signature: new Uint8Array(64) });
}

/** Re-encodes an event's nonce in more bytes than necessary, which is not canonical. */
function nonCanonical({ bytes }: SignedEvent): Uint8Array {
  const text = new TextEncoder().encode("nonce");
  const at = bytes.findIndex((_, start) => text.every((byte, by) => bytes[start + by] === byte));
  const value = at + text.length;
  return Uint8Array.of(...bytes.slice(0, value), 0x18, ...bytes.slice(value));
}

type Refusal = readonly [what: string, reason: string, bytes: Uint8Array];

function refusals(): readonly Refusal[] {
  return [...malformedEvents(), ...unauthenticatedEvents()];
}

/** Returns events that are refused for their form, type or slot. */
function malformedEvents(): readonly Refusal[] {
  return [
    ["an oversized event", "TooLarge", new Uint8Array(64 * 1024 + 1)],
    ["no bytes", "Malformed", new Uint8Array()],
    ["a null", "Malformed", Uint8Array.of(0xf6)],
    ["an unknown field", "Malformed", unsignedEvent({ extra: 1 })],
    ["an invalid session id", "Malformed", unsignedEvent({ session: "Z" })],
    [
      "parents out of order",
      "Malformed",
      unsignedEvent({ parents: ["2", "1"].map((d) => d.repeat(64)) }),
    ],
    ["a non-canonical number", "NotCanonical", nonCanonical(stepBy("alice"))],
    ["a newer version", "UnknownVersion", unsignedEvent({ version: 2 })],
    [
      "an event of another account",
      "WrongAccount",
      stepBy("alice", { account: "cd".repeat(32) }).bytes,
    ],
    ["a nonce too high", "TooManyEvents", stepBy("alice", { nonce: 1 << 16 }).bytes],
    [
      "a vote on a step",
      "NotAuthorized",
      stepBy("alice", { authorization: bump({}).authorization }).bytes,
    ],
    ["a guardian as a device", "NotAuthorized", stepBy("gran").bytes],
    [
      "a device as a guardian",
      "NotAuthorized",
      stepBy("bob", { authorization: { kind: "guardian" } }).bytes,
    ],
    [
      "an event that needs a vote, authorized by one device",
      "NotAuthorized",
      bump({ authorization: { kind: "device" } }).bytes,
    ],
    [
      "a step in the account's session",
      "Misplaced",
      stepBy("alice", { session: ROSTER.account }).bytes,
    ],
    ["an account event in another session", "Misplaced", bump({ session: SESSION }).bytes],
    ["an account event in the wrong slot", "Misplaced", bump({ iteration: 2 }).bytes],
    [
      "an account event with an invalid payload",
      "BadPayload",
      bump({ payload: { to: "2" } }).bytes,
    ],
  ];
}

/** Returns events that are refused for their author, constitution or signature. */
function unauthenticatedEvents(): readonly Refusal[] {
  const later = adopted({ add: [guardianMember("heidi")] }, withoutDave.next);
  return [
    ["a step by an unknown author", "UnknownAuthor", stepBy("mallory").bytes],
    ["a vote under an unknown constitution", "UnknownConstitution", bump({ on: later.next }).bytes],
    ["a step by a removed author", "NotAMember", stepBy("dave").bytes],
    ["a vote of another height", "BadSignature", voteAtAnotherHeight().bytes],
    ["a step signed by another device", "BadSignature", stepBy("alice", { signer: "bob" }).bytes],
    ["an unsigned step", "BadSignature", unsignedEvent({})],
    [
      "a vote signed with another device's key",
      "BadSignature",
      bump({ author: "bob", signer: "alice" }).bytes,
    ],
  ];
}

/**
 * Returns a vote under the second constitution (membership configuration) that is wrongly signed
 * with the voting key for the first.
 */
function voteAtAnotherHeight(): SignedEvent {
  const { height } = ROSTER.constitution;
  return bump({ on: { ...withGran.next, height } });
}

export const admissionLaws: readonly Law[] = [
  {
    name: "an invalid event is quarantined with its reason, reaches no subscriber, and leaves the state unchanged",
    run: async (trial) => {
      const ledger = await trial.ledger(membershipVotes);
      const before = viewOf(ledger);
      const heard: string[] = [];
      ledger.subscribe(({ hash }) => heard.push(hash));
      for (const [what, reason, bytes] of refusals()) {
        const got = ledger.append(bytes);
        trial.same(`append(${what})`, got, { status: "quarantined", reason });
      }
      trial.same("hashes of refused events that reached a subscriber", heard, []);
      trial.sameView("after refusals", viewOf(ledger), before);
      const kept = ledger.quarantined().map(({ reason }) => reason);
      const reasons = refusals().map(([, reason]) => reason);
      trial.same("reasons of quarantined(), oldest first", kept, reasons);
      const [, ...shown] = ledger.quarantined().map(({ bytes }) => bytes);
      const [, ...offered] = refusals().map(([, , bytes]) => bytes);
      trial.same("bytes of quarantined(), except for the oversized event", shown, offered);
    },
  },
  {
    name: "valid events are admitted in any order",
    run: async (trial) => {
      const good = [
        stepBy("gran", { authorization: { kind: "guardian" } }),
        bump({}),
        bump({ on: withoutDave.next, author: "bob" }),
        accountEvent("ReleaseOperationLock", { operation: OPERATION, token: 1 }),
        stepBy("alice", { nonce: (1 << 16) - 1 }),
      ];
      const ledger = await trial.ledger(membershipVotes);
      for (const event of good) {
        const got = ledger.append(event.bytes).status;
        trial.same(`append(${event.type} of ${event.author} at ${event.epoch})`, got, "admitted");
      }
      const backwards = await trial.ledger([...membershipVotes, ...good].toReversed());
      trial.sameView("the same events in reverse order", viewOf(backwards), viewOf(ledger));
    },
  },
];
